/**
 * A client without a `key` option uses the key from its environment, and never connects without it.
 */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Fiber, FileSystem, Layer, Logger, Stream } from "effect"
import { TestClock } from "effect/testing"
import { readFile } from "node:fs/promises"
import * as AccessKeyFormat from "../../src/access/AccessKeyFormat.ts"
import { Unauthenticated } from "../../src/api/Problems.ts"
import type { Operation, Outcome } from "../../src/api/rpc/StreamProtocol.ts"
import { type AskError, NoAnswer, NoNodeAnswers } from "../../src/client/ClientErrors.ts"
import { LeaseClock, MachineUptime } from "../../src/client/LeaseClock.ts"
import { LockClient } from "../../src/client/LockClient.ts"
import { withEnvironmentKey } from "../../src/client/transport/AccessKeyFromEnv.ts"
import { ClientTransport, type Link } from "../../src/client/transport/ClientTransport.ts"
import { CurrentCredentials } from "../../src/client/transport/Credentials.ts"

const key = AccessKeyFormat.format(AccessKeyFormat.make(new Uint8Array(16).fill(7), null))

const rejection = new Unauthenticated({ detail: "the cluster asks for a key" })

const seen = { mode: null, permits: 1, holders: [], queueLength: 0, lockDelayLeftMs: 0, lastToken: null }

type OnOutcomes = Parameters<ClientTransport["Service"]["connect"]>[1]

const untrusted = {
  address: "https://127.0.0.1:8081",
  why: "its certificate is not trusted: DEPTH_ZERO_SELF_SIGNED_CERT"
}

/** A cluster with authentication enabled or disabled, which records the keys that clients present. */
const cluster = (address: string, isOpen: boolean) => {
  const accepted = { key }
  const presented: Array<string | null> = []
  const authenticate = Effect.map(Effect.flatten(CurrentCredentials), ([credentials]) => {
    presented.push(credentials?.key ?? null)
    return isOpen || (credentials !== undefined && credentials.key === accepted.key)
  })
  const respond = (isKnown: boolean, operation: Operation): Outcome =>
    !isKnown || operation._tag !== "Look"
      ? { _tag: "Failed", id: operation.id, problem: rejection }
      : { _tag: "Seen", id: operation.id, lock: { ...seen, name: operation.lock } }
  /** Over HTTPS, a client without a key fails certificate verification before the node can reject it. */
  const isUntrusted = (isKnown: boolean) => !isKnown && address === untrusted.address
  const transport = Layer.succeed(ClientTransport, {
    nodes: [address],
    followsLeader: false,
    connect: Effect.fnUntraced(function*(_: string, onOutcomes: OnOutcomes): Effect.fn.Return<Link, NoAnswer> {
      const isKnown = yield* Effect.orDie(authenticate)
      const used = presented.at(-1)
      const isValid = () => isKnown && (isOpen || used === accepted.key)
      if (isUntrusted(isKnown)) return yield* new NoAnswer(untrusted)
      return {
        address,
        send: (groups) =>
          Effect.sync(() =>
            onOutcomes(groups.flatMap(({ operations }) => operations.map((one) => respond(isValid(), one))))
          ),
        ended: Effect.never
      }
    }),
    watch: () =>
      Stream.unwrap(Effect.map(Effect.orDie(authenticate), (isKnown) => {
        const silence = isUntrusted(isKnown) ? new NoNodeAnswers({ message: untrusted.why }) : rejection
        return isKnown ? Stream.empty : Stream.fail(silence)
      }))
  })
  return {
    accepted,
    presented,
    client: LockClient.layer({}).pipe(
      Layer.provide([withEnvironmentKey(transport), LeaseClock.layer]),
      Layer.provide(Layer.succeed(MachineUptime, () => 0))
    )
  }
}

const read: Effect.Effect<void, AskError | NoNodeAnswers, LockClient> = Effect.flatMap(
  LockClient,
  (client) => Effect.asVoid(client.get("a"))
)
const watch: Effect.Effect<void, AskError | NoNodeAnswers, LockClient> = Effect.flatMap(
  LockClient,
  (client) => Stream.runDrain(client.watch(""))
)

const withKey = ConfigProvider.layer(ConfigProvider.fromEnv({ env: { HOLDFAST_KEY: key } }))
const withNone = ConfigProvider.layer(ConfigProvider.fromEnv({ env: { HOLDFAST_KEY: "" } }))

describe("A client without a `key` option", () => {
  it.effect.each([["127.0.0.1:7081", true], ["127.0.0.1:7081", false], [untrusted.address, false]] as const)(
    "a client uses HOLDFAST_KEY from the start, with or without authentication: %j",
    ([address, isOpen]) =>
      Effect.gen(function*() {
        const { presented, client } = cluster(address, isOpen)
        yield* Effect.andThen(read, watch).pipe(Effect.provide(Layer.provideMerge(client, withKey)))
        assert.deepStrictEqual(new Set(presented), new Set([key]))
      })
  )

  it.effect("a client with HOLDFAST_KEY rejects an http:// URL, and one with an empty variable accepts it", () =>
    Effect.gen(function*() {
      const build = Effect.scoped(Layer.build(LockClient.layerHttp({ nodes: ["http://127.0.0.1:1"] })))
      assert.propertyVal(yield* Effect.flip(Effect.provide(build, withKey)), "field", "key")
      yield* Effect.provide(build, withNone)
    }))

  it.effect("a client with an identity token rejects an http:// URL, like one with an access key", () =>
    Effect.gen(function*() {
      const token = "eyJhbGciOiJFUzI1NiJ9.e30.c2lnbmF0dXJl"
      const build = (key?: string) =>
        Effect.scoped(Layer.build(LockClient.layerHttp({ nodes: ["http://127.0.0.1:1"], key })))
      const withToken = ConfigProvider.layer(ConfigProvider.fromEnv({ env: { HOLDFAST_KEY: token } }))
      for (const rejected of [Effect.provide(build(), withToken), Effect.provide(build(token), withNone)]) {
        assert.propertyVal(yield* Effect.flip(rejected), "field", "key")
      }
    }))

  it.effect("requests fail with Unauthenticated if there is no key", () =>
    Effect.gen(function*() {
      for (const program of [read, watch]) {
        const { client } = cluster("127.0.0.1:7081", false)
        assert.strictEqual(yield* Effect.flip(Effect.provide(program, Layer.provideMerge(client, withNone))), rejection)
      }
    }))
})

describe("A client whose HOLDFAST_KEY_FILE is empty", () => {
  const start = Effect.fnUntraced(function*(contents: string) {
    const files = yield* FileSystem.FileSystem
    const path = yield* files.makeTempFileScoped()
    const write = (text: string) => files.writeFileString(path, text)
    yield* write(contents)
    const warnings: Array<unknown> = []
    const { accepted, client } = cluster("127.0.0.1:7081", false)
    const context = yield* Layer.build(client.pipe(Layer.provideMerge([
      ConfigProvider.layer(ConfigProvider.fromEnv({ env: { HOLDFAST_KEY_FILE: path } })),
      Logger.layer([Logger.make(({ message }) => void warnings.push(message))])
    ])))
    return { accepted, path, warnings, write, run: Effect.provide(context) }
  }, Effect.provide(NodeFileSystem.layer))

  it.effect.each(["", "\n"])(
    "requests fail immediately with Unauthenticated while the key file contains only %j",
    (contents) =>
      Effect.gen(function*() {
        const { path, run, warnings, write } = yield* start(contents)
        for (const call of [read, watch, read]) assert.strictEqual(yield* Effect.flip(run(call)), rejection)
        assert.lengthOf(warnings, 1)
        assert.include(String(warnings[0]), `${path} is empty`)
        yield* write(key)
        yield* run(Effect.andThen(read, watch))
      })
  )

  it.effect("a client keeps retrying if its key file is briefly empty during a key rotation", () =>
    Effect.gen(function*() {
      const { accepted, path, run, write } = yield* start(key)
      yield* run(read)
      yield* write("")
      accepted.key = AccessKeyFormat.format(AccessKeyFormat.make(new Uint8Array(16).fill(8), null))
      const pending = yield* Effect.forkChild(run(read))
      // Each step also waits for file I/O, so that the client's reads of the key file keep up with the clock.
      const step = Effect.andThen(Effect.promise(() => readFile(path)), TestClock.adjust(10))
      yield* Effect.replicateEffect(step, 30, { discard: true })
      assert.isUndefined(pending.pollUnsafe())
      yield* write(accepted.key)
      while (pending.pollUnsafe() === undefined) yield* step
      yield* Fiber.join(pending)
    }))
})
