/**
 * How a client introduces itself to nodes, for `holdfast clients`. The random ID groups its connections.
 */
import { Effect, Random } from "effect"
import { currentRelease } from "../../data/Releases.ts"

const lengthMax = 1_024

/** Returns the value of the `Holdfast-Client` header. */
export const makeIdentity = (library: "holdfast-typescript" | "holdfast-cli", label: string): Effect.Effect<string> =>
  Effect.map(Effect.replicateEffect(Random.next, 16), (digits) => {
    const id = digits.map((digit) => Math.floor(16 * digit).toString(16)).join("")
    const fields = { id, library, version: currentRelease.name }
    const labeled = new URLSearchParams({ ...fields, label: String(label) }).toString()
    return labeled.length <= lengthMax ? labeled : new URLSearchParams(fields).toString()
  })
