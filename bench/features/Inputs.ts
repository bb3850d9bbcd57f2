/**
 * The names and values of the workers' locks. The sizes leave room for a prefix and a suffix within the
 * default limits of a node.
 */
import type { Rng } from "../../src/sim/Rng.ts"

type Draw = (rng: Rng) => { readonly name: string; readonly value: string }

const [nameBytesMax, valueBytesMax] = [480, 4_090]

/** Includes characters that URLs, JSON or shells must escape, and every length of UTF-8. */
const alphabet = [..."abcXYZ019 /%+&?#\"'\\$.:_é名🔒"]

/** Each order of magnitude of the length is equally likely. */
const randomText = (rng: Rng, bytesMax: number): string => {
  const bytes = (bytesMax - 4) ** rng.next()
  let text = ""
  while (Buffer.byteLength(text) < bytes) text += rng.pick(alphabet)
  return text
}

const small = () => ({ name: "report", value: "host-" })

/** The number of other locks that are held during the input `table`. */
export const tableLocks = 100_000

export const inputs = {
  small,
  large: () => ({ name: "n".repeat(nameBytesMax), value: "v".repeat(valueBytesMax) }),
  random: (rng) => ({ name: randomText(rng, nameBytesMax), value: randomText(rng, valueBytesMax) }),
  table: small
} satisfies Record<string, Draw>

export type InputName = keyof typeof inputs

export const inputNames = Object.keys(inputs) as Array<InputName>
