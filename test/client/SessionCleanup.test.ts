/**
 * A closed client leaves no session in the cluster, whichever node it reached first and however early it was closed. An
 * empty session would otherwise remain for its whole TTL.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Redacted, Stream } from "effect"
import { TestClock } from "effect/testing"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import type { Outcome } from "../../src/api/rpc/StreamProtocol.ts"
import { LeaseClock, MachineUptime } from "../../src/client/LeaseClock.ts"
import { LockClient } from "../../src/client/LockClient.ts"
import { ClientTransport, type Link } from "../../src/client/transport/ClientTransport.ts"
import { makeManualEngine } from "./ManualEngine.ts"

/** A follower that knows the leader, and a leader that is reached 5 ms later. Each takes 20 ms to open a session. */
const makeTwoNodes = () => {
  const opened: Array<string> = []
  const transport = ClientTransport.of({
    nodes: ["follower"],
    followsLeader: true,
    watch: () => Stream.never,
    connect: (address, onOutcomes) => {
      onOutcomes([{ _tag: "Leader", address: "leader" }])
      const respond = (outcome: Outcome) =>
        Effect.forkDetach(Effect.delay(Effect.sync(() => onOutcomes([outcome])), 20))
      const link: Link = {
        address,
        ended: Effect.never,
        send: Effect.fnUntraced(function*(groups) {
          for (const { id, _tag } of groups.flatMap(({ operations }) => operations)) {
            if (_tag === "EndSession") yield* respond({ _tag: "SessionEnded", id })
            if (_tag !== "OpenSession") continue
            opened.push(address)
            yield* respond({ _tag: "SessionOpened", id, session: SessionId.make(Redacted.make("-".repeat(22))) })
          }
        })
      }
      return Effect.delay(Effect.succeed(link), address === "leader" ? 5 : 0)
    }
  })
  return { opened, transport }
}

describe("A closing client", () => {
  it.effect("a client opens only one session if it moves to the leader while a follower is opening one", () =>
    Effect.gen(function*() {
      const { opened, transport } = makeTwoNodes()
      const client = LockClient.layer({}).pipe(
        Layer.provide([Layer.succeed(ClientTransport, transport), LeaseClock.layer]),
        Layer.provide(Layer.succeed(MachineUptime, () => 0))
      )
      const acquiring = Effect.flatMap(LockClient, ({ acquire }) => acquire("a", { wait: "1 second" }))
      const fiber = yield* Effect.forkChild(Effect.exit(Effect.provide(Effect.scoped(acquiring), client)))
      yield* TestClock.adjust(500)
      const first = [...opened]
      yield* TestClock.adjust(5000)
      yield* Fiber.join(fiber)
      assert.deepStrictEqual(first, ["follower"])
    }))

  it("a closing client ends a session whose OpenSession was in flight", () => {
    const client = makeManualEngine()
    const attempt = client.acquire("a")
    const [opening] = client.take()
    assert.strictEqual(opening!.operation._tag, "OpenSession")
    let isClosed = false
    client.close(() => (isClosed = true))
    client.perform(opening!)
    client.deliver()
    const [ending] = client.take()
    assert.deepStrictEqual([ending?.operation._tag, isClosed], ["EndSession", false])
    client.perform(ending!)
    client.deliver()
    assert.deepStrictEqual([isClosed, attempt.error], [true, "Unavailable"])
  })

  it("a client closes immediately if it has sent no OpenSession", () => {
    const client = makeManualEngine()
    client.calls.disconnected()
    client.acquire("a")
    let isClosed = false
    client.close(() => (isClosed = true))
    assert.isTrue(isClosed)
  })
})
