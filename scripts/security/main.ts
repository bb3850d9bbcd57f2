/**
 * `npm run check -- security` sets up a secure cluster with the commands in README.md, "On your own machines". Three
 * nodes have their own addresses, and a fourth host has one client's key. That client must be able to acquire only the
 * locks that it has permission for. Without a key, no port may reveal a lock name, label, address or member. The check
 * exits with 77 if network namespaces are unavailable.
 */
import { Effect } from "effect"
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { obstacle } from "../../test/support/Namespaces.ts"
import { type Host, makeHosts, type ScriptResult } from "./Hosts.ts"
import { probeUnauthenticated } from "./unauthenticated.ts"

const why = obstacle()
if (why !== null) {
  console.error(`Skipping the security check: ${why}`)
  process.exit(77)
}

const root = join(import.meta.dirname, "../..")
const heading = "## On your own machines"

const commandsOf = (readme: string): ReadonlyArray<string> => {
  const section = readme.split(heading)[1]?.split("\n## ")[0] ?? ""
  return [...section.matchAll(/```sh\n([^]*?)```/g)].map(([, commands = ""]) => commands)
}

const failures: Array<string> = []
const expect = (what: string, passed: boolean, { code, output }: ScriptResult): void => {
  console.log(`${passed ? "ok    " : "FAILED"}  ${what}`)
  if (!passed) failures.push(`${what}: exited with ${code} and printed:\n${output}`)
}

/** Retries until the script succeeds, because a new cluster needs time to elect a leader. */
const retryUntilSuccess = async (host: Host, script: string, triesLeft = 40): Promise<ScriptResult> => {
  const result = await host.run(script)
  if (result.code === 0 || triesLeft === 0) return result
  await setTimeout(250)
  return retryUntilSuccess(host, script, triesLeft - 1)
}

const runChecks = async (hosts: ReadonlyArray<Host>): Promise<void> => {
  const [first, , , fourth] = hosts
  if (first === undefined || fourth === undefined) throw new Error("broken invariant: there are four hosts")
  const net = first.address.replace(/1$/, "")
  const commands = commandsOf(readFileSync(join(root, "README.md"), "utf8")).map((text) =>
    text.replaceAll("10.0.0.", net)
  )
  const [makeClusterKey, startNode, makeKey, runReport] = commands
  if (!makeClusterKey || !startNode || !makeKey || !runReport) throw new Error(`README.md has no "${heading}"`)

  const made = await first.run(makeClusterKey)
  if (made.code !== 0) return expect("a cluster key is created", false, made)
  for (const [at, host] of hosts.slice(0, 3).entries()) {
    if (host !== first) copyFileSync(join(first.folder, "cluster.pem"), join(host.folder, "cluster.pem"))
    const own = startNode.replace("node1 ", `node${at + 1} `).replace(`--host ${net}1`, `--host ${host.address}`)
    host.start(`${own.trimEnd()} >node.log 2>&1`)
  }
  const given = await retryUntilSuccess(first, `set -e\n${makeKey}`)
  if (given.code !== 0) return expect("an access key is created", false, given)

  copyFileSync(join(first.folder, "worker.key"), join(fourth.folder, "worker.key"))
  writeFileSync(join(fourth.folder, "report.sh"), "#!/bin/sh\necho reported\n", { mode: 0o755 })
  const reported = await fourth.run(runReport)
  expect("the client acquires a permitted lock", reported.output.includes("reported") && reported.code === 0, reported)
  const other = await fourth.run(runReport.replace("jobs/nightly", "deploy/prod"))
  const isDenied = other.code === 77 && other.output.includes("worker may not acquire")
  expect("the client is denied any other lock, with the reason", isDenied, other)

  // Creates state that could leak to an unauthenticated client.
  fourth.start(
    runReport.replace("run jobs/nightly -- ./report.sh", "run jobs/nightly --label marked-label -- sleep 60")
  )
  const held = await retryUntilSuccess(first, `${makeKey.split("\n")[0]}\nholdfast locks | grep marked-label`)
  expect("an operator sees the holder", held.code === 0, held)
  rmSync(join(fourth.folder, "worker.key"))
  const secrets = ["jobs/nightly", "marked-label", "node2", "node3", `${net}2`, `${net}3`, "worker"]
  const responses = await probeUnauthenticated(fourth, first.address)
  for (const { request, result } of responses) {
    // A response may echo parts of the request.
    const leaked = secrets.filter((secret) => result.output.includes(secret) && !request.includes(secret))
    if (leaked.length > 0) expect(`unauthenticated ${request} does not reveal ${leaked.join(", ")}`, false, result)
  }
  console.log(`checked ${responses.length} unauthenticated requests`)
}

const directory = mkdtempSync(join(tmpdir(), "holdfast-security-"))
try {
  const command = join(directory, "bin")
  mkdirSync(command)
  symlinkSync(join(root, "bin/holdfast.js"), join(command, "holdfast"))
  symlinkSync(process.execPath, join(command, "node"))
  await Effect.runPromise(Effect.scoped(Effect.gen(function*() {
    const hosts = yield* makeHosts(4, directory, command)
    yield* Effect.promise(() => runChecks(hosts))
  })))
} finally {
  rmSync(directory, { recursive: true })
}
if (failures.length > 0) {
  console.error(`\n${failures.join("\n\n")}`)
  process.exitCode = 1
}
