/**
 * Tests a PKI instead of the cluster key: a peer needs a certificate from the CA with an allowed name.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { X509Certificate } from "node:crypto"
import { connect, type Socket } from "node:net"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import type { ClusterKey } from "../../../src/net/ClusterKeyFile.ts"
import { authenticates } from "../../../src/net/TlsIdentity.ts"
import { authorityFiles } from "../../../src/transport/keys/PkiPeerAuthentication.ts"
import { startTls } from "../../../src/transport/TransportTcp.ts"
import { listenPaused } from "../../support/Listener.ts"
import { a, authority, b, e, ended, files, foreign, intermediate, type Pair, web } from "./Pki.ts"

const nodeWith = ({ certificate, privateKey }: Pair, by = authority): ClusterKey =>
  Result.getOrThrow(authorityFiles(files).parse(by, certificate, privateKey))[0]!

/** The two ends of one connection. */
const ends = Effect.gen(function*() {
  const { port, server } = yield* listenPaused()
  return yield* Effect.acquireRelease(
    Effect.callback<readonly [Socket, Socket]>((resume) => {
      const dialer = connect(port, "127.0.0.1")
      server.once("connection", (acceptor) => {
        const both = () => resume(Effect.succeed([dialer, acceptor]))
        if (dialer.connecting) dialer.once("connect", both)
        else both()
      })
    }),
    (both) => Effect.sync(() => both.forEach((one) => one.destroy()))
  )
})

const link = Effect.fnUntraced(function*(one: Pair, other: Pair, by = authority) {
  const [dialer, acceptor] = yield* ends
  const nothing = new Uint8Array(0)
  const [dialed, accepted] = yield* Effect.all([
    Effect.result(startTls(dialer, "dialer", nodeWith(one, by), nothing)),
    Effect.result(startTls(acceptor, "acceptor", nodeWith(other, by), nothing))
  ], { concurrency: 2 })
  return [dialed, accepted].map((end) => Result.isSuccess(end) ? "linked" : end.failure.message)
}, Effect.scoped)

const expired = "a certificate has expired or is not yet valid, according to this machine's clock"

describe("Nodes with certificates from one CA", () => {
  it("the expiry of a CA file is that of its first certificate to expire", () => {
    const { expiry, parse } = authorityFiles(files)
    const keys = Result.getOrThrow(parse(authority + ended.certificate, a.certificate, a.privateKey))
    assert.strictEqual(new Date(expiry!(keys).endsAtMillis).getUTCFullYear(), 2021)
  })

  it.live("nodes connect only if each has an unexpired certificate from the CA with an allowed name", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* link(a, b), ["linked", "linked"])
      const reasons: ReadonlyArray<readonly [Pair, string]> = [
        [web, "the certificate has no name from `peerNames` (DNS:www.test, URI:spiffe://test/ann)"],
        [foreign, "the certificate is not signed by a CA in `tlsCaFile` (UNABLE_TO_GET_ISSUER_CERT_LOCALLY)"],
        [
          ended,
          `${expired} (the peer's certificate ended at ${
            new X509Certificate(ended.certificate).validToDate.toISOString()
          })`
        ]
      ]
      for (const [other, reason] of reasons) {
        assert.strictEqual((yield* link(other, a))[1], reason)
        assert.strictEqual((yield* link(a, other))[0], reason)
      }
    }))

  it.live("nodes connect if they trust only the intermediate CA that signed their certificates", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* link(e, e, intermediate), ["linked", "linked"])
    }))

  it("allowed names match case-insensitively, and a wildcard certificate matches only the same wildcard", () => {
    const isNode = (listed: string, ...names: ReadonlyArray<string>) => {
      const key = { ...nodeWith(a), authority: { certificates: "", peerNames: [listed], operatorNames: [] } }
      return authenticates(key, new X509Certificate(newKey(names).certificate), true, "peer")
    }
    const cases: ReadonlyArray<readonly [string, string, boolean]> = [
      ["*.nodes.test", "*.nodes.test", true],
      ["a.nodes.test", "*.nodes.test", false],
      ["*.test", "*.nodes.test", false],
      ["a.nodes.test", "A.Nodes.TEST", true],
      ["*.Nodes.test", "A.nodes.test", true]
    ]
    assert.deepStrictEqual(cases.map(([listed, name]) => isNode(listed, name)), cases.map(([, , fits]) => fits))
  })

  it("the path of an allowed URI is case-sensitive, but its scheme and host are not", () => {
    const operator = (listed: string) => {
      const key = { ...nodeWith(a), authority: { certificates: "", peerNames: [], operatorNames: [listed] } }
      return authenticates(key, new X509Certificate(web.certificate), true, "operator")
    }
    assert.deepStrictEqual(["SPIFFE://Test/ann", "spiffe://test/Ann"].map(operator), [true, false])
  })

  it("an operator's certificate does not authenticate a peer, but a node's authenticates an operator", () => {
    const key = nodeWith(a)
    const rolesOf = (shown: Pair, isAuthorized: boolean) =>
      (["peer", "operator"] as const).map((who) =>
        authenticates(key, new X509Certificate(shown.certificate), isAuthorized, who)
      )
    assert.deepStrictEqual(
      [rolesOf(b, true), rolesOf(web, true), rolesOf(b, false)],
      [[true, true], [false, true], [false, false]]
    )
  })

  it("parsing rejects a truncated CA file, and a key that does not match the certificate", () => {
    const { parse } = authorityFiles(files)
    const cut = parse(authority.slice(0, -100), a.certificate, a.privateKey)
    assert.include(Result.isFailure(cut) && cut.failure.message, "must contain 1 to 8 complete PEM certificates")
    const unlike = parse(authority, a.certificate, b.privateKey)
    assert.include(Result.isFailure(unlike) && unlike.failure.message, "does not match the certificate")
  })
})
