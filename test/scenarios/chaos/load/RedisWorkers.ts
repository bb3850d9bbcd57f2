/**
 * Chaos clients that lock like Redis clients, with `SET NX PX` and compare-then-extend or compare-then-delete scripts.
 * Commands are not retried: without a reply the outcome is unknown, and the next command goes to another node.
 */
import { Effect, Random } from "effect"
import * as Net from "node:net"
import type { Operation } from "../../../spec/history/Operation.ts"
import type { PortAddress } from "../../../support/Cluster.ts"
import { nilReply, RedisConnection, type RedisReply } from "../../../support/RedisConnection.ts"
import type { ChaosContext } from "./HttpClient.ts"
import type { Grant } from "./ResponseHistory.ts"
import { contended, oneOf, within } from "./Workers.ts"

const ttlMillis = 3_000
const holdMillisMax = 60
const responseMillisMax = 2_000

const ifTokenMatches = (action: string) =>
  `if redis.call('get',KEYS[1])==ARGV[1] then return ${action} else return 0 end`
const release = ifTokenMatches("redis.call('del',KEYS[1])")
const extend = ifTokenMatches("redis.call('pexpire',KEYS[1],ARGV[2])")
const tokenOf = ifTokenMatches("redis.call('get','holdfast:token:'..KEYS[1])")

type Send = (...command: ReadonlyArray<string>) => Effect.Effect<RedisReply>

export const redisWorker = Effect.fnUntraced(
  function*(context: ChaosContext, client: string, addresses: ReadonlyArray<PortAddress>) {
    const send = yield* dial(addresses)
    for (let count = 1; !context.isOver; count += 1) {
      const name = yield* oneOf(contended)
      const owner = `${client}/${count}`
      const token = yield* acquire(context, send, { client, name, owner })
      if (token !== null) yield* use(context, send, client, { name, owner, token })
      yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
    }
  },
  Effect.scoped
)

/** Connects to a node, and keeps using that node for as long as it replies. */
const dial = Effect.fnUntraced(function*(addresses: ReadonlyArray<PortAddress>) {
  let at = yield* Random.nextIntBetween(0, addresses.length - 1)
  const connect = () => {
    at = (at + 1) % addresses.length
    // Every error is followed by `close`, which completes the pending commands.
    const socket = Net.connect({ ...addresses[at]!, noDelay: true }).on("error", () => {})
    return { socket, connection: new RedisConnection(socket) }
  }
  let link = connect()
  yield* Effect.addFinalizer(() => Effect.sync(() => link.socket.destroy()))
  const send: Send = (...command) =>
    Effect.callback<RedisReply>((resume) => {
      if (link.socket.destroyed) link = connect()
      link.connection.send(command, (reply) => resume(Effect.succeed(reply)))
    }).pipe(
      Effect.timeoutOrElse({ duration: responseMillisMax, orElse: () => Effect.succeed("") }),
      Effect.tap((reply) => Effect.sync(() => isCertain(reply) || link.socket.destroy()))
    )
  return send
})

/** Whether a reply determines the outcome. A command may have taken effect despite an error such as "no leader". */
const isCertain = (reply: RedisReply): boolean => reply !== "" && !reply.startsWith("-")

/** The guaranteed remaining lease when the reply arrives, measured from when the command was sent. */
const leaseOf = (start: number, end: number): number => Math.max(0, ttlMillis - (end - start) / 1e6)

type Identity = Pick<Operation, "client" | "name" | "owner">

/** Returns the token, or null if the lock was not acquired or the outcome is unknown. */
const acquire = Effect.fnUntraced(function*({ recorder }: ChaosContext, send: Send, identity: Identity) {
  const { name, owner } = identity
  const start = recorder.now()
  const reply = yield* send("SET", name, owner, "NX", "PX", `${ttlMillis}`)
  const end = recorder.now()
  const operation = { ...identity, op: "acquire", token: null, start, end } as const
  if (reply === nilReply) {
    recorder.note({ ...operation, result: "held" })
    return null
  }
  const shown = reply === "+OK" ? yield* send("EVAL", tokenOf, "1", name, owner) : ""
  const token = Number(shown)
  if (token > 0) {
    recorder.note({ ...operation, token, result: "ok", leaseMs: leaseOf(start, end) })
    return token
  }
  recorder.note({ ...operation, result: "unknown" })
  if (shown === ":0" && leaseOf(start, recorder.now()) > 0) {
    recorder.fault("lost session", `${owner} lost ${name} early`)
  }
  yield* send("EVAL", release, "1", name, owner)
  return null
})

/** Holds the lock. Occasionally stalls past the lease, then continues as if the lease were still valid. */
const use = Effect.fnUntraced(function*({ recorder }: ChaosContext, send: Send, client: string, held: Grant) {
  const runScript = Effect.fnUntraced(function*(op: "release" | "renew", ...command: ReadonlyArray<string>) {
    const start = recorder.now()
    const reply = yield* send("EVAL", command[0]!, "1", held.name, held.owner, ...command.slice(1))
    const end = recorder.now()
    const result = reply === ":1" ? "ok" : reply === ":0" ? "not_holder" : "unknown"
    recorder.note({ client, op, ...held, result, start, end, ...(op === "renew" && { leaseMs: leaseOf(start, end) }) })
  })
  yield* Effect.sleep(yield* Random.nextIntBetween(0, (yield* within(0.02)) ? 2 * ttlMillis : holdMillisMax))
  if (yield* within(0.5)) yield* runScript("renew", extend, `${ttlMillis}`)
  yield* runScript("release", release)
})
