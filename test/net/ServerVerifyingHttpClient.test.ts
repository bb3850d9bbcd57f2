/** How the client that verifies servers uses its connections. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Latch, Scope } from "effect"
import { createServer } from "node:http"
import { make } from "../../src/net/ServerVerifyingHttpClient.ts"
import { listen } from "../support/Listener.ts"

describe("The server-verifying HTTP client", () => {
  it.live("closing the scope interrupts a handshake whose request was aborted", () =>
    Effect.gen(function*() {
      const [started, stopped] = [yield* Latch.make(), yield* Latch.make()]
      const scope = yield* Scope.fork(yield* Effect.scope)
      const dial = () => Effect.ensuring(Effect.andThen(started.open, Effect.never), stopped.open)
      const client = yield* make({ scope, dial, ip: "127.0.0.1" })
      yield* Effect.raceFirst(client.get("https://node.test"), started.await)
      yield* Scope.close(scope, Exit.void)
      assert.isTrue(stopped.isOpen())
    }))

  it.live("reuses a connection after a 204 response that the caller does not read", () =>
    Effect.gen(function*() {
      const server = yield* listen(createServer((_, response) => response.writeHead(204).end()))
      const client = yield* make()
      const requests = 10
      yield* Effect.replicateEffect(client.get(`http://127.0.0.1:${server.port}`), requests)
      assert.isBelow(server.acceptedConnections(), requests)
    }))
})
