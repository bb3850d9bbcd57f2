/**
 * Restores a backup of one release with another. The new cluster must serve requests and issue higher tokens.
 */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { type Node, runCommand, startNode } from "./processes.ts"
import type { Release } from "./release.ts"

/** Saves a backup from `node`, and has the release `by` restore it into the spare node. */
export const restoreBackup = async (
  { node, release: from }: { readonly node: Node; readonly release: Release },
  by: Release,
  spare: Node,
  held: number
): Promise<void> => {
  const file = join(spare.dataDir, "..", `${from.version} for ${by.version}.backup`)
  await runCommand(from, "snapshot", "save", file, `--nodes=${node.rpc}`)
  const { lastToken, locks } = JSON.parse(await runCommand(by, "snapshot", "inspect", file, "--json"))
  if (locks < held) throw new Error(`${by.version} finds ${locks} locks in a backup of ${from.version}, not ${held}`)
  const location = [`--node-id=${spare.nodeId}`, `--data-dir=${spare.dataDir}`]
  await runCommand(by, "snapshot", "restore", file, "--grant-now", `--raft=${spare.raft}`, ...location)
  const stop = await startNode(spare, by)
  const response = await fetch(`${spare.http}/v1/locks/restored/acquire`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: "{\"ttlMs\":1000}"
  })
  const body = await response.text()
  if (!(JSON.parse(body).token > lastToken)) {
    throw new Error(`after token ${lastToken} a restored cluster returned ${body}`)
  }
  await stop()
  rmSync(spare.dataDir, { recursive: true })
}
