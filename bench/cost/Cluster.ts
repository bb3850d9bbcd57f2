/**
 * Three nodes and a client process that run in lockstep, on a fixed schedule and in virtual time.
 */
/* oxlint-disable no-await-in-loop -- one party runs at a time */
import { Effect } from "effect"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freePorts } from "../../test/support/FreePorts.ts"
import { argsOf } from "../../test/support/TestNode.ts"
import type { Build } from "./Build.ts"
import type { Load, Role } from "./Loads.ts"
import { Party } from "./Party.ts"

/** How to start the process of a role: a command prefix, and flags for Node. */
export interface Launcher {
  readonly within: ReadonlyArray<string>
  readonly flags: ReadonlyArray<string>
}

export interface Cluster {
  readonly parties: Readonly<Record<Role, Party>>
  /** The leader's addresses, for a client that is not in lockstep. */
  readonly addresses: { readonly rpc: string; readonly url: string }
  readonly round: () => Promise<number>
  /** Runs rounds until the workers have completed at least this many more cycles. */
  readonly run: (cycles: number) => Promise<{ readonly cycles: number; readonly rounds: number }>
}

/** The leader has two steps in each round: one for the requests, and one for the acknowledgments. */
export const stepsPerRound: Readonly<Record<Role, number>> = { client: 1, leader: 2, follower: 1 }

/** Only kernel time depends on the file system, so a memory-backed one saves the wait for syncs. */
const scratchDirectory = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "holdfast-cost-"))),
  (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
)

/** Starts the processes and elects the first node. The client has no workers yet. */
export const start = Effect.fnUntraced(function*(
  build: Build,
  { pattern, protocol = "rpc", roundMillis }: Pick<Load, "pattern" | "protocol" | "roundMillis">,
  launchers: Partial<Record<Role, Launcher>> = {}
) {
  const directory = yield* scratchDirectory
  const [etcdPort, ...ports] = yield* freePorts(10)
  const leaderFlags = protocol === "etcd" ? [`--etcd-port=${etcdPort}`] : []
  const places = [0, 1, 2].map((at) => ({
    nodeId: `node${at + 1}`,
    httpPort: ports[3 * at]!,
    raftPort: ports[3 * at + 1]!,
    rpcPort: ports[3 * at + 2]!,
    dataDir: "data",
    flags: at === 0 ? leaderFlags : ["--election-millis-min=5000", "--election-millis-max=6000"]
  }))
  const peers = places.map(({ nodeId, raftPort }) => `${nodeId}@127.0.0.1:${raftPort}`).join(",")
  const startParty = (seed: number, launcher: Launcher | undefined, args: ReadonlyArray<string>) =>
    Party.start({
      directory: join(directory, `party${seed}`),
      within: launcher?.within ?? [],
      args: [...launcher?.flags ?? [], ...args],
      seed
    })
  const startNode = (at: number, launcher?: Launcher) =>
    startParty(at + 1, launcher, [build.nodeParty, build.cli, ...argsOf({ ...places[at]!, peers }), "--bootstrap=auto"])

  const leader = yield* startNode(0, launchers.leader)
  const followers = [yield* startNode(1, launchers.follower), yield* startNode(2)] as const
  const { httpPort, rpcPort } = places[0]!
  const address = `127.0.0.1:${{ rpc: rpcPort, http: httpPort, streaming: httpPort, etcd: etcdPort }[protocol]}`
  const client = yield* startParty(4, launchers.client, [build.clientParty, build.library, address, pattern, protocol])
  const round = async (millis: number): Promise<number> => {
    const cycles = await client.send("step", millis)
    await leader.send("step", millis / 2)
    for (const follower of followers) await follower.send("step", millis)
    await leader.send("step", millis / 2)
    return cycles
  }
  yield* Effect.promise(() => elect(leader, round))
  const parties = { client, leader, follower: followers[0] }
  const addresses = { rpc: `127.0.0.1:${rpcPort}`, url: `http://127.0.0.1:${httpPort}` }
  const nextRound = () => round(roundMillis)
  return { parties, addresses, round: nextRound, run: runner(nextRound, leader) } satisfies Cluster
})

/** Runs for three virtual seconds, in which only the first node's election timeout can expire. */
const elect = async (leader: Party, round: (millis: number) => Promise<number>): Promise<void> => {
  for (let count = 0; count < 150; count++) await round(20)
  if (!leader.output.includes("became leader")) throw new Error(`the first node was not elected:\n${leader.output}`)
}

const stalledRoundsMax = 2_000

const runner = (round: () => Promise<number>, leader: Party): Cluster["run"] => {
  let completed = 0
  return async (cycles) => {
    const before = completed
    let rounds = 0
    for (let stalled = 0; completed < before + cycles; rounds++) {
      const now = await round()
      stalled = now === completed ? stalled + 1 : 0
      completed = now
      if (stalled > stalledRoundsMax) throw new Error(`the workers make no progress:\n${leader.output}`)
    }
    return { cycles: completed - before, rounds }
  }
}
