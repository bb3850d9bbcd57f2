/** Rules of the client engine that apply only after a long wait, a pause or many repetitions. */
import { assert, it } from "@effect/vitest"
import { OutcomeUnknown } from "../../src/api/Problems.ts"
import { makeManualEngine, type Sent } from "./ManualEngine.ts"

const tagsOf = (sent: ReadonlyArray<Sent>) => sent.map(({ operation }) => operation._tag)

it("a session whose lease is over when its ID arrives is ended, and the acquire succeeds in a new one", () => {
  const client = makeManualEngine()
  const attempt = client.acquire("a", { ttlMillis: 1_000, waitMillis: null })
  client.take().forEach(client.perform)
  client.pass(900)
  client.deliver()
  const sent = client.take()
  assert.deepStrictEqual(tagsOf(sent), ["EndSession", "OpenSession"])
  sent.forEach(client.perform)
  client.settle()
  assert.strictEqual(attempt.lock?.state, "held")
})

it("a renewal that was held back while the work had stalled is sent at the next heartbeat", () => {
  const client = makeManualEngine()
  const attempt = client.acquire("a", { ttlMillis: 15_000, progressMillis: 6_000 })
  client.settle()
  client.pass(5_000)
  client.wake()
  client.reject(client.take()[0]!, new OutcomeUnknown({}))
  client.pass(1_000)
  client.calls.tick()
  assert.isEmpty(client.take())
  attempt.lock!.beat()
  assert.deepStrictEqual(tagsOf(client.take()), ["RenewSession"])
})

it("a connection that ends the same wait twice with an unknown outcome counts as failing", () => {
  const client = makeManualEngine()
  client.acquire("a")
  client.settle()
  client.acquire("a")
  for (const isFailing of [false, true]) {
    client.reject(client.take()[0]!, new OutcomeUnknown({}))
    assert.strictEqual(client.calls.active?.isFailing, isFailing)
    client.pass(200)
    client.calls.tick()
  }
})
