/**
 * Tests both admission tables exhaustively: every combination of facts about a peer, and every rejection reason.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  type Claim,
  decide,
  type MembershipStatus,
  type OwnFacts,
  type PeerFacts,
  peersToStop,
  type Reason
} from "../../../src/node/peers/PeerAdmissionRules.ts"

const statuses: ReadonlyArray<MembershipStatus> = ["member", "member on another disk", "removed", "unknown"]
const claims: ReadonlyArray<Claim> = ["asks to join", "may be ahead", "none"]
const either = [false, true]

const cells: ReadonlyArray<PeerFacts> = either.flatMap((isForeign) =>
  either.flatMap((isStale) =>
    either.flatMap((isNameInUse) =>
      statuses.flatMap((status) => claims.map((claim) => ({ isForeign, isStale, isNameInUse, status, claim })))
    )
  )
)

/** An independent statement of the rules, one condition per decision. */
const expected = (
  { claim, isStale, isForeign, isNameInUse, status }: PeerFacts
): ReturnType<typeof decide> => {
  const isEligible = !isForeign && !isStale && !isNameInUse
  const isWelcome = claim === "asks to join"
    ? status !== "removed"
    : claim === "may be ahead" || status === "member"
  if (isEligible && isWelcome) return "admitted"
  if (isEligible && status === "removed") return "removed"
  if (isEligible) return status === "unknown" ? "unknown-node" : "disk-replaced"
  if (isNameInUse && !isForeign && !isStale) return "name-in-use"
  return isForeign ? "wrong-cluster" : "gone-back"
}

describe("A connecting peer", () => {
  it("the admission table agrees with an independent statement of the rules in all 96 cases", () => {
    assert.lengthOf(cells, 96)
    for (const cell of cells) assert.strictEqual(decide(cell), expected(cell), JSON.stringify(cell))
  })

  it("a peer is never admitted with another cluster's data, a stale data directory or a name in use", () => {
    const admitted = cells.filter((cell) => decide(cell) === "admitted")
    assert.isNotEmpty(admitted)
    for (const cell of admitted) assert.isFalse(cell.isForeign || cell.isStale || cell.isNameInUse)
  })
})

/** A member of a five-node cluster that is configured with all five peers. */
const member: OwnFacts = {
  isEmpty: false,
  isMember: true,
  isRecent: false,
  majority: 3,
  majorityConfigured: 3,
  informed: 4
}

const selves: Readonly<Record<string, OwnFacts>> = {
  member,
  "member of two": { ...member, majority: 2, majorityConfigured: 2, informed: 1 },
  "alone": { ...member, majority: 1, majorityConfigured: 2, informed: 0 },
  "empty disk": { ...member, isEmpty: true },
  "empty disk, for a moment": { ...member, isEmpty: true, isRecent: true },
  "no member": { ...member, isMember: false }
}

const never = Infinity

/** For each rejection reason, the number of rejecting peers that stops each kind of node in `selves`. */
const table: Readonly<Record<Reason, ReadonlyArray<number>>> = {
  //                 member, of two, alone, empty, empty for a moment, no member
  "disk-replaced": [3, 2, 1, 1, 1, 3],
  "unknown-node": [never, never, never, 1, 3, 3],
  "wrong-cluster": [3, 2, 2, 3, 3, 3],
  "removed": [3, 1, 1, 3, 3, 3],
  "gone-back": [never, never, never, never, never, never],
  "name-in-use": [never, never, never, never, never, never],
  "cluster-key": [never, never, never, never, never, never],
  "version": [never, never, never, never, never, never],
  "wrong-node": [never, never, never, never, never, never]
}

describe("A node that is rejected", () => {
  it.each(Object.entries(table))("%s stops a node at the expected rejection count", (reason, counts) => {
    const found = Object.entries(selves).map(([name, self]) => [name, peersToStop[reason as Reason](self)])
    assert.deepStrictEqual(found, Object.keys(selves).map((name, at) => [name, counts[at]]))
  })
})
