/** Sends requests to the HTTP handlers of a node on the test clock, with the session IDs that the fakes generate. */
import { type Cause, Deferred, Effect, FiberSet, Queue } from "effect"
import { TestClock } from "effect/testing"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import type { Locks } from "../../../src/server/locks/Locks.ts"
import { serveHttp } from "../../sim/nodes/HttpPort.ts"
import { stub } from "../../support/Stub.ts"
import { type ApiRequest, type Exchange, type Json, revokePath, stepCount, stepMillis } from "./Workload.ts"

const connect = (locks: Locks["Service"]) => {
  const node = { auth: { locks, authenticate: () => Effect.succeed(true) } }
  const sessions = new Map<unknown, unknown>()
  const toWeb = ({ body, path }: ApiRequest) =>
    path === "/v1/lock" ? new Request(`http://node${path}?name=${body["name"]}`) : new Request(`http://node${path}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body, (key, value) => key === "session" ? sessions.get(value) : value)
    })
  const call = Effect.fnUntraced(function*(request: ApiRequest) {
    const [incoming, sent] = [yield* Queue.unbounded<Request, Cause.Done>(), yield* Deferred.make<Response>()]
    yield* Queue.offer(incoming, toWeb(request))
    const send = (response: Response) => Deferred.doneUnsafe(sent, Effect.succeed(response))
    yield* Effect.orDie(serveHttp(noCredentials)(stub(node), { incoming, send }))
    const response = yield* Deferred.await(sent)
    const body: Json = JSON.parse((yield* Effect.promise(() => response.text())) || "{}")
    if (response.status === 201) sessions.set(`session-${sessions.size + 1}`, body["session"])
    return { ...body, status: response.status } as Json
  })
  const revoke = Effect.fnUntraced(function*({ body }: ApiRequest) {
    const { holders } = yield* call({ path: "/v1/lock", body })
    for (const { token } of holders as Array<Json>) yield* call({ path: "/v1/locks/free", body: { ...body, token } })
    return { status: 204 }
  })
  return (request: ApiRequest) => request.path === revokePath ? revoke(request) : call(request)
}

/** Bodies are read through promises, for which the test clock does not wait. */
const settle = Effect.replicateEffect(Effect.yieldNow, 5, { discard: true })

/** Sends one request per step, and stores each response in its exchange. */
export const runSteps = Effect.fnUntraced(function*(locks: Locks["Service"], exchangeAt: (step: number) => Exchange) {
  const [send, requests] = [connect(locks), yield* FiberSet.make<unknown, never>()]
  const clock = { step: 0 }
  for (; clock.step < stepCount; clock.step++) {
    const exchange = exchangeAt(clock.step)
    yield* FiberSet.run(requests, Effect.map(send(exchange), (body) => exchange.response = { ...body, ...clock }))
    yield* Effect.raceFirst(Effect.all([settle, TestClock.adjust(stepMillis), settle]), FiberSet.join(requests))
  }
}, (effect) => Effect.scoped(effect))
