/**
 * The harness on which the `Transport` contract runs, and helpers that its suites share.
 */
import { assert } from "@effect/vitest"
import { type Duration, Effect, Queue, Scope } from "effect"
import { NodeId } from "../../../../src/raft/Membership.ts"
import type { Versions } from "../../../../src/transport/Preamble.ts"
import type { Address, Refusal, TransportError, TransportEvent } from "../../../../src/transport/Transport.ts"
import type { TestNode } from "../../../transport/Node.ts"

/** The address that a node announces: none, its own, or an unreachable one. */
export type Announces = "nothing" | "itself" | "nowhere"

export interface Harness {
  /** Opens n1, n2 or n3 with a new store. Its peers are the other two, unless `named` is given. */
  readonly open: (
    id: NodeId,
    named?: ReadonlyArray<NodeId>,
    announces?: Announces
  ) => Effect.Effect<TestNode, TransportError, Scope.Scope>
  /** The address at which one node dials another. */
  readonly address: (from: NodeId, to: NodeId) => Address
  /** An address that is never reachable. */
  readonly nowhere: Address
  /** Immediately resets all connections between two nodes. */
  readonly partition: (a: NodeId, b: NodeId) => Effect.Effect<void>
  /** Suspends delivery in one direction. Neither side is notified. */
  readonly hold: (from: NodeId, to: NodeId) => Effect.Effect<void>
  readonly repair: (a: NodeId, b: NodeId) => Effect.Effect<void>
  readonly pass: (time: Duration.Input) => Effect.Effect<void>
  /** Lets time pass until the effect completes, up to a limit. */
  readonly until: <A>(effect: Effect.Effect<A>) => Effect.Effect<A>
}

export const [n1, n2, n3] = [NodeId.make("n1"), NodeId.make("n2"), NodeId.make("n3")]

/** The node's next event. */
export const next = (harness: Harness, node: TestNode) => harness.until(Queue.take(node.events))

export const expectNext = <Tag extends TransportEvent["_tag"]>(harness: Harness, node: TestNode, tag: Tag) =>
  Effect.map(next(harness, node), (event) => {
    assert.strictEqual(event._tag, tag)
    return event as Extract<TransportEvent, { _tag: Tag }>
  })

export const expectSilence = (harness: Harness, node: TestNode, time: Duration.Input) =>
  Effect.gen(function*() {
    yield* harness.pass(time)
    assert.deepStrictEqual(yield* Queue.clear(node.events), [])
  })

/** Opens two nodes and waits until both report their link. */
export const linked = Effect.fnUntraced(function*(harness: Harness) {
  const a = yield* harness.open(n1)
  const b = yield* harness.open(n2)
  yield* expectNext(harness, a, "Connected")
  yield* expectNext(harness, b, "Connected")
  return [a, b] as const
})

/** Waits for at least `count` messages, and returns their sequence numbers. */
export const collect = Effect.fnUntraced(function*(harness: Harness, node: TestNode, count: number) {
  const numbers: Array<number> = []
  while (numbers.length < count) {
    numbers.push(...numbersIn([yield* expectNext(harness, node, "Received")]))
  }
  return numbers
})

/** The sequence numbers of the messages in these events. */
export const numbersIn = (events: ReadonlyArray<TransportEvent>): ReadonlyArray<number> =>
  events
    .flatMap((event) => event._tag === "Received" ? event.messages : [])
    .flatMap((message) => message._tag === "Propose" ? [Number(message.request)] : [])

export const range = (count: number) => Array.from({ length: count }, (_, n) => n)

export const MiB = 1024 * 1024

export const unknownNode: Refusal = { reason: "unknown-node", message: "not a member" }

/** The protocol versions that a node offers. */
export type VersionsOf = (id: NodeId) => Versions

/** Runs a test on a fresh harness. */
export type On = <E>(
  run: (harness: Harness) => Effect.Effect<void, E, Scope.Scope>
) => () => Effect.Effect<void, E, Scope.Scope>
