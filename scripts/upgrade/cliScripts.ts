/**
 * Uses the CLI of one release as a shell script would, against nodes of other releases.
 */
import { type Node, runCommand } from "./processes.ts"
import type { Release } from "./release.ts"

const flagFor = (nodes: ReadonlyArray<Node>): string => `--nodes=${nodes.map(({ rpc }) => rpc).join(",")}`

/** Acquires a lock with one release. Returns a function that releases it with another. */
export const startScript = async (release: Release, nodes: ReadonlyArray<Node>) => {
  const name = `script of ${release.version}`
  const acquired = await runCommand(release, "acquire", name, "--json", "--ttl=1h", flagFor(nodes))
  const { session, token }: { readonly session: string; readonly token: number } = JSON.parse(acquired)
  return async (other: Release): Promise<void> => {
    await runCommand(other, "release", name, `--session=${session}`, `--token=${token}`, flagFor(nodes))
  }
}

/** Runs a command under a lock, and queries the status of all nodes. */
export const runCommands = async (release: Release, nodes: ReadonlyArray<Node>): Promise<void> => {
  const print = [process.execPath, "-p", "process.env.HOLDFAST_TOKEN"]
  const [token, status] = await Promise.all([
    runCommand(release, "run", flagFor(nodes), `command of ${release.version}`, "--", ...print),
    runCommand(release, "status", flagFor(nodes), "--json")
  ])
  if (!(Number(token) > 0)) throw new Error(`the command of ${release.version} ran with the token ${token}`)
  const parsed: { readonly nodes: ReadonlyArray<{ readonly status: object | null }> } = JSON.parse(status)
  if (parsed.nodes.length === nodes.length && parsed.nodes.every((node) => node.status !== null)) return
  throw new Error(`${release.version} does not see the status of all nodes: ${status}`)
}
