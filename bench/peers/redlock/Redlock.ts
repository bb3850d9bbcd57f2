/**
 * Redlock on one or three Redis servers that sync every write. An acquire sends SET NX to all servers and needs a
 * majority; a release runs a delete script on all. The hot lock load is skipped, because waiters poll. The first server
 * also serves redis-py's lock.
 */
import { Effect } from "effect"
import * as Net from "node:net"
import type { PortAddress } from "../../../test/support/Cluster.ts"
import { RedisConnection } from "../../../test/support/RedisConnection.ts"
import { redisPrograms, startRedis } from "../../../test/support/servers/RedisServer.ts"
import { systemsOf } from "../Package.ts"
import { RedisPy } from "../python/Python.ts"
import { type Figures, figuresOf, type Peer, type RunRequest, type System, versionOf, warmUpMillis } from "../System.ts"

const releaseScript = "if redis.call('get',KEYS[1])==ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end"

/** The servers of one Redlock client. */
type Servers = ReadonlyArray<RedisConnection>

type Done = (hasMajority: boolean) => void

/** Sends a command to all servers, waits for all replies, and reports whether a majority succeeded. */
const sendToAll = (connections: Servers, args: ReadonlyArray<string>, done: Done): void => {
  let [replies, successes] = [0, 0]
  for (const connection of connections) {
    connection.send(args, (reply) => {
      replies += 1
      if (reply === "+OK" || reply === ":1") successes += 1
      if (replies === connections.length) done(successes > connections.length / 2)
    })
  }
}

const cycles = (clients: ReadonlyArray<Servers>, { seconds, workers }: RunRequest, done: (of: Figures) => void) => {
  const from = performance.now() + warmUpMillis(clients.length)
  const until = from + seconds * 1000
  const millis: Array<number> = []
  let working = workers
  const work = (name: string, connections: Servers): void => {
    const start = performance.now()
    sendToAll(connections, ["SET", name, name, "NX", "PX", "15000"], (isHeld) => {
      const took = performance.now() - start
      if (!isHeld) throw new Error("an uncontended lock was already held")
      sendToAll(connections, ["EVAL", releaseScript, "1", name, name], () => {
        const now = performance.now()
        if (now >= from && now < until) millis.push(took)
        if (now < until) return work(name, connections)
        working -= 1
        if (working > 0) return
        done(figuresOf(millis, seconds))
      })
    })
  }
  for (let worker = 0; worker < workers; worker++) work(`bench/${worker}`, clients[worker % clients.length]!)
}

const connect = (address: PortAddress) =>
  Effect.acquireRelease(
    Effect.callback<Net.Socket>((resume) => {
      const socket = Net.connect({ ...address, noDelay: true }, () => resume(Effect.succeed(socket)))
      socket.on("error", (error) => resume(Effect.die(error)))
    }),
    (socket) => Effect.sync(() => socket.destroy())
  ).pipe(Effect.map((socket) => new RedisConnection(socket)))

/** Assigns clients round-robin to these groups of servers. A client has one connection to each server of its group. */
export const redlockOn = (
  name: string,
  pids: ReadonlyArray<number>,
  groups: ReadonlyArray<ReadonlyArray<PortAddress>>
): System => ({
  name,
  pids,
  run: Effect.fnUntraced(function*(request) {
    if (request.hot) return null
    const assigned = Array.from({ length: request.connections }, (_, client) => groups[client % groups.length]!)
    const clients = yield* Effect.forEach(assigned, (addresses) => Effect.forEach(addresses, connect))
    return yield* Effect.callback<Figures>((resume) => cycles(clients, request, (of) => resume(Effect.succeed(of))))
  }, Effect.scoped)
})

const make: Peer["make"] = Effect.fnUntraced(function*({ expose, host }, withPython) {
  const flags = ["--appendonly", "yes", "--appendfsync", "always"]
  const servers = yield* Effect.replicateEffect(startRedis({ flags }), 3)
  const [pids, ports] = [servers.map(({ pid }) => pid), servers.map(({ port }) => port)]
  yield* expose(ports)
  const addresses = ports.map((port): PortAddress => ({ host, port }))
  const version = `Redis ${yield* versionOf("redis-server")}`
  return [
    { ...redlockOn("Redlock over 3 Redis", pids, [addresses]), version },
    { ...redlockOn("Redlock on one Redis", pids.slice(0, 1), [addresses.slice(0, 1)]), version },
    ...withPython ? yield* systemsOf(RedisPy, pids.slice(0, 1), [`${host}:${ports[0]}`]) : []
  ]
})

export const Redlock: Peer = { needs: redisPrograms, hint: "install redis-server from conda-forge or Debian", make }
