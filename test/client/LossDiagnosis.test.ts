/** How a client explains a lost lock, and reports it to a node. */
import { assert, it, vi } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { kind } from "../../src/api/ProblemKinds.ts"
import { SessionExpired } from "../../src/api/Problems.ts"
import { Observations } from "../../src/client/engine/Observations.ts"
import { PendingCalls } from "../../src/client/engine/PendingCalls.ts"
import { diagnose, type LossFacts, type NodeFailure } from "../../src/client/LossDiagnosis.ts"
import { pass, ScriptedNodes } from "./streaming/ScriptedNodes.ts"

const facts: LossFacts = {
  reason: "expired",
  ttlMillis: 15_000,
  maxHoldMillis: 4_000,
  progressMillis: 500,
  sinceRenewalMs: 13_520,
  pauseMs: 7_499,
  failures: [],
  silenceMs: 7_499,
  silentAddresses: ["a", "b"],
  hasStream: false,
  isRenewing: false,
  problem: null,
  notice: null
}

const failure = (node: string, kind: NodeFailure["kind"]): NodeFailure => ({ node, kind, text: kind })
const down = [failure("c", "unreachable"), failure("b", "unreachable")]

it.each<readonly [string, string, Partial<LossFacts>]>([
  ["force-released", `force-released by "ops": "a\\n"`, { reason: "freed", notice: { by: "ops", reason: "a\n" } }],
  ["force-released", "force-released", { reason: "freed" }],
  ["force-released", `by "ops"`, { problem: new SessionExpired({ forceRelease: { by: "ops" } }) }],
  ["max-hold", "its maximum hold of 4 s", { reason: "max-hold", pauseMs: 9_000 }],
  ["paused", "was paused or blocked for 7.5 s, and the TTL is 15 s", { reason: "no-progress", pauseMs: 7_500 }],
  ["no-progress", "no progress within 0.5 s", { reason: "no-progress", failures: down }],
  ["credentials", "could not be read (a: no-credentials)", { failures: [failure("a", "no-credentials")] }],
  ["credentials", "were rejected (a: credentials)", { failures: [failure("a", "credentials")] }],
  ["unknown", "ended its session, and the cause is unknown", { problem: new SessionExpired({}), failures: down }],
  ["no-leader", "no leader (a: no-leader; b, c: unreachable)", { failures: [...down, failure("a", "no-leader")] }],
  ["unreachable", "no node was reachable (b, c: unreachable)", { failures: down }],
  ["unreachable", "(a: no response; b, c: unreachable)", { failures: down, hasStream: true, silenceMs: 7_500 }],
  ["unknown", "and the cause is unknown", { silenceMs: 7_500, silentAddresses: [] }],
  ["slow", "late or missing (b, c: unreachable)", { failures: down, hasStream: true }],
  ["slow", "(a: slow; b, c: unreachable)", { failures: [...down, failure("a", "slow")] }],
  ["slow", "late or missing", { isRenewing: true }],
  ["unknown", "no renewal succeeded for 13.5 s, and the cause is unknown", {}]
])("a diagnosis with the cause %s ends with: %s", (expected, ending, observed) => {
  const { cause, detail } = diagnose({ ...facts, ...observed })
  assert.deepStrictEqual([cause, detail.slice(-ending.length)], [expected, ending])
})

it("only the pauses and failures during the lease count, including a tick that is overdue now", () => {
  const observations = new Observations()
  observations.recordFailure("a", failure("a", "slow"), 999)
  observations.recordFailure("b", failure("b", "slow"), 1_000)
  observations.expectTick(500, 0)
  observations.expectTick(2_500, 2_000)
  observations.expectTick(3_000, 2_749)
  const { failures, pauseMs } = observations.between(1_000, 7_000)
  assert.deepStrictEqual([pauseMs, failures.map(({ node }) => node)], [5_000, ["b"]])
})

it.effect("a pause that starts during a tick of the driver is diagnosed", () =>
  Effect.gen(function*() {
    const nodes = new ScriptedNodes()
    const lock = yield* (yield* nodes.client()).acquire("a")
    const tick = vi.spyOn(PendingCalls.prototype, "tick").mockImplementationOnce(function(this: PendingCalls) {
      tick.mockRestore()
      nodes.uptimeMillis = 20_000
      assert.strictEqual(this.exactNow, 20_000)
      return this.tick()
    })
    yield* pass(1_000)
    assert.strictEqual((yield* Effect.flip(lock.lost)).diagnosis?.cause, "paused")
  }))

it.effect("after an outage, a node receives 20 losses in batches of 16 and 4", () =>
  Effect.gen(function*() {
    const nodes = new ScriptedNodes()
    const client = yield* nodes.client()
    const locks = yield* Effect.replicateEffect(client.acquire("a"), 20)
    nodes.handshake = "unreachable"
    nodes.onHttp = () => false
    nodes.peer.close()
    yield* pass(5_000)
    nodes.handshake = "succeeds"
    yield* Effect.forEach(locks, ({ release }) => release)
    yield* pass(5_000)
    const { message } = yield* Effect.flip(locks[0]!.lost)
    assert.match(message, /^Lost "a" \(token \d+\): no renewal succeeded for 4.5 s, and no node was reachable \(/)
    assert.deepStrictEqual(nodes.peer.messages.flat().flatMap(({ losses }) => losses?.length ?? []), [16, 4])
  }))

it.effect.each(
  [
    { fault: "frozen", ending: "and no node was reachable (node1, node2, node3: no response)." },
    { fault: "slow", ending: "because responses were late or missing." }
  ] as const
)("if all nodes are $fault, the message ends with: $ending", ({ ending, fault }) =>
  Effect.gen(function*() {
    const nodes = new ScriptedNodes()
    const lock = yield* (yield* nodes.client(nodes.rotation)).acquire("a")
    yield* pass(10_000)
    for (const node of nodes.rotation) nodes.faults.set(node, fault)
    const lost = yield* Effect.forkChild(Effect.flip(lock.lost))
    yield* pass(5_000)
    assert.strictEqual((yield* Fiber.join(lost)).message.slice(-ending.length), ending)
    nodes.faults.clear()
    yield* pass(20_000)
  }))

const slowNodeWithLocks = Effect.fnUntraced(function*(count: number) {
  const nodes = new ScriptedNodes()
  Object.assign(nodes.limits, { losses: 100 })
  const client = yield* nodes.client(["node1"])
  const locks = yield* Effect.replicateEffect(client.acquire("a"), count)
  nodes.faults.set("node1", "slow")
  const reports = () => [...nodes.peers].flatMap(({ messages }) => messages.flat()).filter(({ losses }) => losses)
  return { client, locks, nodes, reports }
})

it.effect("a connected client writes up to 16 losses before their holders are notified", () =>
  Effect.gen(function*() {
    const { locks, nodes, reports } = yield* slowNodeWithLocks(20)
    const counts: Array<number> = []
    for (const { signal } of locks) signal.addEventListener("abort", () => counts.push(reports().length))
    yield* pass(5_000)
    assert.deepStrictEqual(counts, locks.map((_, index) => Math.min(index + 1, 16)))
    nodes.faults.clear()
    yield* pass(20_000)
  }))

it.effect.each([{ slug: "unauthenticated", count: 2 }, { slug: "forbidden", count: 1 }] as const)(
  "a report that is rejected as $slug is sent $count times",
  ({ count, slug }) =>
    Effect.gen(function*() {
      const { client, nodes, reports } = yield* slowNodeWithLocks(1)
      yield* pass(5_000)
      for (const { push } of nodes.peers) push({ id: reports()[0]!.id, ...kind(slug), detail: "Scripted." })
      nodes.faults.clear()
      yield* client.check("a", 1)
      yield* pass(100)
      assert.lengthOf(reports(), count)
    })
)
