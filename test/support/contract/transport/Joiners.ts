/**
 * Unlisted nodes that want to join. Once admitted they exchange messages, and they are removed when they disconnect.
 */
import type { Vitest } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { expectNext, expectSilence, n1, n2, n3, type On, unknownNode } from "./Harness.ts"
import { expectLink, listPeers } from "./Peers.ts"

export const joiners = (test: Vitest.Tester<Scope.Scope>, on: On): void => {
  test(
    "a joining node is a peer from its admission until it disconnects",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1, [])
      const scope = yield* Scope.make()
      const b = yield* Scope.provide(harness.open(n2, [n1], "itself"), scope)
      yield* expectLink(harness, a, b)
      yield* listPeers(harness, a, n3)
      yield* expectSilence(harness, a, "300 millis")
      yield* Scope.close(scope, Exit.void)
      yield* expectNext(harness, a, "Disconnected")
      yield* harness.open(n2, [])
      yield* expectSilence(harness, a, "1500 millis")
    }))
  )

  test(
    "a joining node that has been added to the peer list is dialed again after a disconnect",
    on(Effect.fnUntraced(function*(harness) {
      const a = yield* harness.open(n1, [], "itself")
      const scope = yield* Scope.make()
      const b = yield* Scope.provide(harness.open(n2, [n1], "itself"), scope)
      yield* expectLink(harness, a, b)
      yield* listPeers(harness, a, n2)
      yield* expectSilence(harness, a, "300 millis")
      yield* Scope.close(scope, Exit.void)
      yield* expectNext(harness, a, "Disconnected")
      yield* expectLink(harness, a, yield* harness.open(n2, []))
      a.admit = () => unknownNode
      yield* listPeers(harness, a)
      yield* expectNext(harness, a, "Disconnected")
    }))
  )
}
