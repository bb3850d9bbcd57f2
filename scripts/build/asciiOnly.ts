/**
 * Escapes the bundles' non-ASCII characters, all of which are in strings, patterns or comments. V8 stores a source with
 * two bytes per character if a single one needs them.
 */
import type { Plugin } from "rolldown"

const escaped = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`

export const asciiOnly: Plugin = {
  name: "ascii-only",
  // Unlike `renderChunk`, this hook runs after the code generator, which would undo the escapes.
  generateBundle(_, bundle) {
    for (const file of Object.values(bundle)) {
      if (file.type === "chunk") file.code = file.code.replaceAll(/[\u0080-\uffff]/g, escaped)
    }
  }
}
