/**
 * An adapter process that is configured like a pod: `HOLDFAST_KEY_FILE` names an identity token, and `HOLDFAST_CA_FILE`
 * names the cluster's certificate, which does not contain the nodes' addresses.
 */
import { Effect } from "effect"
import { renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Adapter, Spawn } from "../../support/adapters/Adapter.ts"
import type { Cluster } from "./Cluster.ts"

export interface Workload {
  readonly adapter: Adapter
  /** Replaces the token atomically, as the kubelet does. Without `claims`, the new token is valid for an hour. */
  readonly replaceToken: (claims?: Readonly<Record<string, unknown>>) => Effect.Effect<void>
}

export const start = Effect.fnUntraced(function*(cluster: Cluster, spawn: Spawn, account: string) {
  const file = join(cluster.directory, `${account}.token`)
  const replaceToken: Workload["replaceToken"] = (claims) =>
    Effect.map(cluster.issuer.sign({ sub: account, ...claims }), (token) => {
      writeFileSync(`${file}.new`, token)
      renameSync(`${file}.new`, file)
    })
  yield* cluster.mapIdentity(account)
  yield* replaceToken()
  const env = { HOLDFAST_KEY_FILE: file, HOLDFAST_CA_FILE: cluster.certificateFile }
  const adapter = yield* spawn(env)
  yield* adapter.open(cluster.urls()) // Waits for the process to start, so that startup does not affect the scenarios.
  const workload: Workload = { adapter, replaceToken }
  return workload
})
