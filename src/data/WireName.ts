/**
 * The binary encoding identifies a field by the FNV-1a hash of its name. A renamed field keeps its original name in the
 * encoding, so that nodes of all releases remain compatible.
 */
import { SchemaBinary } from "effect/encoding"

export const withWireName = (name: string) => {
  let hash = 0x811c_9dc5
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x0100_0193)
  return SchemaBinary.fieldId(hash >>> 0)
}
