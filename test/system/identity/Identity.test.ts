/** Workload identity with the service-account tokens of a real Kubernetes API server. */
import { assert, describe, layer } from "@effect/vitest"
import { Effect } from "effect"
import * as MockIssuer from "../../server/identity/MockIssuer.ts"
import { has } from "../../support/Prerequisite.ts"
import { finish, runIn } from "../../support/Process.ts"
import { newSigningKey } from "../../support/servers/KubernetesApi.ts"
import { contend, startProgram } from "./Contest.ts"
import { Setup, untilResponds } from "./Setup.ts"

const subject = "system:serviceaccount:billing:worker"
const accepted = new RegExp(`^200 .*"account":"billing".*"issuer":"kubernetes","subject":"${subject}"`)

const workerToken = (expirationSeconds = 3_600) =>
  Setup.use(({ issue }) => issue("billing", "worker", { audience: "holdfast", expirationSeconds }))

const mockToken = (branch: string) =>
  Setup.use(({ mock }) => mock.sign({ sub: `repo:acme/app:${branch}`, exp: Date.now() / 1_000 + 7_200 }))

/** Checks every node's response to a token. A node responds with 429 until it may download the keys again. */
const assertAtAll = Effect.fnUntraced(function*(token: string, pattern: RegExp, what?: string) {
  for (const node of (yield* Setup).cluster.nodes) {
    assert.match(yield* untilResponds(node, "/access/whoami", /^(?!429|503)/, token), pattern, what)
  }
})

const assertReady = (at: number) => Setup.use(({ cluster }) => untilResponds(cluster.nodes[at]!, "/readyz", /^200/))

describe.runIf(has("kube-apiserver", "etcd", "etcdctl", "redis-cli"))("Workload identity", () => {
  layer(Setup.layer, { excludeTestServices: true })((it) => {
    it.effect("every node maps a service-account token to its account", () =>
      Effect.flatMap(workerToken(), (token) => assertAtAll(token, accepted)))

    it.effect("a token for the API server's audience is rejected", () =>
      Effect.gen(function*() {
        yield* assertAtAll(yield* (yield* Setup).issue("billing", "worker"), /^401 .*is for another audience/)
      }))

    it.effect("a service account of another namespace is rejected", () =>
      Effect.gen(function*() {
        const token = yield* (yield* Setup).issue("billing-test", "worker", { audience: "holdfast" })
        yield* assertAtAll(token, /^401 .*is not mapped to an account/)
      }))

    it.effect("a program takes one lock and is denied another, and the audit log names the subject", () =>
      Effect.gen(function*() {
        const { cluster, rpc, write } = yield* Setup
        const program = yield* startProgram(write("pod", yield* workerToken()), rpc, "billing/a", "payroll")
        assert.include(yield* finish(program), { code: 0, stdout: "acquired Forbidden\n" })
        const denial = cluster.log.find(({ outcome }) => outcome === "Forbidden")
        assert.include(JSON.stringify(denial), `"subject":"${subject}"`)
      }))

    it.effect("redis-cli takes one lock and is denied another", () =>
      Effect.gen(function*() {
        const { certificateFile, cluster } = yield* Setup
        const run = runIn("/", { REDISCLI_AUTH: yield* workerToken() })
        const set = ["redis-cli", "--tls", "--cacert", certificateFile, "-p", `${cluster.nodes[0]!.redisPort}`, "SET"]
        assert.strictEqual(yield* run(...set, "billing/b", "v", "NX", "PX", "9000"), "OK\n")
        assert.include(yield* run(...set, "payroll", "v", "NX", "PX", "9000"), "NOPERM")
      }))

    it.effect("etcdctl takes one lock and is denied another", () =>
      Effect.gen(function*() {
        const [{ certificateFile, cluster }, token] = [yield* Setup, yield* workerToken()]
        const run = runIn("/", { ETCDCTL_API: "3", ETCDCTL_CACERT: certificateFile, ETCDCTL_USER: `any:${token}` })
        const etcdctl = ["etcdctl", `--endpoints=https://127.0.0.1:${cluster.nodes[0]!.etcdPort}`, "--dial-timeout=60s"]
        const lock = (name: string) => run(...etcdctl, "lock", name, "echo", "locked")
        assert.strictEqual(yield* lock("billing/c"), "locked\n")
        assert.include((yield* Effect.flip(lock("payroll"))).message, "PermissionDenied")
      }))

    // The remaining tests change the issuers for good, so they come last.
    it.effect("holders and waiters run through key rotations, a new issuer URL, an outage and an expiry", () =>
      Effect.gen(function*() {
        const { apiServer, cluster, mock, renewNodeToken, signingKey, write } = yield* Setup
        const [first, unusedOld] = [yield* workerToken(), yield* workerToken(7_200)]
        const pod = contend("billing/pod", write("pod", first))
        const job = contend("billing/ci", write("job", yield* mockToken("main")))
        const contests = yield* Effect.all([pod, job], { concurrency: 2 })
        const assertUndisturbed = (event: string, includesWaiters = true) =>
          Effect.forEach(contests, (contest) => contest.assertUndisturbed(event, includesWaiters), { concurrency: 2 })

        // A token of a new key makes every node download the keys again.
        mock.publish = (jwk) => Object.fromEntries(Object.entries({ ...jwk, x5c: ["cmVuZXdlZA=="] }).toReversed())
        mock.keys = [MockIssuer.newKeyPair(), ...mock.keys]
        yield* assertAtAll(yield* mockToken("fix"), /^200 .*billing/, "a prefix maps another branch to the account")
        const [newIssuer, rotatedKey] = ["https://issuer.example.com", newSigningKey()]
        yield* apiServer.restart([rotatedKey, signingKey], [newIssuer, apiServer.url])
        yield* renewNodeToken
        const [shortLived, longLived] = [yield* workerToken(), yield* workerToken(7_200)]
        yield* assertAtAll(shortLived, accepted, "a token of the new URL and key is accepted")
        yield* assertAtAll(unusedOld, accepted, "an unused token of the former URL and key is still accepted")
        yield* assertUndisturbed("reordered keys, a renewed certificate, a new issuer URL and a new signing key")

        // The clients reconnect during the restart, and then use this token.
        write("pod", shortLived)
        yield* apiServer.stop
        mock.override = (response) => response.writeHead(503).end()
        for (const at of [0, 1, 2]) yield* Effect.andThen(cluster.restart(at), assertReady(at))
        yield* assertAtAll(longLived, accepted, "after the restart, a token is accepted at its first use")
        yield* assertUndisturbed("a rolling restart during an outage of the issuers")

        yield* cluster.restart(2, { losesKeys: true })
        const unready = /^503 .*lacks the signing keys of an issuer, and a peer has them/
        yield* untilResponds(cluster.nodes[2]!, "/readyz", unready)

        mock.override = null
        yield* apiServer.restart([newSigningKey(), rotatedKey], [newIssuer])
        yield* assertAtAll(yield* workerToken(), accepted, "after the outage, all nodes accept a token of a new key")
        yield* assertAtAll(first, /^401/, "a token of the withdrawn signing key and URL is rejected")
        yield* assertUndisturbed("a node without keys, and the withdrawal of the former signing key")

        // Only the nodes' clocks advance, so the clients cannot switch tokens in time, and the waiters queue again.
        write("pod", longLived)
        cluster.advanceWallClock(3_601_000)
        yield* assertAtAll(shortLived, /^401 .*expired at/, "an expired token is rejected")
        yield* assertUndisturbed("the expiry of their token", false)
        for (const { assertCompletes } of contests) yield* assertCompletes
      }))

    it.effect("if no node has keys, all nodes are ready", () =>
      Effect.gen(function*() {
        const { apiServer, cluster } = yield* Setup
        yield* apiServer.stop
        yield* Effect.forEach([0, 1, 2], (at) => cluster.restart(at, { losesKeys: true }), { concurrency: 3 })
        yield* Effect.forEach([0, 1, 2], assertReady)
      }))
  })
})
