/** Key downloads through a proxy on loopback. */
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Latch } from "effect"
import { createServer } from "node:http"
import { connect } from "node:net"
import { dirname } from "node:path"
import { pipeline } from "node:stream"
import { proxyFor } from "../../../src/server/identity/HttpsProxy.ts"
import { fetchKeys } from "../../../src/server/identity/IssuerClient.ts"
import { listen } from "../../support/Listener.ts"
import { untilTrue } from "../../support/Until.ts"
import * as MockIssuer from "./MockIssuer.ts"

const withEnv = (env: Record<string, string>) =>
  Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env }))

/** An issuer, and a proxy that requires a password and connects every tunnel to that issuer. */
const start = Effect.gen(function*() {
  const issuer = yield* MockIssuer.start
  const tunnels: Array<string | undefined> = []
  const server = createServer().on("connect", ({ headers, url }, socket) => {
    socket.on("error", () => {})
    if (headers["proxy-authorization"] !== `Basic ${btoa("node:p@ss")}`) return socket.end("HTTP/1.1 407 No\r\n\r\n")
    tunnels.push(url)
    socket.write("HTTP/1.1 200 OK\r\n\r\n")
    return pipeline(socket, connect(Number(new URL(issuer.url).port), "127.0.0.1"), socket, () => {})
  })
  const { port } = yield* listen(server)
  const proxy = `127.0.0.1:${port}`
  const download = (password: string, name = issuer.url) =>
    fetchKeys({ _tag: "Oidc", name, keysUrl: null, caFile: issuer.caFile, trustsDefaultCas: false }).pipe(
      withEnv({ HTTPS_PROXY: `http://node:${password}@${proxy}` })
    )
  return { issuer, tunnels, proxy, download }
})

it.effect("An issuer's keys are downloaded through the proxy, and those of Kubernetes directly", () =>
  Effect.gen(function*() {
    const { download, issuer: { caFile, url }, proxy, tunnels } = yield* start
    assert.lengthOf((yield* download("p%40ss")).keys, 1)
    assert.deepStrictEqual(tunnels, [new URL(url).host, new URL(url).host])
    const kubernetes = { _tag: "Kubernetes", name: "kubernetes", apiUrl: url, credentialsDir: dirname(caFile) } as const
    assert.lengthOf((yield* withEnv({ HTTPS_PROXY: proxy })(fetchKeys(kubernetes))).keys, 1)
  }))

it.effect("A tunnel to a server with a certificate for another host fails the download", () =>
  Effect.gen(function*() {
    const { download, issuer } = yield* start
    const reason = yield* Effect.flip(download("p%40ss", issuer.url.replace("127.0.0.1", "127.0.0.2")))
    assert.include(reason, "does not match certificate")
    assert.isEmpty(issuer.requests)
  }))

it.effect("A rejection by the proxy names the proxy without its password, and causes no direct connection", () =>
  Effect.gen(function*() {
    const { download, issuer, proxy } = yield* start
    const reason = yield* Effect.flip(download("wrong"))
    assert.include(reason, `the proxy ${proxy} (HTTPS_PROXY): HTTP status 407`)
    assert.notInclude(reason, "wrong")
    assert.isEmpty(issuer.requests)
  }))

it.effect("An interrupted download closes its connection to a proxy that does not respond", () =>
  Effect.gen(function*() {
    const connected = Latch.makeUnsafe()
    const { acceptedConnections, openConnections, port } = yield* listen(
      createServer().on("connect", (_, socket) => {
        socket.on("error", () => {}).on("end", () => socket.destroy()).resume()
        connected.openUnsafe()
      })
    )
    const issuer = {
      _tag: "Oidc",
      name: "https://127.0.0.1",
      keysUrl: null,
      caFile: null,
      trustsDefaultCas: true
    } as const
    yield* Effect.raceFirst(withEnv({ HTTPS_PROXY: `127.0.0.1:${port}` })(fetchKeys(issuer)), connected.await)
    yield* untilTrue(() => openConnections() === 0)
    assert.strictEqual(acceptedConnections(), 1)
  }))

it.effect.each<readonly [string, string, boolean]>([
  ["*", "id.example.com", true],
  ["other, Example.com", "id.example.com", true],
  [".example.com", "example.com", true],
  ["*.example.com:443", "id.example.com", true],
  ["192.0.2.0/24", "192.0.2.7", true],
  ["2001:db8::1", "[2001:db8::1]", true],
  ["ample.com,,", "id.example.com", false],
  ["example.com:8443", "example.com", false],
  ["192.0.2.0/24,x/y", "198.51.100.7", false]
])("NO_PROXY exempts only the hosts that it lists: %j", ([exemptions, host, isExempt]) =>
  Effect.gen(function*() {
    const env = { https_proxy: "proxy.example.com:3128", NO_PROXY: exemptions }
    const proxy = yield* withEnv(env)(proxyFor(new URL(`https://${host}`)))
    assert.strictEqual(proxy?.origin, isExempt ? undefined : "http://proxy.example.com:3128")
  }))

it.effect("A proxy with an unsupported scheme is an error", () =>
  Effect.gen(function*() {
    const lookup = withEnv({ HTTPS_PROXY: "socks5://proxy.example.com" })(proxyFor(new URL("https://example.com")))
    assert.include((yield* Effect.flip(lookup)).message, "must be an http:// or https:// URL")
  }))
