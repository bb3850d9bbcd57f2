/**
 * Chaos clients that lock like Redis clients, with `SET NX PX` and compare-then-extend or compare-then-delete scripts.
 * Commands are not retried: without a reply the outcome is unknown, and the next command goes to another node.
 */
import { Effect, Random } from "effect"
import * as Net from "node:net"
import type { Operation } from "../../test/spec/history/Operation.ts"
import type { Door } from "../lib/BenchCluster.ts"
import { type Answer, nothing, RedisConnection } from "../lib/RedisConnection.ts"
import type { Ground } from "./HttpClient.ts"
import type { Grant } from "./Judging.ts"
import { contended, oneOf, within } from "./Workers.ts"

const ttlMillis = 3_000
const holdMillisMax = 60
const answerMillisMax = 2_000

const ifOurs = (action: string) => `if redis.call('get',KEYS[1])==ARGV[1] then return ${action} else return 0 end`
const release = ifOurs("redis.call('del',KEYS[1])")
const extend = ifOurs("redis.call('pexpire',KEYS[1],ARGV[2])")
const tokenOf = ifOurs("redis.call('get','holdfast:token:'..KEYS[1])")

type Ask = (...command: ReadonlyArray<string>) => Effect.Effect<Answer>

export const redisWorker = Effect.fnUntraced(function*(ground: Ground, client: string, doors: ReadonlyArray<Door>) {
  const ask = yield* dial(doors)
  for (let count = 1; !ground.isOver; count += 1) {
    const name = yield* oneOf(contended)
    const owner = `${client}/${count}`
    const token = yield* acquire(ground, ask, { client, name, owner })
    if (token !== null) yield* use(ground, ask, client, { name, owner, token })
    yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
  }
}, Effect.scoped)

/** Stays on one node for as long as it replies. */
const dial = Effect.fnUntraced(function*(doors: ReadonlyArray<Door>) {
  let at = yield* Random.nextIntBetween(0, doors.length - 1)
  const connect = () => {
    at = (at + 1) % doors.length
    // Every error is followed by `close`, which completes the pending commands.
    const socket = Net.connect({ ...doors[at]!, noDelay: true }).on("error", () => {})
    return { socket, connection: new RedisConnection(socket) }
  }
  let link = connect()
  yield* Effect.addFinalizer(() => Effect.sync(() => link.socket.destroy()))
  const ask: Ask = (...command) =>
    Effect.callback<Answer>((resume) => {
      if (link.socket.destroyed) link = connect()
      link.connection.send(command, (answer) => resume(Effect.succeed(answer)))
    }).pipe(
      Effect.timeoutOrElse({ duration: answerMillisMax, orElse: () => Effect.succeed("") }),
      Effect.tap((answer) => Effect.sync(() => isCertain(answer) || link.socket.destroy()))
    )
  return ask
})

/** An error reply, such as "no leader", may arrive after the command has taken effect. */
const isCertain = (answer: Answer): boolean => answer !== "" && !answer.startsWith("-")

/** The guaranteed remaining lease when the reply arrives, measured from when the command was sent. */
const leaseOf = (start: number, end: number): number => Math.max(0, ttlMillis - (end - start) / 1e6)

type Who = Pick<Operation, "client" | "name" | "owner">

/** Returns the token, or null if the lock was not acquired or the outcome is unknown. */
const acquire = Effect.fnUntraced(function*({ recorder }: Ground, ask: Ask, who: Who) {
  const { name, owner } = who
  const start = recorder.now()
  const answer = yield* ask("SET", name, owner, "NX", "PX", `${ttlMillis}`)
  const end = recorder.now()
  const asked = { ...who, op: "acquire", token: null, start, end } as const
  if (answer === nothing) {
    recorder.note({ ...asked, result: "held" })
    return null
  }
  const shown = answer === "+OK" ? yield* ask("EVAL", tokenOf, "1", name, owner) : ""
  const token = Number(shown)
  if (token > 0) {
    recorder.note({ ...asked, token, result: "ok", leaseMs: leaseOf(start, end) })
    return token
  }
  recorder.note({ ...asked, result: "unknown" })
  if (shown === ":0" && leaseOf(start, recorder.now()) > 0) {
    recorder.fault("lost session", `${owner} lost ${name} early`)
  }
  yield* ask("EVAL", release, "1", name, owner)
  return null
})

/** Occasionally stalls past its lease, then continues as if the lease were still valid. */
const use = Effect.fnUntraced(function*({ recorder }: Ground, ask: Ask, client: string, held: Grant) {
  const tell = Effect.fnUntraced(function*(op: "release" | "renew", ...command: ReadonlyArray<string>) {
    const start = recorder.now()
    const answer = yield* ask("EVAL", command[0]!, "1", held.name, held.owner, ...command.slice(1))
    const end = recorder.now()
    const result = answer === ":1" ? "ok" : answer === ":0" ? "not_holder" : "unknown"
    recorder.note({ client, op, ...held, result, start, end, ...(op === "renew" && { leaseMs: leaseOf(start, end) }) })
  })
  yield* Effect.sleep(yield* Random.nextIntBetween(0, (yield* within(0.02)) ? 2 * ttlMillis : holdMillisMax))
  if (yield* within(0.5)) yield* tell("renew", extend, `${ttlMillis}`)
  yield* tell("release", release)
})
