/**
 * Tests that a command is rejected while any member may be unable to read it. No current format is newer than the
 * oldest supported release, so most tests pretend that the first release is still supported.
 */
import { assert, describe, it } from "@effect/vitest"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import { releases } from "../../../src/data/Releases.ts"
import { plain } from "../../../src/lock/AcquireParams.ts"
import { LockName, RequestId } from "../../../src/lock/Identifiers.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import type { FormatVersion } from "../../../src/lock/snapshot/Format.ts"
import type { Command } from "../../../src/node/Command.ts"
import { rejectionOf } from "../../../src/node/requests/VersionGate.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { PeerVersion } from "../../../src/storage/PeerVersion.ts"
import { acquire, open, renew } from "../../lock/support/commands.ts"
import { leader, node } from "../../raft/support/build.ts"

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
  (command: Command): string | null =>
    rejectionOf(replicaOf(versions, format), state, command, two, releases[0])?.node ?? null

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
      rejectionOf(replicaOf(versions), leader(), free, two, releases[0])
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

it("a command that the oldest supported release reads is accepted, whatever is known about the members", () => {
  for (const command of newerCommands) assert.isNull(rejectionOf(replicaOf({ n2: 2 }), leader(), command, two))
})
