/**
 * Two real nodes with a cluster key. They encrypt peer traffic, and use TLS on their other ports with every client that
 * initiates it, including third-party clients. The nodes' clocks are years apart.
 */
import { assert, layer } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect } from "node:tls"
import { afterAll } from "vitest"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { curlPin, format } from "../../../src/net/ClusterKeyFile.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { request as ask } from "../../support/Http.ts"
import { offByDays } from "../../support/OtherClock.ts"
import { startClient, withCurl } from "../../support/OtherLanguages.ts"
import { canRunPart, has } from "../../support/Prerequisite.ts"
import { runProgram } from "../../support/Process.ts"
import { TestCluster } from "../../support/TestCluster.ts"
import { make } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

const folder = mkdtempSync(join(tmpdir(), "holdfast-e2e-key-"))
const [keyFile, certificateFile] = [join(folder, "cluster.pem"), join(folder, "certificate.pem")]
const key = newKey([])
writeFileSync(keyFile, format([key]), { mode: 0o600 })
writeFileSync(certificateFile, key.certificate)
afterAll(() => rmSync(folder, { recursive: true }))

const request = "GET /healthz HTTP/1.1\r\nhost: holdfast\r\nconnection: close\r\n\r\n"

interface ThirdPartyClient {
  readonly program: string
  readonly argsFor: (port: number) => ReadonlyArray<string>
  readonly input?: string
}

const trusted = ["--cacert", certificateFile, "--pinnedpubkey", curlPin(key.pin)]

/** Each program requests `/healthz` and trusts the certificate that `cluster-key show` prints. */
const thirdPartyClients: ReadonlyArray<ThirdPartyClient> = [
  {
    program: "curl",
    argsFor: (port) => {
      const target = ["--connect-to", `holdfast:${port}:127.0.0.1:${port}`]
      return ["--silent", ...trusted, ...target, `https://holdfast:${port}/healthz`]
    }
  },
  {
    program: "openssl",
    argsFor: (port) => {
      const target = ["-connect", `127.0.0.1:${port}`]
      return ["s_client", "-quiet", "-verify_return_error", "-CAfile", certificateFile, ...target]
    },
    input: request
  }
]

/** One node is a year ahead of its clients, and the other as far behind. */
const withinYears = (position: number) => offByDays(position === 0 ? 366 : -366)

const nodes = TestCluster.layerWith(2, [`--cluster-key-file=${keyFile}`], withinYears)

/** Whether a client that trusts only the certificates in this file can connect to the node. */
const trusts = (port: number, ca: string): Effect.Effect<boolean> =>
  Effect.callback((resume) => {
    const tls = connect({ host: "127.0.0.1", port, ca, servername: "holdfast" })
    const finish = (isTrusted: boolean) => () => {
      tls.destroy()
      resume(Effect.succeed(isTrusted))
    }
    tls.once("secureConnect", finish(true)).once("error", finish(false))
  })

layer(nodes, { excludeTestServices: true, timeout: 90_000 })(
  "Nodes with a cluster key",
  (it) => {
    it.effect("nodes with a cluster key encrypt peer traffic, and serve health probes without TLS", () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        const { leader } = yield* cluster.healed
        const years = new Set(cluster.nodes.map((node) => /\b20\d\d-/.exec(node.said())?.[0]))
        assert.strictEqual(years.size, withinYears(0).length > 0 ? 2 : 1)
        assert.match(leader.said(), /Linked to a peer.*encrypted\W+true/)
        assert.strictEqual((yield* leader.request("GET", "/healthz")).status, 200)
      }))

    it.effect("commands authenticate with the cluster key in HOLDFAST_CLUSTER_KEY_FILE", () =>
      Effect.gen(function*() {
        const { followers: [follower] } = yield* (yield* TestCluster).healed
        const env = { HOLDFAST_NODES: `127.0.0.1:${follower?.rpcPort}`, HOLDFAST_CLUSTER_KEY_FILE: keyFile }
        const command = ["--", "sh", "-c", "echo ${HOLDFAST_CLUSTER_KEY_FILE:-no key}"]
        const ran = yield* runToEnd(["run", "report", ...command], { env })
        assert.deepInclude(ran, { code: 0, stdout: `${keyFile}\n` })
        const without = yield* runToEnd(["run", "report", "--no-key", ...command], { env })
        assert.deepInclude(without, { code: 0, stdout: "no key\n" })
        const acquired = yield* runToEnd(["acquire", "other", "--ttl=15s", "--json"], { env })
        assert.deepInclude(acquired, { code: 0, stderr: "" })
      }))

    for (const { argsFor, input, program } of thirdPartyClients) {
      it.effect.runIf(has(program))(
        `${program} can connect over TLS by trusting the cluster's certificate`,
        () =>
          Effect.gen(function*() {
            const { leader } = yield* (yield* TestCluster).healed
            const { stdout } = yield* runProgram(program, argsFor(leader.httpPort), input)
            assert.include(stdout, "{\"alive\":true}")
          })
      )
    }

    it.effect("the example programs acquire locks over TLS with an access key", () =>
      Effect.gen(function*() {
        const { leader } = yield* (yield* TestCluster).healed
        const env = { HOLDFAST_NODES: `127.0.0.1:${leader.rpcPort}`, HOLDFAST_CLUSTER_KEY_FILE: keyFile }
        const { stdout } = yield* runToEnd(["key", "new", "worker", "--allow=acquire:jobs/*"], { env })
        const secure = { HOLDFAST_KEY: stdout.trim(), HOLDFAST_CERTIFICATE: certificateFile }
        const metrics = ask("GET", `http://127.0.0.1:${leader.httpPort}/metrics`, undefined, key)
        const renewals = Effect.map(
          metrics,
          ({ body: { text } }) => Number(/^holdfast_session_renewals_total\S* (\d+)$/m.exec(String(text))?.[1])
        )
        if (canRunPart("the sample client in Python", "python3")) {
          const before = yield* renewals
          // It works for six seconds, and renews its session after five.
          const client = yield* startClient(leader.httpPort, "jobs/python", 60, secure, 15)
          yield* client.untilPrints("is done")
          assert.isAbove(yield* renewals, before)
        }
        if (!canRunPart("the sample client for the shell", "curl")) return
        const { httpPort } = leader
        const withKey = { ...process.env, ...secure, HOLDFAST_HTTP: `https://127.0.0.1:${httpPort}` }
        const curl = (name: string) => runProgram("/bin/sh", [withCurl, name], "", { env: withKey })
        assert.match(
          (yield* curl("jobs/curl")).stdout,
          /^has the lock, with token \d+\n.*"ttlMs":60000.*"released":true/s
        )
        assert.include((yield* curl("deploy")).stderr, "worker may not acquire")
        const left = yield* runToEnd(["locks", "jobs/", "--json"], { env })
        assert.deepStrictEqual(JSON.parse(left.stdout), { locks: [], more: false })
      }))

    it.effect(
      "enabling authentication requires all nodes to be up, and then a node needs the key to start",
      () =>
        Effect.gen(function*() {
          const { followers: [follower], leader } = yield* (yield* TestCluster).healed
          assert.isDefined(follower)
          const operate = (...args: ReadonlyArray<string>) =>
            runToEnd(args, {
              env: { HOLDFAST_NODES: `127.0.0.1:${leader.rpcPort}`, HOLDFAST_CLUSTER_KEY_FILE: keyFile }
            })
          // The cluster was bootstrapped with the key, so authentication is enabled.
          assert.strictEqual((yield* leader.request("GET", "/cluster/status")).status, 401)
          assert.deepInclude(yield* operate("auth", "disable"), { code: 0, stderr: "" })
          assert.strictEqual((yield* leader.request("GET", "/cluster/status")).status, 200)
          yield* follower.kill("SIGTERM")
          const early = yield* operate("auth", "enable")
          assert.deepStrictEqual(
            [early.code, early.stderr.includes(`${follower.nodeId} is down`)],
            [1, true],
            early.stderr
          )
          yield* follower.start
          yield* (yield* TestCluster).healed

          const closed = yield* operate("auth", "enable")
          assert.deepInclude(closed, { code: 0, stderr: "" })
          assert.strictEqual((yield* leader.request("GET", "/cluster/status")).status, 401)
          assert.strictEqual((yield* leader.request("GET", "/healthz")).status, 200)

          // The node knows from its own disk that it requires the key.
          yield* follower.kill("SIGKILL")
          const keyless = yield* make({ ...follower, flags: [] })
          assert.isTrue(Exit.isFailure(yield* Effect.exit(keyless.start)))
          assert.deepInclude(yield* keyless.process().ended, { code: 1 })
          assert.include(keyless.said(), "this cluster requires authentication, but the node has no cluster key")
          yield* follower.start
          const opened = yield* until(
            "authentication is disabled",
            Effect.map(operate("auth", "disable"), ({ code }) => code === 0 ? true : null)
          )
          assert.isTrue(opened)
          yield* (yield* TestCluster).healed
        }),
      120_000
    )

    it.effect("nodes keep serving during a key rotation, and present the old certificate until drop-old", () =>
      Effect.gen(function*() {
        const cluster = yield* TestCluster
        const { nodes } = cluster
        const change = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
          assert.deepInclude(yield* runToEnd(["cluster-key", ...args, keyFile]), { code: 0 })
          yield* Effect.forEach(nodes, (node) => node.process().kill("SIGHUP"))
        })
        const show = Effect.map(runToEnd(["cluster-key", "show", keyFile]), ({ stdout }) => stdout)
        const trusted = (ca: string) => Effect.forEach(nodes, ({ httpPort }) => trusts(httpPort, ca))
        const untilTrusted = (ca: string) =>
          until(
            "the nodes present the new key",
            Effect.map(trusted(ca), (all) => all.every((one) => one) ? true : null)
          )

        yield* change("rotate")
        const both = yield* show
        yield* cluster.healed
        assert.deepStrictEqual(yield* trusted(key.certificate), [true, true])
        assert.deepStrictEqual(yield* trusted(both), [true, true])

        yield* change("drop-old", "--yes")
        yield* untilTrusted(yield* show)
        assert.deepStrictEqual(yield* trusted(both), [true, true])
        assert.deepStrictEqual(yield* trusted(key.certificate), [false, false])
        // A restart closes the connections that use the old key.
        for (const node of nodes) {
          yield* node.kill("SIGTERM")
          yield* cluster.healed
        }
      }))
  }
)
