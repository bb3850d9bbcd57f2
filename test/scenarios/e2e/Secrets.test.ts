/**
 * Keys and session IDs must never be recorded. A real cluster with authentication enabled emits all the logs, traces
 * and metrics that it can, while programs use locks and an operator issues keys. All output is then searched for
 * secrets.
 */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Redacted } from "effect"
import { createPrivateKey } from "node:crypto"
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "../../../src/access/AccessKeyFormat.ts"
import type { SessionId } from "../../../src/api/FieldSchemas.ts"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../../src/net/ClusterKeyFile.ts"
import { createClient } from "../../../src/promise.ts"
import { hashOf } from "../../../src/server/locks/SessionIds.ts"
import { run, runToEnd, untilPrints } from "../../support/Holdfast.ts"
import { request } from "../../support/Http.ts"
import { makeNodes, settled, tempDir } from "../../support/TestCluster.ts"
import { make } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import { makeCollector } from "../tracing/Collector.ts"

/** The same bytes in each plausible encoding. */
const spellingsOf = (bytes: Buffer): ReadonlyArray<string> =>
  (["latin1", "hex", "base64url"] as const).map((encoding) => bytes.toString(encoding))

const secretsIn = (privateKey: string): ReadonlyArray<string> => [
  ...privateKey.split("\n").filter((line) => line !== "" && !line.startsWith("-")),
  ...spellingsOf(Buffer.from(createPrivateKey(privateKey).export({ format: "jwk" }).d ?? "", "base64url"))
]

const secretsOf = (accessKey: string): ReadonlyArray<string> => {
  const { secret } = Effect.runSync(Effect.fromResult(parse(accessKey)))
  return [accessKey.trim(), ...spellingsOf(Buffer.from(secret, "hex"))]
}

const windowsOf = (text: string, length: number): ReadonlySet<string> =>
  new Set(
    [...text.matchAll(/[\w-]+/g)].flatMap(([word]) =>
      Array.from({ length: Math.max(0, word.length - length + 1) }, (_, at) => word.slice(at, at + length))
    )
  )

/** Also finds IDs that the test does not know: those of this account's sessions in a backup. */
const sessionsIn = (text: string, backup: string, account: string): ReadonlyArray<string> => {
  const known = windowsOf(backup, 43)
  return [...windowsOf(text, 22)].filter((id) => known.has(hashOf(Redacted.make(id) as SessionId, account)))
}

const filesBelow = (folder: string) =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => readFileSync(join(parentPath, name), "latin1"))

type Env = Readonly<Record<string, string>>

/** Two nodes with maximum logging and tracing, and their operator's commands. */
const makeFixture = Effect.gen(function*() {
  const folder = yield* tempDir
  const clusterKey = newKey([])
  const keyFile = join(folder, "cluster.pem")
  writeFileSync(keyFile, format([clusterKey]))
  const { endpoint, spans } = yield* makeCollector
  const traces = [`OTEL_EXPORTER_OTLP_ENDPOINT=${endpoint}`, "OTEL_EXPORTER_OTLP_PROTOCOL=http/json"]
  const places = yield* makeNodes(2, [`--cluster-key-file=${keyFile}`, "--log-level=trace"])
  const nodes = yield* Effect.forEach(places, (place) => make({ ...place, within: ["env", ...traces] }))
  yield* Effect.forEach(nodes, ({ start }) => start, { concurrency: "unbounded", discard: true })
  yield* settled(nodes)
  const addresses = nodes.map(({ rpcPort }) => `127.0.0.1:${rpcPort}`)
  const env = { HOLDFAST_NODES: addresses.join(",") }
  const call = Effect.fnUntraced(function*(more: Env, ...args: ReadonlyArray<string>) {
    const { code, stderr, stdout } = yield* runToEnd(args, { env: { ...env, ...more } })
    assert.strictEqual(code, 0, `${args.join(" ")}: ${stderr}`)
    return stdout.trim()
  })
  const operate = (...args: ReadonlyArray<string>) => call({ HOLDFAST_CLUSTER_KEY_FILE: keyFile }, ...args)
  return { folder, clusterKey, spans, nodes, addresses, env, call, operate }
})

type Fixture = Effect.Success<typeof makeFixture>

/** A script acquires and releases a lock. Its session ID is known. */
const useByScript = Effect.fnUntraced(function*({ call, clusterKey, nodes }: Fixture, worker: Env) {
  const { session, token } = JSON.parse(yield* call(worker, "acquire", "by-script", "--ttl=1m", "--json"))
  const inSession = { ...worker, HOLDFAST_SESSION: session, HOLDFAST_TOKEN: `${token}` }
  yield* call(inSession, "renew")
  for (const { httpPort } of nodes) {
    yield* request("POST", `http://127.0.0.1:${httpPort}/v1/sessions/renew`, { session }, clusterKey)
  }
  return { session: String(session), release: call(inSession, "release", "by-script") }
})

/** A browser logs in to each node, and reads locks with the cookie that it receives. */
const useByBrowser = Effect.fnUntraced(function*({ nodes }: Fixture, key: string) {
  const cookies = nodes.map(async ({ httpPort }) => {
    const url = `http://127.0.0.1:${httpPort}`
    const login = await fetch(`${url}/access/login`, { method: "POST", headers: { authorization: `Bearer ${key}` } })
    const cookie = login.headers.get("set-cookie")?.split(";")[0] ?? ""
    assert.strictEqual((await fetch(`${url}/v1/locks`, { headers: { cookie } })).status, 200)
    return cookie.split("=")[1] ?? ""
  })
  return yield* Effect.promise(() => Promise.all(cookies))
})

/** A program with the library and `holdfast run` hold locks while a backup is made. */
const backUp = Effect.fnUntraced(function*({ addresses, env, folder, operate }: Fixture, worker: Env, key: string) {
  const client = yield* Effect.acquireRelease(
    Effect.promise(() => createClient({ nodes: addresses, key })),
    (client) => Effect.promise(() => client.close())
  )
  const lock = yield* Effect.promise(() => client.acquire("by-library"))
  const command = ["--", "sh", "-c", "ps -eww -o args; echo seen; cat"]
  const running = yield* run(["run", "by-run", ...command], { env: { ...env, ...worker } })
  yield* untilPrints(running, /^seen$/m)
  const file = join(folder, "backup")
  yield* operate("snapshot", "save", file)
  yield* running.closeStdin
  assert.strictEqual((yield* running.ended).code, 0)
  yield* Effect.promise(() => lock.release())
  return { backup: readFileSync(file, "latin1"), ps: running.stdout(), run: running.stderr() }
})

/** Stops the nodes and returns their metrics, logs and stored data. */
const leftBy = Effect.fnUntraced(function*({ nodes, spans }: Fixture) {
  const left: Record<string, string> = {}
  for (const { httpPort, nodeId } of nodes) {
    const metrics = yield* Effect.promise(() => fetch(`http://127.0.0.1:${httpPort}/metrics`))
    left[`metrics of ${nodeId}`] = yield* Effect.promise(() => metrics.text())
  }
  for (const node of nodes) {
    yield* node.kill("SIGTERM")
    left[`disk of ${node.nodeId}`] = filesBelow(node.dataDir).join("\n")
  }
  return { ...left, logs: nodes.map(({ said }) => said()).join(""), traces: JSON.stringify(spans) }
})

describe("The output and stored data of a cluster", () => {
  it.live("no log, trace, metric or stored file contains a key or a session ID", () =>
    Effect.gen(function*() {
      const fixture = yield* makeFixture
      const { call, clusterKey, env, operate } = fixture
      const key = yield* operate("key", "new", "worker", "--allow=acquire:*")
      const revoked = yield* operate("key", "new", "leaver", "--allow=acquire:*")
      yield* operate("key", "set-permissions", "anonymous", "see")
      const worker = { HOLDFAST_KEY: key }
      const watcher = yield* run(["watch"], { env: { ...env, ...worker } })
      yield* until("the watch has started", Effect.sync(() => watcher.stderr().includes("watching") ? true : null))
      const { release, session } = yield* useByScript(fixture, worker)
      const logins = yield* useByBrowser(fixture, key)
      const seen = yield* backUp(fixture, worker, key)
      yield* release
      yield* operate("key", "revoke", "leaver")
      const rejected = yield* Effect.flip(Effect.sandbox(call({ HOLDFAST_KEY: revoked }, "locks")))
      assert.include(Cause.pretty(rejected), "was revoked")
      yield* untilPrints(watcher, /by-script.*released|released.*by-script/)
      const left: Env = { ...yield* leftBy(fixture), ...seen, events: watcher.stdout() }

      const secrets = {
        "the cluster key": secretsIn(clusterKey.privateKey),
        "an access key": [key, revoked].flatMap(secretsOf),
        "a session": [session],
        "a login": logins
      }
      const search = (text: string) => [
        ...Object.entries(secrets).flatMap(([what, all]) => all.some((secret) => text.includes(secret)) ? [what] : []),
        ...sessionsIn(text, seen.backup, "worker")
      ]
      // Check that the search can find a secret, and that there is output to search.
      assert.deepStrictEqual(search(`${key} ${session} ${logins[0]}`), [
        "an access key",
        "a session",
        "a login",
        session
      ])
      const places = ["logs", "metrics of node1", "disk of node1", "traces", "ps", "events"]
      const words = ["Denied a request", "holdfast_", "by-library", "by-library", "by-run", "by-library"]
      places.forEach((place, at) => assert.include(left[place], words[at]!))
      for (const [place, text] of Object.entries(left)) assert.deepStrictEqual([place, search(text)], [place, []])
    }))
})
