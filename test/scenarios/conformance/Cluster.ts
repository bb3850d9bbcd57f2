/**
 * The cluster of the conformance suite: three real nodes that require TLS and an access key or identity token. The
 * suite inspects and changes the cluster as an operator, independently of the clients under test.
 */
import { Context, Effect, Layer, Schedule, Scope } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { type ClusterKey, format } from "../../../src/net/ClusterKeyFile.ts"
import * as MockIssuer from "../../server/identity/MockIssuer.ts"
import { loopback, make as makeNodes, settled } from "../../support/Cluster.ts"
import { request } from "../../support/Http.ts"
import type { Release } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { longTimeouts } from "../../support/TestCluster.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

interface Holder {
  readonly token: number
  readonly expiresInMs: number
  readonly account?: string
  readonly kept?: true
}

interface LockState {
  readonly holders: ReadonlyArray<Holder>
  readonly queueLength: number
}

export type Cluster = Effect.Success<ReturnType<typeof make>>

export const urlOf = (port: number): string => `https://127.0.0.1:${port}`

const may = ["acquire:app/*", "acquire:invoices", "acquire:elections/*"]

const startNodes = Effect.fnUntraced(function*(release: Release) {
  const directory = yield* tempDir
  const issuer = yield* MockIssuer.start
  const [keyFile, caFile] = [join(directory, "cluster.pem"), join(directory, "ca.pem")]
  const certificateFile = join(directory, "certificate.pem")
  const [clusterKey, proxyKey] = [newKey([]), newKey(["127.0.0.1"])]
  writeFileSync(keyFile, format([clusterKey]), { mode: 0o600 })
  writeFileSync(caFile, proxyKey.certificate)
  writeFileSync(certificateFile, clusterKey.certificate)
  const oidc = [`--oidc-issuers=${issuer.url}`, `--oidc-ca-file=${issuer.caFile}`]
  const site = { ...loopback, release }
  const flags = [...longTimeouts, `--cluster-key-file=${keyFile}`, ...oidc]
  const nodes = yield* makeNodes([site, site, site], flags)
  const startAlone = Effect.flatMap(makeNodes([site], flags), settled).pipe(Scope.provide(yield* Effect.scope))
  const wipedNode = yield* Effect.cached(Effect.map(startAlone, ({ leader }) => leader))
  return { directory, issuer, nodes, wipedNode, clusterKey, certificateFile, proxy: { key: proxyKey, caFile } }
})

const notYet = Effect.as(Effect.sleep(250), null)

export const make = Effect.fnUntraced(function*(release: Release) {
  const { certificateFile, clusterKey, directory, issuer, nodes, proxy, wipedNode } = yield* startNodes(release)
  let roles = yield* settled(nodes)
  /** Returns the nodes with the leader first, as of the last `refreshRoles`. */
  const byRole = (): ReadonlyArray<TestNode> => [roles.leader, ...roles.followers]

  /** Sends an operator request to the last follower, which no scenario freezes or kills. */
  const send = <A>(method: string, path: string, body?: object) =>
    Effect.suspend(() =>
      request(method, `http://127.0.0.1:${roles.followers.at(-1)!.httpPort}${path}`, body, clusterKey)
    ).pipe(
      Effect.filterOrFail(({ status }) => status < 500),
      Effect.retry({ schedule: Schedule.spaced(200), times: 50 }),
      Effect.map(({ body, status }) => status < 300 ? body as A : assert.fail(`${path}: ${JSON.stringify(body)}`)),
      Effect.orDie
    )
  const inspect = (name: string) => send<LockState>("GET", `/v1/lock?name=${encodeURIComponent(name)}`)
  /** Waits until the state of a lock satisfies the predicate. */
  const waitFor = (name: string, what: string, predicate: (state: LockState) => boolean) =>
    Effect.orDie(until(
      `${name}: ${what}`,
      Effect.flatMap(inspect(name), (state) => predicate(state) ? Effect.succeed(state) : notYet)
    ))
  return {
    directory,
    issuer,
    certificateFile,
    /** The certificate of a TLS proxy. Clients with an access key trust it in addition to the cluster's certificate. */
    proxy,
    nodes: byRole,
    /** Starts, at its first use, a node that has the cluster key and has bootstrapped a cluster of its own. */
    wipedNode,
    urls: () => byRole().map(({ httpPort }) => urlOf(httpPort)),
    refreshRoles: Effect.map(settled(nodes), (current) => void (roles = current)),
    /** Starts the nodes that were killed. */
    restart: Effect.suspend(() => Effect.forEach(nodes.filter((node) => !node.isRunning()), ({ start }) => start)),
    send,
    metric: (name: string) => sumOfMetric(nodes, clusterKey, name),
    inspect,
    waitFor,
    waitForRenewal: (name: string) => waitFor(name, "the lease is renewed", renewalDetector()),
    /** Acquires a lock as a competing client, waiting if necessary. */
    acquire: (name: string) =>
      Effect.map(
        send<{ session: string; token: number }>("POST", "/v1/locks/acquire", { name, ttlMs: 600_000, waitMs: 60_000 }),
        ({ session, token }) => ({ token, release: send("POST", "/v1/sessions/end", { session }) })
      ),
    free: (name: string, withinMs: number) => send("POST", "/v1/locks/free", { name, withinMs }),
    /** Creates a key, and its account if necessary. */
    createKey: (account: string, limits?: { readonly locks?: number; readonly sessions?: number }) =>
      send<{ id: string; key: string }>("POST", "/access/keys", { account, may, limits }),
    /** Maps identity tokens whose subject is the account's name to the account. */
    mapIdentity: (account: string) =>
      send("PUT", "/access/accounts", {
        accounts: [{ account, may, identities: [{ issuer: issuer.url, subject: account }] }]
      })
  }
})

/** A node that lacks the metric counts as 0. */
const sumOfMetric = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>, key: ClusterKey, name: string) {
  let sum = 0
  for (const { httpPort } of nodes) {
    const { body, status } = yield* Effect.orDie(request("GET", `http://127.0.0.1:${httpPort}/metrics`, undefined, key))
    assert.equal(status, 200)
    sum += Number(new RegExp(`^holdfast_${name} (\\S+)$`, "m").exec(String(body["text"]))?.[1] ?? 0)
  }
  return sum
})

/** One cluster for all tests of a file. */
export class SharedCluster
  extends Context.Service<SharedCluster, Cluster>()("test/scenarios/conformance/SharedCluster")
{
  static readonly layer = Layer.effect(SharedCluster, make("current"))

  /** Restarts the nodes that an earlier test has killed. */
  static readonly healed = Effect.tap(
    SharedCluster,
    ({ refreshRoles, restart }) => Effect.andThen(restart, refreshRoles)
  )
}

/** Returns a predicate that is true when the holder's remaining TTL has increased since the previous call. */
const renewalDetector = (): (state: LockState) => boolean => {
  let left = Infinity
  return ({ holders: [current] }) => {
    const before = left
    left = current?.expiresInMs ?? 0
    return left > before + 1_000
  }
}
