/** How soon a connection notices that its identity token has been replaced. */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Effect, FileSystem, Stream } from "effect"
import { TestClock } from "effect/testing"
import { Buffer } from "node:buffer"
import { type CredentialsLookup, keyFromEnv } from "../../src/client/transport/AccessKeyFromEnv.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import { authenticated, credentialsOf } from "../../src/client/transport/Credentials.ts"

/** A token that is valid for an hour. Clients do not verify the signature. */
const tokenOf = (kid: string): string =>
  [{ kid }, { exp: 3_600 }, "signature"].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".")

const transport = ClientTransport.of({
  nodes: ["node"],
  followsLeader: false,
  watch: () => Stream.never,
  connect: (address) => Effect.succeed({ address, ended: Effect.never, send: () => Effect.void })
})

/** Connects, and returns a function that reports whether the connection has noticed a new token. */
const connect = Effect.fnUntraced(function*(lookup: CredentialsLookup) {
  const { tokenReplaced = Effect.never } = yield* authenticated(transport, lookup).connect("node", () => {})
  const fiber = yield* Effect.forkScoped(tokenReplaced, { startImmediately: true })
  return () => fiber.pollUnsafe() !== undefined
})

describe("A connection with an identity token", () => {
  it.effect("a replaced token file is noticed within five seconds, long before the token expires", () =>
    Effect.gen(function*() {
      const files = yield* FileSystem.FileSystem
      const path = yield* files.makeTempFileScoped()
      // TestClock does not wait for file I/O, so the file is read before the clock advances.
      const store = (token: string) =>
        Effect.andThen(files.writeFileString(path, token), keyFromEnv({ HOLDFAST_KEY_FILE: path }, "default")!)
      let current = yield* store(tokenOf("old"))
      const hasNoticed = yield* connect(Effect.sync(() => current))
      yield* TestClock.adjust("11 seconds")
      assert.isFalse(hasNoticed())
      current = yield* store(tokenOf("new"))
      yield* TestClock.adjust("5 seconds")
      assert.isTrue(hasNoticed())
    }).pipe(Effect.scoped, Effect.provide(NodeFileSystem.layer)))

  it.effect("a `key` function, which may request a token, is called only after half of the token's lifetime", () =>
    Effect.gen(function*() {
      let calls = 0
      const hasNoticed = yield* connect(yield* credentialsOf(() => tokenOf(`key ${++calls}`), "default"))
      yield* TestClock.adjust("29 minutes")
      assert.strictEqual(calls, 1)
      yield* TestClock.adjust("1 minute")
      assert.isTrue(hasNoticed())
    }).pipe(Effect.scoped))

  it.effect("if every new token is rejected, the client retries with another one only once in ten seconds", () =>
    Effect.gen(function*() {
      let calls = 0
      const lookup = yield* credentialsOf(() => tokenOf(`key ${++calls}`), "default")
      const { hasOtherKey } = yield* authenticated(transport, lookup).connect("node", () => {})
      const retries = yield* Effect.forEach(
        [0, 9_999, 1, 9_999, 1],
        (millis) => Effect.andThen(TestClock.adjust(millis), hasOtherKey!)
      )
      assert.deepStrictEqual(retries, [true, false, true, false, true])
    }).pipe(Effect.scoped))
})
