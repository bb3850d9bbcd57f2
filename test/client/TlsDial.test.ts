/** The errors of a TLS dial with an access key. */
import { afterEach, assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { createServer, TLSSocket } from "node:tls"
import { dialVerified } from "../../src/client/transport/TlsDial.ts"
import { listen } from "../support/Listener.ts"
import { a } from "../transport/keys/Pki.ts"

afterEach(() => void vi.restoreAllMocks())

it.live("a socket that hides its certificate is rejected, but not reported as a node of another cluster", () =>
  Effect.gen(function*() {
    const { port } = yield* listen(createServer({ cert: a.certificate, key: a.privateKey }))
    const node = { host: "localhost", port, addresses: ["127.0.0.1"] }
    const failure = Effect.flip(dialVerified(node, [{ pin: "otherpin", key: null, own: null }]))
    assert.include((yield* failure).message, "does not belong to this key's cluster")
    vi.spyOn(TLSSocket.prototype, "getPeerX509Certificate").mockReturnValue(undefined)
    assert.match((yield* failure).message, /certificate is not visible.*nock\.restore/)
  }))
