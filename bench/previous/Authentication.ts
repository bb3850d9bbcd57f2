/** The credentials of a cluster that requires TLS and an access key. All applications share one account. */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newKey } from "../../src/cli/ClusterKeyGenerator.ts"
import { format } from "../../src/net/ClusterKeyFile.ts"
import { request } from "../../test/support/Http.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import type { TestNode } from "../../test/support/TestNode.ts"

export type Authentication = Effect.Success<typeof makeAuthentication>

export const makeAuthentication = Effect.map(tempDir, (directory) => {
  const [clusterKey, file] = [newKey([]), join(directory, "cluster.pem")]
  writeFileSync(file, format([clusterKey]), { mode: 0o600 })
  const send = ({ httpPort }: TestNode, method: string, path: string, fields?: object) =>
    Effect.map(
      Effect.orDie(request(method, `https://127.0.0.1:${httpPort}${path}`, fields, clusterKey)),
      ({ body, status }) => status < 300 ? body : assert.fail(`${path}: ${JSON.stringify(body)}`)
    )
  return {
    flags: [`--cluster-key-file=${file}`],
    createKey: (node: TestNode) =>
      Effect.map(send(node, "POST", "/access/keys", { account: "app", may: ["acquire:*"] }), ({ key }) => String(key)),
    revokeKey: (node: TestNode) => send(node, "DELETE", "/access/accounts/app")
  }
})
