/** The reads that compare a node on recorded data with the release that wrote the data. */
import { Effect, Struct } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import type { Release } from "../../../src/data/Releases.ts"
import { type ClusterKey, format } from "../../../src/net/ClusterKeyFile.ts"
import { RangeRequest, RangeResponse } from "../../../src/ports/etcd/Messages.ts"
import * as RawEtcd from "../../ports/etcd/support/RawEtcd.ts"
import { request } from "../../support/Http.ts"
import { tempDir } from "../../support/TempDir.ts"

/** The node that wrote each directory. */
export const nodeId = "solo"

export const pathsOf = ({ commit }: Pick<Release, "commit">) => {
  const directory = join(import.meta.dirname, "releases", commit!.slice(0, 7))
  const [data, backup, readings] = ["data", "backup", "readings.json"].map((name) => join(directory, name))
  return { directory, data: data!, backup: backup!, readings: readings! }
}

/** Accounts require a cluster key. The data does not depend on the key, so none is recorded. */
export const newClusterKey = Effect.map(tempDir, (directory) => {
  const [key, clusterKeyFile] = [newKey([]), join(directory, "cluster.pem")]
  writeFileSync(clusterKeyFile, format([key]), { mode: 0o600 })
  return { key, clusterKeyFile }
})

/** Omits the durations that depend on the time of the read. */
const elapsed = /^(held|waited|waitEndsIn|expiresIn|holdEndsIn|lockDelayLeft|renewed|estimatedWait)Ms$|^estimate$/

export const withoutElapsedTimes = (value: unknown): object =>
  JSON.parse(JSON.stringify(value, (key, field) => {
    if (typeof field === "bigint") return `${field}`
    if (field?.type === "Buffer") return Buffer.from(field.data).toString()
    return elapsed.test(key) ? undefined : field
  }))

/** Reads the state through the HTTP port, and through the etcd port if the release has one. */
export const readingsOf = Effect.fnUntraced(
  function*({ httpApi, lockSnapshot }: Release, http: string, etcd: string, key: ClusterKey) {
    const paths = ["v1/locks", "v1/sessions", "v1/locks/plain/explain", "v1/locks/past/history"]
    if (httpApi >= 2) paths.push("access/accounts")
    const readings: Record<string, unknown> = {}
    for (const path of paths) {
      const { body, status } = yield* request(
        "GET",
        `http://${http}/${path}`,
        undefined,
        httpApi >= 2 ? key : undefined
      )
      assert.equal(status, 200, path)
      readings[path] = body
    }
    if (httpApi >= 3) {
      const { call } = yield* RawEtcd.open(etcd)
      for (const range of [{ key: "mutex/", rangeEnd: "mutex0" }, { key: "etcd key", rangeEnd: "" }]) {
        const query = RangeRequest.make({ key: Buffer.from(range.key), rangeEnd: Buffer.from(range.rangeEnd) })
        const { answer, status } = yield* call("KV/Range", RangeRequest, query, RangeResponse)
        // 5a4fc2e stored neither a lease ID nor a modification revision, and reported substitutes.
        const kvs = answer?.kvs.map((kv) => lockSnapshot >= 5 ? kv : Struct.omit(kv, ["lease", "modRevision"]))
        readings[`etcd ${range.key}`] = { status, kvs }
      }
    }
    return withoutElapsedTimes(readings)
  },
  Effect.scoped
)
