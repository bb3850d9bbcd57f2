/**
 * `dev.json`: the addresses of the nodes of a cluster on this machine, for scripts. A reader always sees a
 *   complete version of the file, never one that is being written.
 */
import { Effect, FileSystem, Path, Semaphore } from "effect"
import { openDoors } from "../../node/config/Doors.ts"
import { fileFault } from "../../node/config/FileFault.ts"
import { formatAddress } from "../../node/config/Peers.ts"
import type { PlannedNode } from "./ClusterPlan.ts"
import { DevFailed } from "./DevFailed.ts"

export interface DevJson {
  /** Records the process ids of nodes; null for a node that has ended. */
  readonly setPids: (
    pids: ReadonlyArray<readonly [nodeId: string, pid: number | null]>
  ) => Effect.Effect<void, DevFailed>
}

export const make = Effect.fnUntraced(function*(dataDir: string, nodes: ReadonlyArray<PlannedNode>) {
  const fs = yield* FileSystem.FileSystem
  const path = yield* Path.Path
  const target = path.join(dataDir, "dev.json")
  const temporary = `${target}.new`
  const pids = new Map<string, number | null>()
  const oneAtATime = yield* Semaphore.make(1)

  const content = () => ({
    pid: process.pid,
    nodes: nodes.map(({ config }) => ({
      nodeId: config.nodeId,
      pid: pids.get(config.nodeId) ?? null,
      http: formatAddress({ host: config.host, port: config.httpPort }),
      raft: formatAddress({ host: config.host, port: config.raftPort }),
      rpc: formatAddress({ host: config.host, port: config.rpcPort }),
      ...Object.fromEntries(openDoors(config).map(({ address, name }) => [name.toLowerCase(), address])),
      dataDir: path.resolve(config.dataDir)
    }))
  })
  const write = Effect.gen(function*() {
    const file = yield* fs.open(temporary, { flag: "w" })
    yield* file.writeAll(new TextEncoder().encode(`${JSON.stringify(content(), null, 2)}\n`))
    yield* file.sync
  }).pipe(
    Effect.scoped,
    Effect.andThen(fs.rename(temporary, target)),
    oneAtATime.withPermits(1),
    Effect.mapError((error) => new DevFailed({ message: `cannot write ${target}: ${fileFault(error)}` }))
  )
  // The file of an earlier run would lead scripts to nodes that are gone.
  yield* Effect.ignore(fs.remove(target))

  return {
    setPids: (changes) =>
      Effect.suspend(() => {
        for (const [nodeId, pid] of changes) pids.set(nodeId, pid)
        return write
      })
  } satisfies DevJson
})
