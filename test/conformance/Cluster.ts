/**
 * The cluster of the conformance suite: three real nodes that require TLS and access keys. The suite inspects and
 * changes it as an operator, independently of the clients under test.
 */
import { Effect, Schedule } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../src/net/ClusterKey.ts"
import { request } from "../e2e/harness/Http.ts"
import { longTimeouts, makeNodes, settled, tempDir } from "../e2e/harness/TestCluster.ts"
import type { TestNode } from "../e2e/harness/TestNode.ts"
import { until } from "../e2e/harness/Until.ts"

interface LockState {
  readonly holders: ReadonlyArray<{ readonly token: number; readonly expiresInMs: number; readonly kept?: true }>
  readonly queueLength: number
}

export type Cluster = Effect.Success<typeof make>

export const urlOf = (port: number): string => `https://127.0.0.1:${port}`

export const make = Effect.gen(function*() {
  const directory = yield* tempDir
  const [keyFile, caFile] = [join(directory, "cluster.pem"), join(directory, "ca.pem")]
  const [clusterKey, proxyKey] = [newKey([]), newKey(["127.0.0.1"])]
  writeFileSync(keyFile, format([clusterKey]), { mode: 0o600 })
  writeFileSync(caFile, proxyKey.certificate)
  const nodes = yield* makeNodes(3, [...longTimeouts, `--cluster-key-file=${keyFile}`])
  yield* Effect.forEach(nodes, ({ start }) => start, { concurrency: "unbounded", discard: true })
  let roles = yield* settled(nodes)
  /** The leader first, as of the last `refreshRoles`. */
  const byRole = (): ReadonlyArray<TestNode> => [roles.leader, ...roles.followers]

  /** Uses the last follower, which no scenario freezes or kills. */
  const send = <A>(method: string, path: string, body?: object) =>
    Effect.suspend(() =>
      request(method, `http://127.0.0.1:${roles.followers.at(-1)!.httpPort}${path}`, body, clusterKey)
    ).pipe(
      Effect.filterOrFail(({ status }) => status < 500),
      Effect.retry({ schedule: Schedule.spaced(200), times: 50 }),
      Effect.filterOrFail(({ status }) => status < 300, ({ body }) => new Error(`${path}: ${JSON.stringify(body)}`)),
      Effect.map(({ body }) => body as A),
      Effect.orDie
    )
  const inspect = (name: string) => send<LockState>("GET", `/v1/lock?name=${encodeURIComponent(name)}`)
  return {
    directory,
    /** The clients trust this certificate in addition to the cluster's own. */
    proxy: { key: proxyKey, caFile },
    nodes: byRole,
    urls: () => byRole().map(({ httpPort }) => urlOf(httpPort)),
    refreshRoles: Effect.map(settled(nodes), (current) => void (roles = current)),
    send,
    inspect,
    /** Waits until the state of a lock satisfies the predicate. */
    waitFor: (name: string, what: string, predicate: (state: LockState) => boolean) =>
      Effect.orDie(until(
        `${name}: ${what}`,
        Effect.flatMap(inspect(name), (state) =>
          predicate(state) ? Effect.succeed(state) : Effect.as(Effect.sleep(250), null))
      )),
    /** Acquires a lock as a competing client, waiting if necessary. */
    acquire: (name: string) =>
      Effect.map(
        send<{ session: string; token: number }>("POST", "/v1/locks/acquire", { name, ttlMs: 600_000, waitMs: 60_000 }),
        ({ session, token }) => ({ token, release: send("POST", "/v1/sessions/end", { session }) })
      ),
    free: (name: string, withinMs: number) => send("POST", "/v1/locks/free", { name, withinMs }),
    /** Creates a key, and its account if necessary. */
    createKey: (account: string) =>
      send<{ id: string; key: string }>("POST", "/access/keys", { account, may: ["acquire:app/*", "acquire:invoices"] })
  }
})
