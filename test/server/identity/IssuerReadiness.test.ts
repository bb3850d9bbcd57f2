/** When a node without an issuer's keys is ready. `npm run check -- identity` tests this with real peers. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { make, type ReadyPeer } from "../../../src/server/identity/IssuerReadiness.ts"

/** Each letter is an issuer, in uppercase if the node has its keys. */
const issuersOf = (letters: string) =>
  letters.split("").map((letter) => ({ name: letter.toLowerCase(), ageMillis: 0, isFresh: letter < "a" }))

const peerWith = (letters: string): ReadyPeer => ({
  issuers: issuersOf(letters).map(({ isFresh, name }) => ({ issuer: name, hasKeys: isFresh }))
})

it.effect.each<readonly [string, string, ReadonlyArray<string>, boolean]>([
  ["is unready while a peer has them", "a", ["a", "A"], false],
  ["is ready if no peer has them", "a", ["a", "a"], true],
  ["is ready if no peer is ready", "a", [], true],
  ["is ready if its peers do not trust that issuer", "aB", ["B"], true],
  ["is ready if the peer that has them lacks other keys, because both would be unready", "aB", ["Ab"], true]
])("A node without an issuer's keys %s", ([, own, peers, isReady]) =>
  Effect.gen(function*() {
    const unready = yield* make(issuersOf(own), Effect.succeed(null), Effect.succeed(peers.map(peerWith)))
    yield* TestClock.adjust("1 second")
    assert.strictEqual((yield* unready) === null, isReady)
  }))

it.effect("A starting node without keys is unready until it has caught up and queried its peers", () =>
  Effect.gen(function*() {
    let reason: string | null = "no leader"
    const slowQuery = Effect.delay(Effect.succeed([]), "3 seconds")
    const unready = yield* make(issuersOf("a"), Effect.sync(() => reason), slowQuery)
    yield* TestClock.adjust("9 seconds")
    assert.strictEqual(yield* unready, "no leader")
    reason = null
    yield* TestClock.adjust("3999 millis")
    assert.include(yield* unready, "has not yet queried its peers")
    yield* TestClock.adjust("1 milli")
    assert.isNull(yield* unready)
  }))

it.effect("A node becomes ready when the peer's keys expire, and queries no peer once it has keys", () =>
  Effect.gen(function*() {
    const [issuers, peer] = [issuersOf("a"), { letters: "A", queries: 0 }]
    const query = Effect.sync(() => {
      peer.queries += 1
      return [peerWith(peer.letters)]
    })
    const unready = yield* make(issuers, Effect.succeed(null), query)
    yield* TestClock.adjust("1 second")
    assert.include(yield* unready, "peer has them")
    peer.letters = "a"
    yield* TestClock.adjust("1 second")
    assert.isNull(yield* unready)
    issuers[0]!.isFresh = true
    yield* TestClock.adjust("1 minute")
    assert.deepStrictEqual([yield* unready, peer.queries], [null, 2])
  }))
