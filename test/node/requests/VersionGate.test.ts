/**
 * Tests that a command that release 0.1.0 cannot read is rejected while any member may still run that release, and that
 * the rejection names the member.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import { plain } from "../../../src/lock/AcquireParams.ts"
import { LockName, RequestId } from "../../../src/lock/Identifiers.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { FormatVersion } from "../../../src/lock/snapshot/Format.ts"
import type { Command } from "../../../src/node/Command.ts"
import { makePending, type Outcome } from "../../../src/node/requests/PendingRequests.ts"
import { readable, rejectionOf } from "../../../src/node/requests/VersionGate.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { PeerVersion } from "../../../src/storage/PeerVersion.ts"
import type { Hello } from "../../../src/transport/Transport.ts"
import { acquire, open, renew } from "../../lock/support/commands.ts"
import { leader, node, storeOf } from "../../raft/support/build.ts"
import { connect, makeReplica } from "../support/replica.ts"

const two = NodeId.make("n2")

const free: LockCommand = {
  _tag: "Free",
  request: RequestId.make("n1/boot/1"),
  lock: LockName.make("l"),
  withinMs: 0,
  by: ""
}
const old: ReadonlyArray<LockCommand> = [
  open("ann", 1_000),
  { ...open("ann", 1_000), notices: true } as LockCommand,
  acquire("a", "ann", { permits: 3, value: "v" }),
  acquire("a", "ann", { take: 1, resize: false, holding: [] })
]
const newerCommands = [free, acquire("a", "ann", { params: { ...plain, permits: 2, take: 2 } })]

const grantBackup: AccessCommand = {
  _tag: "SetRights",
  request: "n1/boot/2",
  by: "operator",
  from: "",
  account: "nightly",
  may: ["see", "backup"]
}

const follower = () => node()

const replicaOf = (versions: Readonly<Record<string, number>>, format: FormatVersion = 2) => ({
  memberVersions: {
    of: ({ nodeId }: { readonly nodeId: NodeId }) =>
      nodeId in versions ? { protocol: versions[nodeId] } as PeerVersion : undefined
  },
  lockStore: { format: () => format }
})

const from =
  (state: RaftState, versions: Readonly<Record<string, number>>, format?: FormatVersion) =>
  (command: Command): string | null => rejectionOf(replicaOf(versions, format), state, command, two)?.node ?? null

describe("A command that was added after release 0.1.0", () => {
  it("a leader accepts a new command only if all members can read it", () => {
    assert.deepStrictEqual(newerCommands.map(from(leader(), { n2: 3, n3: 3 })), [null, null])
    assert.deepStrictEqual(newerCommands.map(from(leader(), { n2: 3, n3: 2 })), ["n3", "n3"])
    assert.deepStrictEqual(old.map(from(leader(), { n2: 2 })), old.map(() => null))
  })

  it("a member that never connected blocks a new command, unless the log already uses the new format", () => {
    assert.strictEqual(from(leader(), { n2: 3 })(free), "n3")
    assert.strictEqual(from(leader(), { n2: 3 }, 3)(free), null)
    assert.strictEqual(from(leader(), { n2: 2 }, 3)(free), "n2")
  })

  it("a rejection names a member that is known to be old before one whose version is unknown", () => {
    const rejection = (versions: Readonly<Record<string, number>>) =>
      rejectionOf(replicaOf(versions), leader(), free, two)
    assert.deepStrictEqual(rejection({ n3: 2 }), { _tag: "NodeTooOld", node: "n3" })
    assert.deepStrictEqual(rejection({ n3: 3 }), { _tag: "NodeTooOld", node: "n2", versionUnknown: true })
  })

  it("a renewal with a TTL needs protocol version 4 on every member", () => {
    const shorter = renew("ann", "a", 500)
    assert.strictEqual(from(leader(), { n2: 4, n3: 4 })(shorter), null)
    assert.strictEqual(from(leader(), { n2: 4, n3: 3 })(shorter), "n3")
    assert.strictEqual(from(follower(), { n2: 3 })(shorter), "n2")
    assert.strictEqual(from(leader(), { n2: 4 }, 3)(shorter), "n3")
    assert.strictEqual(from(leader(), { n2: 4 }, 4)(shorter), null)
    assert.strictEqual(from(leader(), { n2: 3 })(renew("ann")), null)
  })

  it("an acquire drops `holding` instead of failing when a member may be too old for it", () => {
    const holding = [{ name: "b", token: 1 }]
    const waiting = acquire("a", "ann", { waitMs: 1_000, params: { ...plain, holding } })
    const asRead = (command: LockCommand, versions: Readonly<Record<string, number>>) =>
      readable(replicaOf(versions), leader(), command, two)
    assert.deepStrictEqual(asRead(waiting, { n2: 3, n3: 3 }), waiting)
    assert.deepStrictEqual(asRead(waiting, { n2: 3 }), { ...waiting, params: plain })
    const taking = acquire("a", "ann", { params: { ...plain, permits: 2, take: 2, holding } })
    assert.deepStrictEqual(asRead(taking, { n2: 3, n3: 2 }), { _tag: "NodeTooOld", node: "n3" })
  })

  it("the backup permission can be granted only if all members support it", () => {
    assert.strictEqual(from(leader(), { n2: 4, n3: 4 })(grantBackup), null)
    assert.strictEqual(from(leader(), { n2: 4, n3: 3 }, 3)(grantBackup), "n3")
    assert.strictEqual(from(leader(), { n2: 4 }, 3)(grantBackup), "n3")
    assert.strictEqual(from(follower(), { n2: 3 })(grantBackup), "n2")
    assert.strictEqual(from(leader(), { n2: 3, n3: 3 })({ ...grantBackup, may: ["admin"] }), null)
  })

  it("an accounts file is applied only if every member is known to support entry format 8", () => {
    const apply: AccessCommand = {
      _tag: "ApplyAccounts",
      request: "",
      by: "",
      from: "",
      put: [],
      remove: [],
      ifChanges: 0
    }
    assert.strictEqual(from(leader(), { n2: 5, n3: 5 })(apply), null)
    assert.strictEqual(from(leader(), { n2: 5, n3: 4 }, 4)(apply), "n3")
    assert.strictEqual(from(leader(), { n2: 5 }, 4)(apply), "n3")
    assert.strictEqual(from(leader(), { n2: 5 }, 5)(apply), null)
    assert.strictEqual(from(follower(), { n2: 4 })(apply), "n2")
  })

  it("a follower forwards a new command only to a leader that can read it", () => {
    assert.deepStrictEqual(newerCommands.map(from(follower(), { n2: 2 })), ["n2", "n2"])
    assert.deepStrictEqual(newerCommands.map(from(follower(), { n2: 3, n3: 2 })), [null, null])
    assert.deepStrictEqual(old.map(from(follower(), { n2: 2 })), old.map(() => null))
  })
})

describe("An AccessChanges query", () => {
  it.effect("a follower answers AccessChanges locally if its leader's release has no accounts", () =>
    Effect.gen(function*() {
      const outcomes: Array<Outcome> = []
      const state = { ...follower(), role: { _tag: "Follower", leader: two } } as RaftState
      const { replica: { memberVersions, peers, requests, router } } = yield* makeReplica(state)
      const hello = { storeId: storeOf("n2"), boots: 1, memoryLimit: 0 } as Hello
      connect(peers, two, hello, 2)
      memberVersions.connected(two, hello, 2)
      const pending = makePending({
        operation: { query: { _tag: "AccessChanges" } },
        origin: null,
        request: "n1/boot/3",
        settle: (outcome) => outcomes.push(outcome),
        trace: undefined,
        deadlineMillis: 1
      }, 0)
      requests.add(pending)
      router.route(state, [pending])
      assert.deepStrictEqual(outcomes, [{ reply: { _tag: "AccessChanges", changes: 0 } }])
    }))
})
