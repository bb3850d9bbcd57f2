/**
 * A client that was given no key: it uses the one of its process when a node asks for one, and not before.
 */
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Stream } from "effect"
import * as AccessKey from "../../src/access/AccessKey.ts"
import { Unauthenticated } from "../../src/api/LaterProblems.ts"
import type { Operation, Outcome } from "../../src/api/rpc/Conversation.ts"
import { NoAnswer, NoNodeAnswers } from "../../src/client/ClientErrors.ts"
import { LeaseClock } from "../../src/client/LeaseClock.ts"
import { LockClient } from "../../src/client/LockClient.ts"
import { ClientTransport, type Link } from "../../src/client/transport/ClientTransport.ts"
import { CurrentCredentials } from "../../src/client/transport/Credentials.ts"
import { withEnvironmentKey } from "../../src/client/transport/EnvironmentKey.ts"

const key = AccessKey.format(AccessKey.make(new Uint8Array(16).fill(7), null))

const refusal = new Unauthenticated({ detail: "the cluster asks for a key" })

const seen = { mode: null, permits: 1, holders: [], queueLength: 0, lockDelayLeftMs: 0, lastToken: null }

type Hear = Parameters<ClientTransport["Service"]["connect"]>[1]

const strange = {
  address: "https://127.0.0.1:8081",
  why: "its certificate is not trusted: DEPTH_ZERO_SELF_SIGNED_CERT"
}

/** A cluster that asks for a key, or an open one, and the keys with which clients came to it. */
const cluster = (address: string, isOpen: boolean) => {
  const came: Array<string | null> = []
  const coming = Effect.map(Effect.flatten(CurrentCredentials), ([proof]) => {
    came.push(proof?.key ?? null)
    return isOpen || proof !== undefined
  })
  const answer = (isKnown: boolean, operation: Operation): Outcome =>
    !isKnown || operation._tag !== "Look"
      ? { _tag: "Failed", id: operation.id, problem: refusal }
      : { _tag: "Seen", id: operation.id, lock: { ...seen, name: operation.lock } }
  /** Over HTTPS a client without a key does not get as far as to be refused. */
  const isStrange = (isKnown: boolean) => !isKnown && address === strange.address
  const transport = Layer.succeed(ClientTransport, {
    nodes: [address],
    followsLeader: false,
    connect: Effect.fnUntraced(function*(_: string, hear: Hear): Effect.fn.Return<Link, NoAnswer> {
      const isKnown = yield* Effect.orDie(coming)
      if (isStrange(isKnown)) return yield* new NoAnswer(strange)
      return {
        address,
        send: (groups) =>
          Effect.sync(() => hear(groups.flatMap(({ operations }) => operations.map((one) => answer(isKnown, one))))),
        ended: Effect.never
      }
    }),
    watch: () =>
      Stream.unwrap(Effect.map(Effect.orDie(coming), (isKnown) => {
        const silence = isStrange(isKnown) ? new NoNodeAnswers({ message: strange.why }) : refusal
        return isKnown ? Stream.empty : Stream.fail(silence)
      }))
  })
  return { came, client: LockClient.layer({}).pipe(Layer.provide([withEnvironmentKey(transport), LeaseClock.layer])) }
}

const look: Effect.Effect<void, unknown, LockClient> = Effect.flatMap(
  LockClient,
  (client) => Effect.asVoid(client.get("a"))
)
const watch: Effect.Effect<void, unknown, LockClient> = Effect.flatMap(
  LockClient,
  (client) => Stream.runDrain(client.watch(""))
)

const withKey = ConfigProvider.layer(ConfigProvider.fromEnv({ env: { HOLDFAST_KEY: key } }))
const withNone = ConfigProvider.layer(ConfigProvider.fromEnv({ env: {} }))

describe("A client without a key of its own", () => {
  it.live("takes that of its process when the cluster asks for one, for all that it asks from then on", () =>
    Effect.gen(function*() {
      for (
        const [address, asked] of [["127.0.0.1:7081", look], [strange.address, look], [strange.address, watch]] as const
      ) {
        const { came, client } = cluster(address, false)
        yield* Effect.andThen(asked, watch).pipe(Effect.provide(client), Effect.provide(withKey))
        assert.deepStrictEqual([came[0], new Set(came.slice(1))], [null, new Set([key])])
      }
    }))

  it.live("never shows it to an open cluster", () =>
    Effect.gen(function*() {
      const { came, client } = cluster("127.0.0.1:7081", true)
      yield* Effect.andThen(look, watch).pipe(Effect.provide(client), Effect.provide(withKey))
      assert.deepStrictEqual(new Set(came), new Set([null]))
    }))

  it.live("is refused where its process has none, and where others could read it on its way", () =>
    Effect.gen(function*() {
      for (const [address, variables] of [["127.0.0.1:7081", withNone], ["http://127.0.0.1:8081", withKey]] as const) {
        for (const asked of [look, watch]) {
          const { came, client } = cluster(address, false)
          const error = yield* Effect.flip(asked.pipe(Effect.provide(client), Effect.provide(variables)))
          assert.strictEqual(error, refusal)
          assert.deepStrictEqual(new Set(came), new Set([null]))
        }
      }
    }))
})
