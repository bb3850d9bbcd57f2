/**
 * Five hosts in different languages run 200 keys of one job, while the job fails, its holders are killed, and the
 * leader is killed or partitioned. The test acts as the scheduler: it gives the current key to every idle host, until
 * one has succeeded. Each key must then have exactly one completion, after which no host has started it.
 */
import { assert, it } from "@effect/vitest"
import { Array as Arr, Effect, Record } from "effect"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import * as Cluster from "../../support/Cluster.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import * as Namespaces from "../../support/Namespaces.ts"
import { has } from "../../support/Prerequisite.ts"
import { type Command, type Process, start } from "../../support/Process.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import { buildHosts } from "./Hosts.ts"

const keyCount = 200

interface Run {
  readonly host: string
  readonly key: string
  readonly token: number
  hasFinished: boolean
  /** Whether the host has reported that this run succeeded. */
  hasSucceeded: boolean
}

interface Observations {
  readonly runs: Array<Run>
  readonly succeededKeys: Set<string>
}

/** Starts a host, which is killed during every run whose token is a multiple of 23. */
const startHost = Effect.fnUntraced(
  function*(name: string, command: Command, env: NodeJS.ProcessEnv, { runs, succeededKeys }: Observations) {
    const host = { state: "starting" as "starting" | "idle" | "busy" | "killed", process: null as Process | null }
    let run: Run | null = null
    const onLine = (line: string) => {
      const [event, key = "", token] = line.split(" ")
      if (event === "started") {
        runs.push(run = { host: name, key, token: Number(token), hasFinished: false, hasSucceeded: false })
        if (run.token % 23 !== 0) return
        host.state = "killed"
        Effect.runSync(host.process!.kill("SIGKILL"))
      } else if (event === "finished") run!.hasFinished = true
      else {
        if (event === "succeeded") succeededKeys.add(key)
        if (run !== null) run.hasSucceeded = event === "succeeded"
        run = null
        if (host.state !== "killed") host.state = "idle"
      }
    }
    host.process = yield* start(command, { env, detached: true, onLine })
    yield* keepOnFailure(name, host.process.stderr)
    return host
  }
)

/** Kills or partitions the leader in turn, for longer than the hosts' TTL. */
const injectFaults = (nodes: ReadonlyArray<TestNode>, cables: ReadonlyArray<Namespaces.Cable>, count: () => void) =>
  Effect.forever(Effect.gen(function*() {
    const { leader } = yield* Effect.delay(Cluster.settled(nodes), "3 seconds")
    yield* leader.kill("SIGKILL")
    yield* Effect.andThen(leader.start, leader.ready)
    const cable = cables[nodes.indexOf((yield* Effect.delay(Cluster.settled(nodes), "3 seconds")).leader)]!
    cable.pull()
    yield* Effect.ensuring(Effect.sleep("4 seconds"), Effect.sync(cable.plug))
    count()
  }))

const runKeys = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>, commands: Record<string, Command>) {
  const urls = nodes.map(({ host, httpPort }) => `http://${host}:${httpPort}`)
  const env = { ...process.env, HOLDFAST_HTTP: urls.join(), HOLDFAST_NODES: Cluster.addressesOf(nodes).join() }
  const seen: Observations = { runs: [], succeededKeys: new Set() }
  const launch = (name: string) => startHost(name, commands[name]!, env, seen)
  const hosts = yield* Effect.all(Record.map(commands, (_, name) => launch(name)))
  const names = Object.keys(hosts)
  for (const at of Arr.range(0, keyCount - 1)) {
    // One host gets a head start, or the fastest language would run every key.
    const [key, first] = [`key-${at}`, names[at % names.length]!]
    const trigger = Effect.gen(function*() {
      for (const name of names) {
        const { process, state } = hosts[name]!
        const mayStart = name === first || seen.runs.some((run) => run.key === key)
        if (state === "killed") hosts[name] = yield* launch(name)
        if (state !== "idle" || !mayStart) continue
        hosts[name]!.state = "busy"
        yield* process!.write(`${key}\n`)
      }
      return seen.succeededKeys.has(key) || null
    })
    yield* until(`a host has succeeded with ${key}`, trigger, 120_000, 10)
  }
  return seen.runs
})

const prerequisites = [Namespaces.obstacle, Toolchains.python, Toolchains.go, Toolchains.java]

it.live.runIf(has(...prerequisites))(
  "five hosts complete each key once, under kills, partitions and failovers",
  () =>
    Effect.gen(function*() {
      const [commands, cables] = [yield* buildHosts, yield* Namespaces.make(3)]
      const nodes = yield* Cluster.make(cables.map(({ site }) => site))
      let faultRounds = 0
      yield* Cluster.settled(nodes)
      const runs = yield* Effect.raceFirst(runKeys(nodes, commands), injectFaults(nodes, cables, () => faultRounds++))

      const { leader } = yield* Cluster.settled(nodes.filter(({ isRunning }) => isRunning()))
      const { body } = yield* leader.request("GET", "/v1/locks/job/history")
      const completions = body["completions"] as ReadonlyArray<{ readonly runKey: string; readonly token: number }>
      assert.sameMembers(completions.map(({ runKey }) => runKey), Arr.makeBy(keyCount, (at) => `key-${at}`))
      const completers = completions.map(({ runKey, token }) => {
        const ofKey = runs.filter(({ key }) => key === runKey)
        const completer = ofKey.find((run) => run.token === token)
        assert.isTrue(completer?.hasFinished, `${runKey} is complete without a finished run`)
        assert.deepStrictEqual(ofKey.filter((run) => run.token > token), [], `${runKey} ran after its completion`)
        assert.deepStrictEqual(ofKey.filter((run) => run.hasSucceeded && run !== completer), [])
        return completer!.host
      })
      console.log(`${runs.length} runs completed ${keyCount} keys, in ${faultRounds} rounds of faults`)
      assert.sameMembers(Arr.dedupe(completers), Object.keys(commands))
      assert.isAbove(faultRounds, 0)
    })
)
