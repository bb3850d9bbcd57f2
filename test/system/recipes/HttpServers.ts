/** The scenario for HTTP servers that run one request at a time per customer. */
import { assert } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { freePorts } from "../../support/FreePorts.ts"
import { request } from "../../support/Http.ts"
import type { Command } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"
import { type Deployment, untilAborted } from "./Deployment.ts"
import { assertOutlastsTtl, forceRelease, tokensOf, untilFree, untilQueued } from "./Locks.ts"
import { duringOutage } from "./Node.ts"

export const startServer = Effect.fnUntraced(function*({ launch }: Deployment, commandAt: (port: number) => Command) {
  const [port = 0] = yield* freePorts(1)
  const replica = yield* launch(...commandAt(port))
  const url = `http://127.0.0.1:${port}/sync`
  yield* until("the server responds", request("GET", url))
  return { replica, url }
})

type Server = Effect.Success<ReturnType<typeof startServer>>

const send = ({ url }: Server, customer: string) =>
  Effect.forkChild(Effect.map(request("POST", url, { customer }), ({ status }) => status))

const assertReportsFaults = Effect.fnUntraced(function*({ task }: Deployment, server: Server) {
  const working = yield* send(server, "eve")
  yield* task("eve", 1)
  const statuses = yield* duringOutage(Effect.flatMap(send(server, "joe"), (late) => Fiber.joinAll([working, late])))
  assert.deepStrictEqual(statuses, [503, 503])

  const failing = yield* send(server, "sue")
  yield* (yield* task("sue", 1)).fail
  assert.strictEqual(yield* Fiber.join(failing), 500)
  yield* untilFree("customers/sue")
})

export const assertSerializes = Effect.fnUntraced(function*(
  deployment: Deployment,
  commandAt: (port: number) => Command
) {
  const { task, tasksOf } = deployment
  const lock = "customers/ann"
  const [one, other] = [yield* startServer(deployment, commandAt), yield* startServer(deployment, commandAt)]
  const serveBob = Effect.fnUntraced(function*(nth: number) {
    const response = yield* send(one, "bob")
    yield* (yield* task("bob", nth)).finish
    assert.strictEqual(yield* Fiber.join(response), 200)
  })

  const losing = yield* send(one, "ann")
  const first = yield* task("ann", 1)
  yield* serveBob(1)
  const draining = yield* send(other, "ann")
  yield* untilQueued(lock, 1)
  assert.lengthOf(tasksOf("ann"), 1)
  yield* forceRelease(lock)
  yield* untilAborted(first)
  assert.strictEqual(yield* Fiber.join(losing), 503)

  const second = yield* task("ann", 2)
  const waiting = yield* send(other, "ann")
  yield* untilQueued(lock, 1)
  yield* other.replica.kill("SIGTERM")
  yield* serveBob(2)
  yield* assertOutlastsTtl(lock, second.token)
  yield* second.finish
  yield* (yield* task("ann", 3)).finish
  assert.deepStrictEqual(yield* Fiber.joinAll([draining, waiting]), [200, 200])
  yield* other.replica.ended
  assert.isEmpty(yield* tokensOf(lock))

  const abandoned = yield* send(one, "ann")
  const last = yield* task("ann", 4)
  yield* Fiber.interrupt(abandoned)
  yield* serveBob(3)
  assert.isFalse(last.isAborted(), "the work outlasts its caller")
  yield* last.finish
  yield* untilFree(lock)
  yield* assertReportsFaults(deployment, one)
})
