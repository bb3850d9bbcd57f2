/**
 * Redlock on one or three Redis servers that sync every write. An acquire sends SET NX to all servers and needs a
 * majority; a release runs a delete script on all. The hot lock load is skipped, because waiters poll.
 */
import { Effect } from "effect"
import * as Net from "node:net"
import { freePorts } from "../../../test/e2e/harness/FreePorts.ts"
import { tempDir } from "../../../test/e2e/harness/TestCluster.ts"
import type { PortAddress } from "../../lib/BenchCluster.ts"
import { distribution } from "../../lib/Distribution.ts"
import { RedisConnection } from "../../lib/RedisConnection.ts"
import { daemon, type Figures, type Peer, type RunRequest, type System } from "../System.ts"

const free = "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end"

/** The servers of one Redlock client. */
type Servers = ReadonlyArray<RedisConnection>

type Done = (isYes: boolean) => void

/** Sends a command to all servers, waits for all replies, and reports whether a majority succeeded. */
const ofAll = (connections: Servers, args: ReadonlyArray<string>, done: Done): void => {
  let [replies, yes] = [0, 0]
  for (const connection of connections) {
    connection.send(args, (reply) => {
      replies += 1
      if (reply === "+OK" || reply === ":1") yes += 1
      if (replies === connections.length) done(yes > connections.length / 2)
    })
  }
}

const cycles = (programs: ReadonlyArray<Servers>, { seconds, workers }: RunRequest, done: (of: Figures) => void) => {
  const from = performance.now() + 1000
  const until = from + seconds * 1000
  const millis: Array<number> = []
  let working = workers
  const work = (name: string, connections: Servers): void => {
    const start = performance.now()
    ofAll(connections, ["SET", name, name, "NX", "PX", "15000"], (isHeld) => {
      const took = performance.now() - start
      if (!isHeld) throw new Error("an uncontended lock was already held")
      ofAll(connections, ["EVAL", free, "1", name, name], () => {
        const now = performance.now()
        if (now >= from && now < until) millis.push(took)
        if (now < until) return work(name, connections)
        working -= 1
        if (working > 0) return
        const { p50, p99, p999 } = distribution(millis)
        done({ perSecond: millis.length / seconds, p50Ms: p50, p99Ms: p99, p999Ms: p999 })
      })
    })
  }
  for (let worker = 0; worker < workers; worker++) work(`bench/${worker}`, programs[worker % programs.length]!)
}

const connect = (address: PortAddress) =>
  Effect.acquireRelease(
    Effect.callback<Net.Socket>((resume) => {
      const socket = Net.connect({ ...address, noDelay: true }, () => resume(Effect.succeed(socket)))
      socket.on("error", (error) => resume(Effect.die(error)))
    }),
    (socket) => Effect.sync(() => socket.destroy())
  ).pipe(Effect.map((socket) => new RedisConnection(socket)))

/** Assigns workers round-robin to these clients, each with its own servers. */
export const redlockOn = Effect.fnUntraced(function*(
  name: string,
  pids: ReadonlyArray<number>,
  programs: ReadonlyArray<ReadonlyArray<PortAddress>>
) {
  const connected = yield* Effect.forEach(programs, (addresses) => Effect.forEach(addresses, connect))
  const system: System = {
    name,
    pids,
    run: (request) =>
      request.hot
        ? Effect.succeed(null)
        : Effect.callback<Figures>((resume) => cycles(connected, request, (of) => resume(Effect.succeed(of))))
  }
  return system
})

const make = Effect.gen(function*() {
  const directory = yield* tempDir
  const ports = yield* freePorts(3)
  const pids: Array<number> = []
  for (const [at, port] of ports.entries()) {
    const settings = {
      port: `${port}`,
      bind: "127.0.0.1",
      dir: directory,
      appenddirname: `of-${at}`,
      appendonly: "yes",
      appendfsync: "always",
      save: ""
    }
    const given = Object.entries(settings).flatMap(([setting, value]) => [`--${setting}`, value])
    pids.push((yield* daemon("redis-server", given)).pid)
  }
  yield* Effect.sleep("1 second")
  const addresses = ports.map((port): PortAddress => ({ host: "127.0.0.1", port }))
  return [
    yield* redlockOn("Redlock over 3 Redis", pids, [addresses]),
    yield* redlockOn("Redlock on one Redis", pids.slice(0, 1), [addresses.slice(0, 1)])
  ]
})

export const Redlock: Peer = { needs: ["redis-server"], hint: "apt-get install redis-server", make }
