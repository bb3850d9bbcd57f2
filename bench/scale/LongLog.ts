/**
 * Measures the restart time of a node with a long log and no snapshot. The entries are written directly through the
 * production log store, and the node is then started normally.
 */
import { Console, Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { join } from "node:path"
import { plain } from "../../src/lock/AcquireParams.ts"
import { FencingToken, LockName, RequestId, SessionHash } from "../../src/lock/Identifiers.ts"
import type { LockCommand } from "../../src/lock/LockCommand.ts"
import * as Codec from "../../src/node/codec/Codec.ts"
import { type Entry, LogIndex, Payload, type Position } from "../../src/raft/Entry.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as LogStoreSqlite from "../../src/storage/log/LogStoreSqlite.ts"
import { LogStore } from "../../src/storage/LogStore.ts"
import * as Cluster from "../../test/support/Cluster.ts"
import * as NodeProbe from "../../test/support/NodeProbe.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import * as Probe from "../probe/Probe.ts"
import { read, type Summary } from "../profile/ProfileSummary.ts"

export interface Results {
  readonly entries: number
  readonly restart: NodeProbe.Start
  /** The CPU profile of a second restart. */
  readonly restartProfile: Summary
  /** The restart time of the same node with an empty log. */
  readonly emptyRestart: NodeProbe.Start
}

export const measure = Effect.fnUntraced(function*(entries: number) {
  const [probe] = yield* Probe.make(1)
  const [node] = probe === undefined ? [] : yield* Cluster.make([probe.site], noSnapshots)
  if (probe === undefined || node === undefined) return yield* Effect.die(new Error("there is no node"))
  yield* Cluster.caughtUp([node])
  const { commitIndex } = yield* Effect.orDie(node.status)
  yield* node.kill("SIGTERM")
  const emptyRestart = yield* NodeProbe.start(node, commitIndex)
  yield* node.kill("SIGTERM")
  const last = yield* write(node, entries)
  yield* Console.error(`${entries} entries are written`)
  const restart = yield* NodeProbe.start(node, last)
  yield* Console.error(
    `restarted in ${restart.millis.toFixed(0)} ms, with an empty log in ${emptyRestart.millis.toFixed(0)} ms`
  )
  yield* node.kill("SIGTERM")
  const path = join(yield* tempDir, "restart-log.cpuprofile")
  yield* probe.profilingStart(path, NodeProbe.start(node, last))
  return { entries, restart, restartProfile: read(path), emptyRestart } satisfies Results as Results
}, Effect.scoped)

/** Disables both snapshot triggers. */
const noSnapshots = ["--snapshot-entries=1000000000", "--snapshot-bytes-min=1073741824"]

const write = ({ dataDir, nodeId }: Pick<TestNode, "dataDir" | "nodeId">, count: number) =>
  Effect.gen(function*() {
    const { recovered, write } = yield* LogStore
    const last = recovered.entries.at(-1) ?? recovered.start
    for (let at = 0; at < count; at += batch) {
      const some = Array.from({ length: Math.min(batch, count - at) }, (_, of) => entry(last, at + of))
      yield* write({ hardState: null, entries: some })
    }
    return last.index + count
  }).pipe(Effect.provide(storeIn(dataDir, nodeId)), Effect.orDie)

const storeIn = (dataDir: string, nodeId: string) =>
  LogStoreSqlite.layer({ dataDir, nodeId: NodeId.make(nodeId) }).pipe(Layer.provide(SecureRandom.layerWebCrypto))

const batch = 10_000

const entry = (last: Position, at: number): Entry => ({
  index: LogIndex.make(last.index + 1 + at),
  term: last.term,
  time: last.time + at,
  payload: Payload.cases.Command.make({
    bytes: Codec.batch.encode({
      commands: [command(at)],
      note: { wallMillis: 1_700_000_000_000 + at, historyMax: 10_000 }
    })
  })
})

/**
 * Returns the command at a log position: first one session, then acquires and releases that rotate over 1,000 locks.
 */
const command = (at: number): LockCommand => {
  if (at === 0) return { _tag: "OpenSession", request: requestOf(at), session, ttlMs: 86_400_000, label: "bench" }
  const cycle = Math.floor((at - 1) / 2)
  const lock = LockName.make(`jobs/nightly/${cycle % 1000}`)
  return at % 2 === 1
    ? { _tag: "Acquire", request: requestOf(at), lock, session, owner: "", params: plain, waitMs: 0 }
    : { _tag: "Release", request: requestOf(at), lock, session, token: FencingToken.make(cycle + 1) }
}

const requestOf = (at: number) => RequestId.make(`node1/3f9a/${at}`)
const session = SessionHash.make("session".padEnd(43, "x"))
