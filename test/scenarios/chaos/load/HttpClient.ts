/**
 * An HTTP API client that retries each request on random nodes until its outcome is certain. It sends one request at a
 * time with an increasing `seq`, so that a duplicate takes effect only once.
 */
import { Effect, Random } from "effect"
import type { Reply } from "../../../support/Http.ts"
import type { KeepAlive } from "../../../support/KeepAlive.ts"
import type { Recorder } from "./Recorder.ts"
import { type Exchange, type Grant, recordResponse } from "./ResponseHistory.ts"

/** The state that all clients of a chaos run share. */
export interface ChaosContext {
  readonly nodes: ReadonlyArray<KeepAlive>
  readonly recorder: Recorder
  isOver: boolean
}

/** The client's view of a session. */
export interface Session {
  readonly client: string
  readonly id: string
  readonly ttlMillis: number
  seq: number
  owners: number
  /** The session's earliest possible expiry on the recorder's clock, counted from when the last renewal was sent. */
  livesUntil: number
  isLost: boolean
}

export const open = Effect.fnUntraced(function*(context: ChaosContext, client: string, ttlMillis: number) {
  const exchange = yield* send(context, "POST", "/v1/sessions", { ttlMs: ttlMillis, label: client })
  const { body } = exchange.reply
  const id = String(body["session"])
  const livesUntil = exchange.attempts.at(-1)! + ttlMillis * 1e6
  const session: Session = { client, id, ttlMillis, seq: 0, owners: 0, livesUntil, isLost: false }
  recordResponse(context.recorder, session, { op: "open" }, exchange)
  context.recorder.sessions += 1
  return session
})

/** Renews the session. The renewal is recorded in the history only if the client holds a lock. */
export const renew = (context: ChaosContext, session: Session, held?: Grant) =>
  Effect.map(
    send(context, "POST", "/v1/sessions/renew", { session: session.id }),
    (exchange) => recordResponse(context.recorder, session, { op: "renew", held }, exchange)
  )

export const acquire = (context: ChaosContext, session: Session, name: string, waitMs: number) =>
  Effect.suspend(() => {
    session.owners += 1
    const owner = `${session.client}/${session.id.slice(0, 6)}/${session.owners}`
    const body = { session: session.id, owner, waitMs, ...nextSeq(session) }
    return Effect.map(
      send(context, "POST", `${pathOf(name)}/acquire`, body),
      (exchange) => recordResponse(context.recorder, session, { op: "acquire", name, owner, waitMs }, exchange)
    )
  })

/** Requests a lock and disconnects before the response. Then ends the session, because its state is unknown. */
export const disconnect = Effect.fnUntraced(
  function*(context: ChaosContext, session: Session, name: string, afterMillis: number) {
    const { recorder } = context
    const owner = `${session.client}/${session.id.slice(0, 6)}/hangs up`
    const start = recorder.now()
    const node = yield* someNode(context)
    const body = { session: session.id, owner, waitMs: 10_000, ...nextSeq(session) }
    yield* node.call("POST", `${pathOf(name)}/acquire`, body).pipe(Effect.timeout(afterMillis), Effect.ignore)
    const fields = { client: session.client, name, owner, token: null, start, end: recorder.now() }
    recorder.note({ ...fields, op: "acquire", result: "unknown" })
    session.isLost = true
    yield* send(context, "POST", "/v1/sessions/end", { session: session.id })
  }
)

export const release = (context: ChaosContext, session: Session, held: Grant) =>
  Effect.suspend(() =>
    Effect.map(
      send(context, "POST", `${pathOf(held.name)}/release`, {
        session: session.id,
        token: held.token,
        ...nextSeq(session)
      }),
      (exchange) => recordResponse(context.recorder, session, { op: "release", held }, exchange)
    )
  )

export const read = (context: ChaosContext, session: Session, name: string) =>
  Effect.map(
    send(context, "GET", pathOf(name)),
    (exchange) => recordResponse(context.recorder, session, { op: "get", name }, exchange)
  )

const pathOf = (name: string) => `/v1/locks/${encodeURIComponent(name)}`

/** Returns the next sequence number. Requests are sequential, so all earlier requests are already complete. */
const nextSeq = (session: Session) => {
  session.seq += 1
  return { seq: session.seq, seqDone: session.seq - 1 }
}

/** How long a request is retried. The limit is much longer than any injected fault. */
const retryNanosMax = 60e9
const noReply: Reply = { status: 0, body: {} }

export const send = Effect.fnUntraced(function*(context: ChaosContext, method: string, path: string, body?: object) {
  const { recorder } = context
  const attempts: Array<number> = []
  let reply = noReply
  do {
    if (attempts.length > 0) yield* Effect.sleep(yield* Random.nextIntBetween(5, 50))
    const node = yield* someNode(context)
    attempts.push(recorder.now())
    reply = yield* node.call(method, path, body).pipe(Effect.orElseSucceed(() => noReply))
  } while (!isCertain(reply) && recorder.now() - attempts[0]! < retryNanosMax)
  if (attempts.length > 1) recorder.retried += 1
  const exchange: Exchange = { reply, attempts, end: recorder.now(), isCertain: isCertain(reply) }
  return exchange
})

const someNode = Effect.fnUntraced(function*({ nodes }: ChaosContext) {
  const node = nodes[yield* Random.nextIntBetween(0, nodes.length - 1)]
  return node ?? (yield* Effect.die(new Error("there are no nodes")))
})

/** Whether a response is final. Overload, no leader, an unknown outcome and a missing response are retried. */
const isCertain = ({ status }: Reply): boolean => ![0, 429, 503, 504].includes(status)
