/**
 * Short random histories of one lock. About half of them are impossible for a correct service.
 */
import { Rng } from "../../../src/sim/Rng.ts"
import type { Operation } from "../history/Operation.ts"

export const randomHistory = (seed: number): ReadonlyArray<Operation> => {
  const rng = new Rng(seed)
  const owners = ["p", "q", "r"].slice(0, rng.between(1, 3)).map((owner, at) => ({ owner, token: at + 1 }))
  // Occasionally make the tokens decrease.
  if (rng.chance(0.2)) owners.toReversed().forEach((owner, at) => owner.token = at + 1)
  return [
    ...owners.map((owner, at) => acquire(rng, owner, 6 * at)),
    ...Array.from({ length: rng.between(1, 4) }, () => other(rng, rng.pick(owners)))
  ]
}

interface Owner {
  readonly owner: string
  readonly token: number
}

const interval = (rng: Rng, from: number, length: number) => {
  const start = from + rng.between(0, length - 1)
  return { start: start * 1e6, end: (start + rng.between(0, 5)) * 1e6 }
}

const acquire = (rng: Rng, { owner, token }: Owner, from: number): Operation => {
  const result = rng.pick(["ok", "ok", "ok", "held", "unknown", "fail"] as const)
  const asked = { client: owner, name: "a", owner, op: "acquire", ...interval(rng, from, 6) } as const
  return result === "ok"
    ? { ...asked, result, token, leaseMs: rng.pick([1, 4, 8, 100]) }
    : { ...asked, result, token: null }
}

const other = (rng: Rng, { owner, token }: Owner): Operation => {
  const op = rng.pick(["release", "release", "renew", "get"] as const)
  const asked = { client: owner, name: "a", owner, token, op, ...interval(rng, 2, 18) }
  if (op === "renew" && rng.chance(0.5)) {
    const ttlMs = rng.pick([1, 5, 20])
    return { ...asked, result: rng.pick(["ok", "ok", "not_holder", "unknown"] as const), leaseMs: ttlMs, ttlMs }
  }
  if (op !== "get") {
    return { ...asked, result: rng.pick(["ok", "ok", "not_holder", "unknown"] as const), leaseMs: 5 }
  }
  return rng.chance(0.3) ? { ...asked, owner: "", token: null, result: "ok" } : { ...asked, result: "ok" }
}
