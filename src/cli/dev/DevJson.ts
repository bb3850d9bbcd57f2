/**
 * Writes `dev.json`, from which scripts read the addresses of a local cluster's nodes. The file is replaced atomically,
 * so readers never see a partial version.
 */
import { Effect, FileSystem, Path, Semaphore } from "effect"
import { enabledCompatPorts } from "../../config/CompatPorts.ts"
import { describeFileError } from "../../config/FileErrors.ts"
import { formatAddress } from "../../config/PeerList.ts"
import { DevFailed } from "./DevFailed.ts"
import type { PlannedNode } from "./NodeArguments.ts"

export interface DevJson {
  readonly content: () => object
  /** Records the nodes' process IDs, with null for a node that has exited. */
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
      ...Object.fromEntries(enabledCompatPorts(config).map(({ address, name }) => [name.toLowerCase(), address])),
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
    Effect.mapError((error) => new DevFailed({ message: `cannot write ${target}: ${describeFileError(error)}` }))
  )
  // A file from an earlier run would point scripts to nodes that no longer exist.
  yield* Effect.ignore(fs.remove(target))

  return {
    content,
    setPids: (changes) =>
      Effect.suspend(() => {
        for (const [nodeId, pid] of changes) pids.set(nodeId, pid)
        return write
      })
  } satisfies DevJson
})
