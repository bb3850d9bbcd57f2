/**
 * The race between the addresses of a host. The sockets are real, and the test decides when each connects or fails.
 */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { createConnection, type Socket } from "node:net"
import { race } from "../../src/net/Tcp.ts"
import { listenPaused } from "../support/Listener.ts"
import { untilTrue } from "../support/Until.ts"

interface Attempt {
  readonly address: string
  readonly socket: Socket
  readonly connect: () => void
}

/** The addresses only name the attempts, which all connect to one local server. */
const startRace = Effect.fnUntraced(function*(...addresses: ReadonlyArray<string>) {
  const { port } = yield* listenPaused()
  const attempts: Array<Attempt> = []
  const result = yield* Deferred.make<Socket, Error>()
  const cancel = race(addresses, {
    open: (address) => {
      if (address === "invalid") throw new Error("invalid options")
      const { promise: allowed, resolve: connect } = Promise.withResolvers<void>()
      const socket = createConnection({
        host: "node.test",
        port,
        autoSelectFamily: false,
        lookup: (_, __, respond) => void allowed.then(() => respond(null, "127.0.0.1", 4))
      })
      attempts.push({ address, socket, connect })
      return socket
    },
    onConnect: (socket) => Deferred.doneUnsafe(result, Effect.succeed(socket)),
    onFailure: (error) => Deferred.doneUnsafe(result, Effect.fail(error))
  })
  yield* Effect.addFinalizer(() => Effect.sync(cancel))
  const attempt = (at: number) => Effect.map(untilTrue(() => attempts.length > at), () => attempts[at]!)
  return { attempt, attempts, cancel, result: Deferred.await(result) }
})

const fail = ({ socket }: Attempt, code: string) => socket.destroy(Object.assign(new Error(code), { code }))

describe("A race between addresses", () => {
  it.live("a slow address still connects after the next one has failed", () =>
    Effect.gen(function*() {
      const { attempt, result } = yield* startRace("127.0.0.1", "::1")
      fail(yield* attempt(1), "ENETUNREACH")
      const slow = yield* attempt(0)
      slow.connect()
      assert.strictEqual(yield* result, slow.socket)
      assert.strictEqual(slow.socket.timeout, 0)
    }))

  it.live("the other IP version is tried second, and the winner closes the other attempts", () =>
    Effect.gen(function*() {
      const { attempt, attempts, result } = yield* startRace("127.0.0.1", "127.0.0.2", "::1")
      assert.lengthOf(attempts, 1)
      const second = yield* attempt(1)
      second.connect()
      yield* result
      assert.deepStrictEqual(attempts.filter(({ socket }) => !socket.destroyed).map(({ address }) => address), ["::1"])
    }))

  it.live("a failure starts the next attempt at once, and a refusal is reported if all attempts fail", () =>
    Effect.gen(function*() {
      const { attempts, result } = yield* startRace("invalid", "127.0.0.1")
      fail(attempts[0]!, "ECONNREFUSED")
      assert.strictEqual((yield* Effect.flip(result)).message, "ECONNREFUSED")
    }))

  it.live("canceling the race closes all attempts", () =>
    Effect.gen(function*() {
      const { attempt, attempts, cancel } = yield* startRace("127.0.0.1", "::1")
      yield* attempt(1)
      cancel()
      assert.deepStrictEqual(attempts.map(({ socket }) => socket.destroyed), [true, true])
    }))
})
