/**
 * Measures what the Python and Go clients cost their own process: CPU time per acquire and release, and CPU time and
 * connections while they hold many locks. It reads these from /proc, so it needs Linux. `--commit` measures the
 * packages of another commit against the nodes of this one.
 *
 * Usage: main.ts [--client python|asyncio|go]... [--commit COMMIT] [--cycles N] [--locks N] [--seconds N]
 */
import { Effect, Queue } from "effect"
import assert from "node:assert/strict"
import { cpSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { runIn, start } from "../../test/support/Process.ts"
import { tempDir, TestCluster } from "../../test/support/TestCluster.ts"

const root = join(import.meta.dirname, "../..")

const { values } = parseArgs({
  options: {
    client: { type: "string", multiple: true, default: ["python", "asyncio", "go"] },
    commit: { type: "string" },
    cycles: { type: "string", default: "1000" },
    locks: { type: "string", default: "1000" },
    seconds: { type: "string", default: "30" }
  }
})
const count = (option: "cycles" | "locks" | "seconds"): number =>
  /^[1-9]\d*$/.test(values[option]) ? Number(values[option]) : assert.fail(`--${option} must be positive`)
const [cycles, locks, seconds] = [count("cycles"), count("locks"), count("seconds")]

/** Returns a directory that contains `clients/`. */
const checkout = Effect.gen(function*() {
  if (values.commit === undefined) return root
  const directory = yield* tempDir
  yield* runIn(root)("git", "archive", "--output", join(directory, "clients.tar"), values.commit, "clients")
  yield* runIn(directory)("tar", "--extract", "--file", "clients.tar")
  return directory
})

const buildGo = Effect.fnUntraced(function*(source: string) {
  const directory = yield* tempDir
  cpSync(join(import.meta.dirname, "go"), directory, { recursive: true })
  writeFileSync(join(directory, "go.mod"), `module cost\nreplace holdfast => ${join(source, "clients/go")}\n`)
  yield* runIn(directory)("go", "build", "-mod=mod", "-o", "cost")
  return [join(directory, "cost")]
})

const pythonWorker = (style: string) => () =>
  Effect.succeed([process.env["PYTHON"] || "python3", join(import.meta.dirname, "cost.py"), style])

const workers = new Map([["python", pythonWorker("threads")], ["asyncio", pythonWorker("tasks")], ["go", buildGo]])
const unknown = values.client.find((client) => !workers.has(client))
if (unknown !== undefined) assert.fail(`unknown client: ${unknown}`)

/** User and system time of all threads. The kernel reports it in hundredths of a second. */
const cpuMillis = (pid: number): number => {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ")
  return (Number(fields[11]) + Number(fields[12])) * 10
}

const connections = (pid: number): number => {
  const inodes = readFileSync(`/proc/${pid}/net/tcp`, "utf8").split("\n").map((line) => line.trim().split(/\s+/)[9])
  const sockets = new Set(inodes.map((inode) => `socket:[${inode}]`))
  const isTcp = (link: string): boolean => {
    try {
      return sockets.has(readlinkSync(link))
    } catch {
      return false // The worker has just closed the file.
    }
  }
  return readdirSync(`/proc/${pid}/fd`).filter((fd) => isTcp(`/proc/${pid}/fd/${fd}`)).length
}

const measure = Effect.fnUntraced(function*(client: string, source: string) {
  const { healed } = yield* TestCluster
  const { followers, leader } = yield* healed
  const command = yield* workers.get(client)!(source)
  const env = {
    ...process.env,
    PYTHONPATH: join(source, "clients/python/src"),
    HOLDFAST_HTTP: [leader, ...followers].map(({ httpPort }) => `http://127.0.0.1:${httpPort}`).join()
  }
  const replies = yield* Queue.unbounded<string>()
  const worker = yield* start(command, { env, onLine: (line) => Queue.offerUnsafe(replies, line) })
  const reply = Effect.raceFirst(Queue.take(replies), Effect.as(worker.ended, "exited"))
  /** Returns false if the worker has failed. */
  const succeeds = (line: string) =>
    Effect.andThen(worker.write(`${line}\n`), Effect.map(reply, (text) => text === "ok"))
  const run = (line: string) =>
    Effect.flatMap(
      succeeds(line),
      (ok) => ok ? Effect.void : Effect.die(new Error(`${client} failed at ${line}: ${worker.stderr()}`))
    )
  const cpuDuring = Effect.fnUntraced(function*(work: Effect.Effect<unknown>) {
    const before = cpuMillis(worker.pid)
    yield* work
    return cpuMillis(worker.pid) - before
  })

  yield* run("cycles 100")
  const perCycle = (yield* cpuDuring(run(`cycles ${cycles}`))) / cycles
  console.log(`${client}: ${perCycle.toFixed(2)} ms of CPU per cycle`)
  yield* run(`hold ${locks}`)
  yield* Effect.sleep("10 seconds") // Two rounds of renewals, after which they have converged.
  const percent = (yield* cpuDuring(Effect.sleep(seconds * 1000))) / seconds / 10
  const idle = `${percent.toFixed(1)}% of a core and ${connections(worker.pid)} connections for ${locks} held locks`
  console.log(`${client}: ${idle}${(yield* succeeds("check")) ? "" : ", but it LOST locks"}`)
})

await Effect.runPromise(Effect.scoped(Effect.gen(function*() {
  const source = yield* checkout
  for (const client of values.client) {
    yield* measure(client, source).pipe(Effect.scoped, Effect.provide(TestCluster.layerWithLongTimeouts(3)))
  }
})))
