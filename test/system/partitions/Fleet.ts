/**
 * Worker processes on one cluster. All of them append their output to one file, so its lines are in the order of real
 * time, and show whether a partition ever had two workers.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { appendFileSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { addressesOf } from "../../support/Cluster.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import { type Process, start } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import type { Commands, Program } from "./Consumers.ts"

export const partitions = 256

export interface Worker extends Process {
  readonly name: string
  readonly program: Program
}

interface Work {
  readonly worker: string
  readonly partition: number
  readonly token: number
}

const linePattern = /^(\w+-\d+) (started|stopped|killed)(?: partition (\d+))?(?: with token (\d+))?$/

/** Returns the work that is running at the end of the log, the partition of each start, and the overlapping starts. */
const replay = (log: string) => {
  const overlaps: Array<string> = []
  const running = new Map<number, Work>()
  const starts: Array<number> = []
  for (const line of log.split("\n").slice(0, -1)) {
    const [, worker = "", event, number, token] = linePattern.exec(line) ?? assert.fail(`a corrupt line: ${line}`)
    const partition = Number(number)
    const earlier = running.get(partition)
    if (event === "started") {
      if (earlier) overlaps.push(`${line} while ${earlier.worker} was working on it`)
      running.set(partition, { worker, partition, token: Number(token) })
      starts.push(partition)
    } else if (event === "killed") running.forEach((work, key) => work.worker === worker && running.delete(key))
    else if (earlier?.worker === worker) running.delete(partition)
  }
  return { overlaps, running: [...running.values()], starts }
}

interface Listed {
  readonly holders: ReadonlyArray<{ readonly token: number }>
  readonly queueLength: number
}

export class Fleet {
  /** The workers that have not been told to stop, from the oldest. */
  readonly workers: Array<Worker> = []
  readonly nodes: ReadonlyArray<TestNode>
  readonly #commands: Commands
  readonly #directory: string
  readonly #log: string
  #launches = 0
  #replayed = { size: 0, history: replay("") }

  constructor(nodes: ReadonlyArray<TestNode>, commands: Commands, directory: string) {
    this.nodes = nodes
    this.#commands = commands
    this.#directory = directory
    this.#log = join(directory, "work.log")
    writeFileSync(this.#log, "")
  }

  static readonly make = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>, commands: Commands) {
    const fleet = new Fleet(nodes, commands, yield* tempDir)
    yield* keepOnFailure("work", () => readFileSync(fleet.#log, "utf8"))
    return fleet
  })

  history() {
    const { size } = statSync(this.#log)
    if (size !== this.#replayed.size) this.#replayed = { size, history: replay(readFileSync(this.#log, "utf8")) }
    return this.#replayed.history
  }

  workOf({ name }: Worker): ReadonlyArray<Work> {
    return this.history().running.filter(({ worker }) => worker === name)
  }

  launch(program: Program, { commands = this.#commands, isBroken = false } = {}) {
    return Effect.gen({ self: this }, function*() {
      const name = `${program}-${++this.#launches}`
      const urls = this.nodes.map(({ httpPort }) => `http://127.0.0.1:${httpPort}`)
      const env = {
        ...process.env,
        HOLDFAST_HTTP: urls.join(),
        RPC_NODES: addressesOf(this.nodes).join(),
        WORKER: name,
        ...isBroken ? { BROKEN: "1" } : {}
      }
      const command = ["sh", "-c", `exec "$@" >>work.log`, "sh", ...commands[program]]
      const worker: Worker = { ...yield* start(command, { cwd: this.#directory, env }), name, program }
      yield* keepOnFailure(name, worker.stderr)
      this.workers.push(worker)
      return worker
    })
  }

  signal(worker: Worker, signal: "SIGINT" | "SIGTERM" | "SIGKILL"): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      this.workers.splice(this.workers.indexOf(worker), 1)
      yield* worker.kill(signal)
      if (signal !== "SIGKILL") return
      yield* worker.ended
      appendFileSync(this.#log, `${worker.name} killed\n`)
    })
  }

  /** Injects a fault of `Consumers.ts` until the effect has ended. */
  whileWorkIs<A, E, R>(fault: "failing" | "stuck", effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const file = join(this.#directory, fault)
    const inject = Effect.sync(() => writeFileSync(file, ""))
    return Effect.acquireUseRelease(inject, () => effect, () => Effect.sync(() => rmSync(file)))
  }

  /** The partitions' locks that are held or waited for. */
  locks() {
    const list = Effect.gen({ self: this }, function*() {
      const node = this.nodes.find(({ isRunning }) => isRunning())!
      const { body, status } = yield* node.request("GET", "/v1/locks?prefix=orders/partitions/&limit=1000")
      return status === 200 ? body["locks"] as ReadonlyArray<Listed> : null
    })
    return until("a node lists the locks", list)
  }

  /** Waits until these workers run all partitions in equal shares, and agree on them. Fails after any overlap. */
  untilBalanced(workers: ReadonlyArray<Worker> = this.workers) {
    const isBalanced = Effect.gen({ self: this }, function*() {
      const { overlaps, running } = this.history()
      assert.deepStrictEqual(overlaps, [])
      const shares = workers.map(({ name }) => running.filter(({ worker }) => worker === name).length)
      const total = shares.reduce((sum, share) => sum + share)
      if (total < partitions || Math.max(...shares) - Math.min(...shares) > 1) return yield* Effect.fail(shares.join())
      const tokens = new Set(running.map(({ token }) => token))
      const isSettled = ({ holders: [holder], queueLength }: Listed) => queueLength === 0 && tokens.has(holder!.token)
      return (yield* this.locks()).filter(isSettled).length === partitions || null
    })
    return until("the shares are balanced", isBalanced, 60_000, 100)
  }
}
