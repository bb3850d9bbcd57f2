/**
 * Identity tokens on every port of a real node, and in the client library. Timers are real, but the test sets the wall
 * clocks, so a token expires exactly when the test says so.
 */
import { assert, it } from "@effect/vitest"
import { Clock, Context, Effect, Fiber, Layer, Queue, Stream } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { tokenBytesMax } from "../../../src/access/IdentityTokenFormat.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { CurrentCredentials, type KeySource } from "../../../src/client/transport/Credentials.ts"
import { makeApiClient } from "../../../src/client/transport/HttpOperations.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import { statuses } from "../../../src/ports/etcd/grpc/GrpcError.ts"
import * as Messages from "../../../src/ports/etcd/Messages.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import * as RawEtcd from "../../ports/etcd/support/RawEtcd.ts"
import * as RawRedis from "../../ports/redis/support/RawRedis.ts"
import { tempDir } from "../../support/TempDir.ts"
import { untilResult } from "../../support/Until.ts"
import * as MockIssuer from "./MockIssuer.ts"

const epochSeconds = 2_000_000_000

const withWallClock = (seconds: () => number) =>
  Effect.updateService(Clock.Clock, (clock): Clock.Clock =>
    Object.assign(Object.create(clock), {
      currentTimeMillisUnsafe: () => seconds() * 1_000,
      currentTimeMillis: Effect.sync(() => seconds() * 1_000)
    }))

/** A node with authentication. The subject `worker` is mapped to an account that may acquire `jobs/*`. */
const start = Effect.gen(function*() {
  const issuer = yield* MockIssuer.start
  const { certificate, pin, privateKey } = newKey([])
  const clusterKeyFile = join(yield* tempDir, "cluster.pem")
  writeFileSync(clusterKeyFile, format([{ certificate, pin, privateKey }]))
  const wall = { seconds: epochSeconds }
  const settings = { clusterKeyFile, oidcIssuers: issuer.url, oidcCaFile: issuer.caFile }
  const at = yield* withWallClock(() => wall.seconds)(RealNode.start(yield* tempDir, settings))
  const own = Effect.succeed([{ pin, key: null, own: { key: privateKey, cert: certificate } }])
  const operator = yield* Effect.provideService(makeApiClient(`https://${at.http}`), CurrentCredentials, own)
  const mapTo = (account: string | null) => {
    const identities = [{ issuer: issuer.url, subject: "worker" }]
    const accounts = ["jobs", "other"].map((name) => ({
      account: name,
      may: ["acquire:jobs/*"],
      identities: name === account ? identities : []
    }))
    return operator.access.applyAccounts({ payload: { accounts } })
  }
  yield* mapTo("jobs")
  const client = (transport: "RPC" | "streaming" | "HTTP", key: KeySource, ca = certificate) => {
    const options = { key, ca, ttl: "60 seconds" } as const
    const layer = transport === "RPC"
      ? LockClient.layerRpc({ ...options, nodes: [at.rpc] })
      : LockClient.layerHttp({ ...options, nodes: [`https://${at.http}`], streaming: transport === "streaming" })
    return Layer.build(layer).pipe(Effect.map(Context.get(LockClient)), withWallClock(() => epochSeconds))
  }
  return {
    at,
    wall,
    issuer,
    operator,
    mapTo,
    client,
    redis: RawRedis.open({ host: "127.0.0.1", port: Number(at.redis.split(":")[1]), isEncrypted: true }),
    /** A token that expires this many seconds after the start. */
    token: (seconds = 3_600, claims = {}) => issuer.sign({ exp: epochSeconds + seconds, ...claims }),
    whoAmI: (headers: Record<string, string>) =>
      Effect.promise(() =>
        fetch(`http://${at.http}/access/whoami`, { headers }).then((response) => response.json() as Promise<Reply>)
      ),
    waiters: Effect.map(
      operator.locks.list({ query: { prefix: "jobs/a", limit: 1, consistency: "linearizable" } }),
      ({ locks }) => locks[0]?.queueLength
    )
  }
})

type Reply = Readonly<Record<string, unknown>>
type Node = Effect.Success<typeof start>

const transports = ["RPC", "streaming", "HTTP"] as const

it.live.each(transports)(
  "Over %s, a token acquires a lock that its account allows and is denied another",
  (transport) =>
    Effect.gen(function*() {
      const { client, token } = yield* start
      const locks = yield* client(transport, yield* token())
      yield* locks.acquire("jobs/a")
      assert.strictEqual((yield* locks.get("jobs/a")).holders[0]?.account, "jobs")
      assert.strictEqual((yield* Effect.flip(locks.acquire("payroll")))._tag, "Forbidden")
      const rejected = yield* client(transport, yield* token(3_600, { aud: "vault" }))
      assert.include((yield* Effect.flip(rejected.acquire("jobs/b"))).message, "is for another audience")
    })
)

it.live.each(transports)(
  "Over %s, a client does not send its token to a node of another cluster",
  (transport) =>
    Effect.gen(function*() {
      const { client, token } = yield* start
      const locks = yield* client(transport, yield* token(), newKey(["127.0.0.1"]).certificate)
      assert.include(
        (yield* Effect.flip(Stream.runDrain(locks.watch("jobs/")))).message,
        "its certificate is not trusted"
      )
    })
)

it.live("A token of almost the maximum size is accepted on every port", () =>
  Effect.gen(function*() {
    const { at, client, redis, token } = yield* start
    const large = yield* token(3_600, { groups: "x".repeat(12_030) })
    assert.closeTo(large.length, tokenBytesMax - 50, 50)
    for (const transport of transports) yield* (yield* client(transport, large)).acquire(`jobs/${transport}`)
    assert.strictEqual(yield* (yield* redis).ask("AUTH", "any", large), "OK")
    const { call } = yield* RawEtcd.open(at.etcd)
    const { AuthenticateRequest, AuthenticateResponse, RangeRequest, RangeResponse } = Messages
    const logIn = call(
      "/etcdserverpb.Auth/Authenticate",
      AuthenticateRequest,
      { password: large },
      AuthenticateResponse
    )
    const read = call("/etcdserverpb.KV/Range", RangeRequest, { key: Buffer.from("jobs/b") }, RangeResponse, {
      token: large
    })
    assert.deepStrictEqual([(yield* logIn).status, (yield* read).status], [0, 0])
  }))

it.live("A token that matches a prefix has its own subject, and cannot remove its own admin access", () =>
  Effect.gen(function*() {
    const { at, issuer, operator, token, whoAmI } = yield* start
    const team = { account: "team", may: ["admin"], identities: [{ issuer: issuer.url, subjectPrefix: "team:" }] }
    yield* operator.access.applyAccounts({ payload: { accounts: [team] } })
    const headers = { "holdfast-key": yield* token(60, { sub: "team:ann" }), "content-type": "application/json" }
    assert.deepInclude(yield* whoAmI(headers), { account: "team", subject: "team:ann" })
    const apply = (identity: object) => {
      const accounts = [{ account: "guest", may: ["see"], identities: [{ issuer: issuer.url, ...identity }] }]
      const request = { method: "PUT", headers, body: JSON.stringify({ accounts }) }
      return Effect.promise(() => fetch(`http://${at.http}/access/accounts`, request).then((got) => got.text()))
    }
    assert.include(yield* apply({ subject: "team:ann" }), "would remove your own admin access")
    assert.include(yield* apply({ subject: "team:bob" }), `"changes":[{"account":"guest"`)
    const invalid = [{}, { subjectPrefix: "team" }, { subject: "team:*" }, { subject: "a", subjectPrefix: "a:" }]
    for (const identity of invalid) assert.include(yield* apply(identity), "invalid-request")
  }))

it.live("The metrics report the age of the issuer's keys and its maximum", () =>
  Effect.gen(function*() {
    const { at, issuer, operator, token } = yield* start
    yield* operator.access.setRights({ params: { account: "jobs" }, payload: { may: ["see"] } })
    const headers = { authorization: `Bearer ${yield* token()}` }
    const metrics = yield* Effect.promise(() =>
      fetch(`http://${at.http}/metrics`, { headers }).then((got) => got.text())
    )
    assert.match(metrics, /^holdfast_issuer_keys_age_seconds\{issuer=".+"\} [\d.]+$/m)
    assert.include(metrics, `holdfast_issuer_keys_max_age_seconds{issuer="${issuer.url}"} 3600\n`)
  }))

it.live("A client whose key function returns a new but invalid token on every call reports the rejection", () =>
  Effect.gen(function*() {
    const { client, token } = yield* start
    const locks = yield* client("RPC", () => Effect.runPromise(token(3_600, { aud: "vault" })))
    assert.strictEqual((yield* Effect.flip(locks.acquire("jobs/a")))._tag, "Unauthenticated")
  }))

it.live("Over Redis and etcd, a token is accepted as the password and has only its account's permissions", () =>
  Effect.gen(function*() {
    const { at, redis, token } = yield* start
    const [valid, expired] = [yield* token(), yield* token(0)]
    const { ask } = yield* redis
    assert.match(String(yield* ask("AUTH", expired)), /^-WRONGPASS .*expired at/)
    assert.strictEqual(yield* ask("AUTH", "any", valid), "OK")
    assert.strictEqual(yield* ask("SET", "jobs/a", "v", "NX", "PX", 60_000), "OK")
    assert.match(String(yield* ask("SET", "payroll", "v", "NX", "PX", 60_000)), /^-NOPERM/)
    yield* ask("RESET")
    assert.match(String(yield* ask("GET", "jobs/a")), /^-NOAUTH/)

    const { call } = yield* RawEtcd.open(at.etcd)
    const { AuthenticateRequest, AuthenticateResponse, RangeRequest, RangeResponse } = Messages
    const logIn = (password: string) =>
      call("/etcdserverpb.Auth/Authenticate", AuthenticateRequest, { password }, AuthenticateResponse)
    const read = (key: string, token: string) =>
      call("/etcdserverpb.KV/Range", RangeRequest, { key: Buffer.from(key) }, RangeResponse, { token })
    const calls = [logIn(valid), logIn(expired), read("jobs/b", valid), read("payroll", valid), read("jobs/b", expired)]
    const results = yield* Effect.forEach(
      calls,
      (one) => Effect.map<{ status: number }, never, never, number>(one, ({ status }) => status)
    )
    assert.deepStrictEqual(results, [
      0,
      statuses.unauthenticated,
      0,
      statuses.permissionDenied,
      statuses.unauthenticated
    ])
  }))

it.live("Over HTTP, the response names the token's identity, or the reason why the token is rejected", () =>
  Effect.gen(function*() {
    const { issuer, operator, token, whoAmI } = yield* start
    const bearer = (text: string) => ({ authorization: `Bearer ${text}` })
    const valid = yield* token()
    assert.deepStrictEqual(yield* whoAmI(bearer(valid)), {
      account: "jobs",
      may: ["acquire:jobs/*"],
      id: null,
      endsAt: "2033-05-18T04:33:20.000Z",
      issuer: issuer.url,
      subject: "worker"
    })
    const detailOf = (headers: Record<string, string>) => Effect.map(whoAmI(headers), ({ detail }) => String(detail))
    assert.include(yield* detailOf({ ...bearer(valid), "x-forwarded-proto": "http" }), "unencrypted connection")
    assert.include(yield* detailOf(bearer(yield* token(60, { sub: "guest" }))), "is not mapped to an account")

    const ofProxy = bearer(yield* token(60, { iss: "https://proxy.invalid" }))
    assert.include(yield* detailOf(ofProxy), "is not in the node's oidcIssuers")
    assert.strictEqual((yield* whoAmI({ ...ofProxy, "holdfast-key": valid }))["account"], "jobs")
    yield* operator.access.setRights({ params: { account: "anonymous" }, payload: { may: ["see"] } })
    assert.deepStrictEqual((yield* whoAmI(ofProxy))["may"], ["see"])
  }))

it.live.each<readonly [string, (node: Node) => Effect.Effect<unknown>]>([
  ["a token expires", ({ wall }) => Effect.sync(() => wall.seconds += 3_600)],
  ["a mapping is removed", ({ mapTo }) => Effect.orDie(mapTo(null))]
])(
  "When %s, its waits, watches and Redis connections end, and its locks stay held",
  ([, invalidate]) =>
    Effect.gen(function*() {
      const node = yield* start
      const token = yield* node.token()
      const redis = yield* node.redis
      assert.deepStrictEqual(yield* redis.askAll([["AUTH", token], ["SET", "jobs/a", "v", "NX", "PX", 600_000]]), [
        "OK",
        "OK"
      ])
      const clients = yield* Effect.forEach(transports, (transport) => node.client(transport, token))
      const pending = yield* Effect.forEach(
        clients.flatMap((locks): ReadonlyArray<Effect.Effect<unknown, { readonly _tag: string }>> => [
          Effect.scoped(locks.acquire("jobs/a")),
          Stream.runDrain(locks.watch("jobs/"))
        ]),
        (operation) => Effect.forkChild(Effect.flip(Effect.asVoid(operation)))
      )
      yield* untilResult(node.waiters, (count) => count === transports.length)
      yield* invalidate(node)
      for (const fiber of pending) {
        assert.strictEqual((yield* Fiber.join(fiber))._tag, "Unauthenticated")
      }
      assert.isNull(yield* redis.next)
      yield* untilResult(node.waiters, (count) => count === 0)

      yield* node.mapTo("jobs")
      const again = yield* node.redis
      assert.deepStrictEqual(yield* again.askAll([["AUTH", yield* node.token(7_200)], ["DEL", "jobs/a"]]), ["OK", 1])
    })
)

it.live("When the issuer withdraws a signing key, the connections that use its tokens end", () =>
  Effect.gen(function*() {
    const { issuer, redis, token, whoAmI } = yield* start
    const { ask, next } = yield* redis
    assert.strictEqual(yield* ask("AUTH", yield* token()), "OK")
    issuer.keys = [MockIssuer.newKeyPair()]
    yield* untilResult(whoAmI({ "holdfast-key": yield* token() }), ({ account }) => account === "jobs")
    assert.isNull(yield* next)
  }))

it.live("When a mapping moves to another account, an open connection ends instead of acting as that account", () =>
  Effect.gen(function*() {
    const { mapTo, redis, token, whoAmI } = yield* start
    const { ask, next } = yield* redis
    yield* ask("AUTH", yield* token())
    yield* mapTo("other")
    assert.isNull(yield* next)
    assert.strictEqual((yield* whoAmI({ "holdfast-key": yield* token() }))["account"], "other")
  }))

it.live("A Redis connection that sends AUTH with a new token outlasts its first token", () =>
  Effect.gen(function*() {
    const { redis, token, wall } = yield* start
    const [renewed, stale] = [yield* redis, yield* redis]
    for (const { ask } of [renewed, stale]) yield* ask("AUTH", yield* token(60))
    yield* renewed.ask("AUTH", yield* token(120))
    wall.seconds += 60
    assert.isNull(yield* stale.next)
    assert.strictEqual(yield* renewed.ask("PING"), "PONG")
  }))

it.live("An RPC client that connects before its subject is mapped succeeds once the mapping exists", () =>
  Effect.gen(function*() {
    const { client, mapTo, token } = yield* start
    yield* mapTo(null)
    const locks = yield* client("RPC", yield* token())
    assert.strictEqual((yield* Effect.flip(locks.get("jobs/a")))._tag, "Unauthenticated")
    yield* mapTo("jobs")
    yield* untilResult(Effect.isSuccess(locks.get("jobs/a")), (isAllowed) => isAllowed)
  }))

it.live.each(transports)(
  "Over %s, token rotation keeps held locks, queue positions and watches",
  (transport) =>
    Effect.gen(function*() {
      const { client, redis, token, waiters, wall } = yield* start
      const [first, second] = [yield* token(2), yield* token(3)]
      const source = { token: first, readsOfSecond: 0 }
      const rotating = yield* client(transport, () => {
        if (source.token === second) source.readsOfSecond += 1
        return source.token
      })
      const [steady, control] = [yield* client("RPC", yield* token()), yield* redis]
      yield* control.ask("AUTH", first)
      const blocker = yield* steady.acquire("jobs/a")
      const held = yield* rotating.acquire("jobs/held")
      const events = yield* Stream.toQueue(rotating.watch("jobs/a"), { capacity: 100 })
      const isWatching = steady.withLock("jobs/a-probe")(Queue.size(events))
      yield* untilResult(isWatching, (count) => count > 0)
      const waiting = yield* Effect.forkChild(rotating.acquire("jobs/a"))
      yield* untilResult(waiters, (count) => count === 1)
      yield* Effect.forkChild(steady.acquire("jobs/a"))
      yield* untilResult(waiters, (count) => count === 2)

      source.token = second
      // The first read finds the token, the second connects, and the third is the new connection's first check.
      yield* untilResult(Effect.sync(() => source.readsOfSecond), (reads) => reads >= 3)
      yield* rotating.get("jobs/a")
      wall.seconds += 2
      assert.isNull(yield* control.next)

      yield* blocker.release
      const granted = yield* (yield* Fiber.join(waiting)).token
      assert.strictEqual(yield* waiters, 1)
      assert.isTrue(yield* rotating.check("jobs/held", yield* held.token))
      yield* untilResult(Queue.take(events), (event) => event.event === "granted" && event.data.token === granted)
    })
)
