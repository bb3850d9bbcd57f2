/**
 * Times whole processes that take one lock and exit, against three nodes without and then with an access key. The
 * programs take turns with each other and with their bare runtimes, so that a change in the machine's load affects all.
 */
import { Console, Effect } from "effect"
import { delimiter, dirname } from "node:path"
import * as Cluster from "../../test/support/Cluster.ts"
import { type Command, outputOf } from "../../test/support/Process.ts"
import { startEtcdCluster } from "../../test/support/servers/EtcdServer.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import * as Flags from "../lib/Flags.ts"
import * as Secured from "../peers/holdfast/Secured.ts"
import { isInstalled, missing } from "../peers/System.ts"
import { installNpm, installOthers, type Program } from "./Programs.ts"
import type { Row } from "./Targets.ts"

export const runsDefault = 15

export const measure = Effect.fnUntraced(function*(runs: number) {
  if (missing(["bash", "time"]).length > 0) return yield* Effect.die(new Error("install Bash and GNU time"))
  yield* Console.error("Installing the packages")
  const { launcher, programs: npm } = yield* installNpm
  const programs = [...npm, ...yield* installOthers]
  const sites = Array.from({ length: 3 }, () => ({ ...Cluster.loopback, launcher }))
  const withoutKey = Effect.gen(function*() {
    const nodes = yield* Effect.tap(Cluster.make(sites), Cluster.caughtUp)
    return yield* series([...programs, ...yield* etcdctl], nodes, null, runs)
  })
  const withKey = Effect.flatMap(Secured.start(sites), ({ key, nodes }) => series(programs, nodes, key, runs))
  return [...yield* Effect.scoped(withoutKey), ...yield* Effect.scoped(withKey)]
}, Effect.orDie)

const etcdctl = Effect.gen(function*() {
  if (!(yield* isInstalled({ needs: ["etcd", "etcdctl"], hint: "apt-get install etcd-server etcd-client" }))) return []
  const { addresses, leader } = yield* startEtcdCluster([Cluster.loopback, Cluster.loopback, Cluster.loopback])
  yield* leader
  const command = ["etcdctl", `--endpoints=${addresses.join()}`, "lock", "bench/once", "--", "true"]
  return [{ name: "`etcdctl lock NAME -- true`", command: () => command } satisfies Program]
})

const series = Effect.fnUntraced(function*(
  programs: ReadonlyArray<Program>,
  nodes: ReadonlyArray<TestNode>,
  key: string | null,
  runs: number
) {
  yield* Console.error(`Measuring ${key === null ? "without" : "with"} an access key`)
  const addresses = {
    rpc: Cluster.addressesOf(nodes).join(),
    urls: nodes.map(({ host, httpPort }) => `${key === null ? "http" : "https"}://${host}:${httpPort}`).join()
  }
  // The caller's variables, such as NODE_OPTIONS or NODE_EXTRA_CA_CERTS, would change what a runtime does at its start.
  const env = {
    PATH: `${dirname(process.execPath)}${delimiter}${process.env["PATH"]}`,
    XDG_CACHE_HOME: yield* tempDir,
    ...key !== null && { HOLDFAST_KEY: key }
  }
  const round = Effect.forEach(programs, ({ command }) => timed(command(addresses), env))
  // The first round fills the page cache and the CLI's compile cache.
  yield* round
  const rounds = yield* Flags.times(runs, () => round)
  return programs.map(({ name, runtime }, at): Row => ({
    program: name,
    runtime,
    hasKey: key !== null,
    millis: rounds.map((results) => results[at]!.millis),
    megabytes: rounds.map((results) => results[at]!.megabytes)
  }))
})

/** A shell takes the time, because spawning from this large process would add milliseconds to every program. */
const stopwatch = `start=$EPOCHREALTIME; command time -f %M "$@" 2>&1 >/dev/null && echo $start $EPOCHREALTIME`

const timed = Effect.fnUntraced(function*(command: Command, env: NodeJS.ProcessEnv) {
  const output = yield* outputOf(["bash", "-c", stopwatch, "stopwatch", ...command], { env })
  const [kilobytes, start, end] = output.trim().split(/\s+/).slice(-3).map(Number)
  return { millis: (end! - start!) * 1000, megabytes: kilobytes! / 1024 }
})
