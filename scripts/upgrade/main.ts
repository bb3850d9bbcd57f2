/**
 * `npm run check -- upgrade` verifies the upgrade guarantees of `docs/operate/upgrade.md` against every release:
 *
 * 1. The current code and each release apply the same logs with the same results and states (`logs/`). The
 *    current library passes the tests of each release (`clientTests.ts`).
 * 2. A cluster of earlier releases serves clients of all releases. Its nodes are upgraded one by one, then downgraded.
 *    Throughout, holders keep their locks, waiters keep their places, and no lock is granted twice or denied.
 * 3. Backups are restored across releases, in both directions.
 * 4. Authentication is enabled on the running cluster as `docs/operate/security.md` describes, then disabled.
 *
 * Exits with 77 if the clone lacks the commit of a release.
 */
/* oxlint-disable no-await-in-loop -- nodes are replaced one after the other */
import { Effect } from "effect"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { freePorts } from "../../test/support/FreePorts.ts"
import { optionsOf } from "../CommandLine.ts"
import { restoreBackup } from "./backup.ts"
import { runClientTests } from "./clientTests.ts"
import { runCommands, startScript } from "./cliScripts.ts"
import { type Fact, faultsIn } from "./Fact.ts"
import { holdersOf, leaderOf, waitersOf } from "./httpQueries.ts"
import { compareLogs } from "./logs.ts"
import {
  endAll,
  logs,
  makeNode,
  type Node,
  type Program,
  runCommand,
  startNode,
  startProgram,
  until
} from "./processes.ts"
import { current, install, missingReleaseReason, type Release, released } from "./release.ts"

const { port } = optionsOf("npm run check -- upgrade [--port FIRST]", { options: { port: { type: "string" } } }).values

const reason = missingReleaseReason()
if (reason !== null) {
  console.error(reason)
  process.exit(77)
}

type Nodes = readonly [Node, Node, Node]

const directory = mkdtempSync(join(tmpdir(), "holdfast-upgrade-"))
const facts: Array<Fact> = []
const stops = new Map<Node, () => Promise<void>>()
const keyFile = join(directory, "cluster.pem")
const startedAt = Date.now()
const report = (text: string) => console.log(`${((Date.now() - startedAt) / 1000).toFixed(1).padStart(6)} s  ${text}`)

/** Three cluster members, and a spare node for restoring backups. */
const makeNodes = async (): Promise<readonly [Nodes, Node]> => {
  const [first = 0] = port === undefined ? await Effect.runPromise(freePorts(12)) : [Number(port)]
  const portOf = (name: string): number => first + 3 * ["node1", "node2", "node3", "spare"].indexOf(name)
  const make = (name: string, ...peers: ReadonlyArray<string>) =>
    makeNode(name, join(directory, name), portOf(name), peers.map((peer) => `${peer}@127.0.0.1:${portOf(peer)}`))
  const members = ["node1", "node2", "node3"] as const
  return [[make("node1", ...members), make("node2", ...members), make("node3", ...members)], make("spare", "spare")]
}

const replace = async (node: Node, release: Release): Promise<void> => {
  await stops.get(node)?.()
  stops.set(node, await startNode(node, release))
}

/** Each program acquires a marker lock, and every program must receive all the events. */
const exerciseLocks = async (programs: ReadonlyArray<Program>, stage: string): Promise<void> => {
  // A stage can occur twice, and the events of its first occurrence must not count.
  const prefix = `mark/${facts.length}/${stage}`
  const marks = programs.map(({ name }) => `${prefix}/${name}`)
  for (const [at, { send }] of programs.entries()) send(`mark ${marks[at]}`)
  const missingEvents = () =>
    programs.flatMap(({ name }) =>
      marks.filter((mark) => !facts.some(({ detail, program }) => program === name && detail === mark))
        .map((mark) => `${name} has not received the event for ${mark}`)
    )
  await until("all programs receive all events", () => missingEvents().length === 0).catch((error) => {
    throw new Error([error.message, ...missingEvents()].join("\n"))
  })
}

/** Verifies that the programs still work, and that every node reports the original holders of the long-held locks. */
const verifyCluster = async (nodes: Nodes, programs: ReadonlyArray<Program>, stage: string): Promise<void> => {
  await exerciseLocks(programs, stage)
  for (const node of nodes) {
    await until(
      `${node.nodeId} has all holders`,
      async () => isDeepStrictEqual(await holdersOf(node, "kept/"), longHeldLocks(programs))
    )
  }
}

const longHeldLocks = (programs: ReadonlyArray<Program>): ReadonlyArray<string> =>
  facts.filter(({ did, lock }) => did === "granted" && programs.some(({ name }) => lock?.startsWith(`kept/${name}/`)))
    .map(({ lock, token }) => `${lock} ${token}`).toSorted()

/** Replaces every node, the leader last, as the manual recommends. */
const replaceAll = async (nodes: Nodes, programs: ReadonlyArray<Program>, ...releases: ReadonlyArray<Release>) => {
  const leader = await leaderOf(nodes[0])
  const inOrder = nodes.toSorted((one, other) => Number(one.nodeId === leader) - Number(other.nodeId === leader))
  for (const node of inOrder) {
    const release = releases[nodes.indexOf(node) % releases.length]!
    await replace(node, release)
    await verifyCluster(nodes, programs, `${release.version}/${node.nodeId}`)
    report(`${node.nodeId} runs ${release.version}${node.nodeId === leader ? "; it was the leader" : ""}`)
  }
}

/** Queues the programs for the lock `queue`, in order. */
const queueUp = async ([node]: Nodes, programs: ReadonlyArray<Program>): Promise<void> => {
  for (const [place, { send }] of programs.entries()) {
    send("wait")
    await until("a program holds or waits", async () => await waitersOf(node, "queue") === place)
  }
}

const serveQueue = async (programs: ReadonlyArray<Program>): Promise<void> => {
  for (const { name, send } of programs) {
    const isNext = () => facts.findLast(({ did, lock }) => did === "granted" && lock === "queue")?.program === name
    await until(`${name} is the next in the queue`, isNext)
    send("release")
  }
}

const check = async (): Promise<void> => {
  const [first, second, third, fourth, fifth] = await Promise.all([
    install(released.first, join(directory, "first")),
    install(released.second, join(directory, "second")),
    install(released.third, join(directory, "third")),
    install(released.fourth, join(directory, "fourth")),
    install(released.fifth, join(directory, "fifth")),
    compareLogs(directory)
  ])
  report("earlier releases are installed, and apply logs with the same results as this release")
  await runClientTests(join(directory, "tests"))
  report("the current library passes the tests of earlier releases")
  const earlier = [first, second, third, fourth, fifth]
  const releases = [...earlier, current]
  const [nodes, spare] = await makeNodes()
  await Promise.all(nodes.map((node, index) => replace(node, earlier[index]!)))
  const programs = await Promise.all(releases.flatMap((release) => [
    startProgram(`${release.version} over RPC`, release, nodes.map((node) => node.rpc), facts),
    startProgram(`${release.version} over HTTP`, release, nodes.map((node) => node.http), facts)
  ]))
  await queueUp(nodes, programs)
  const scripts = await Promise.all(releases.map((release) => startScript(release, nodes)))
  await runCommands(current, nodes)
  report("a cluster of earlier releases serves programs and scripts of all releases")
  await replaceAll(nodes, programs, current)
  await Promise.all(earlier.map((release) => runCommands(release, nodes)))
  await Promise.all(scripts.map((finish, index) => finish(releases.at(index - 1)!)))
  report("this release serves the commands of earlier releases")
  const restore = async (node: Node, from: Release, by: Release): Promise<void> => {
    await restoreBackup({ node, release: from }, by, spare, longHeldLocks(programs).length)
    report(`${by.version} restored a backup of ${from.version}`)
  }
  await restore(nodes[0], current, first)
  await restore(nodes[0], current, fourth)
  await restore(nodes[0], current, fifth)
  await replaceAll(nodes, programs, fifth, fifth, fourth)
  await runCommands(current, nodes)
  await restore(nodes[0], fifth, current)
  await restore(nodes[2], fourth, current)
  await replaceAll(nodes, programs, current)
  await replaceAll(nodes, programs, third, second, first)
  await restore(nodes[0], third, current)
  await restore(nodes[1], second, current)
  await serveQueue(programs)
  await enableAuthentication(nodes, programs)
  for (const stop of stops.values()) await stop()
}

const end = async (programs: ReadonlyArray<Program>): Promise<void> => {
  for (const { send } of programs) send("end")
  const hasEnded = ({ name }: Program) => facts.some(({ did, program }) => program === name && did === "ended")
  await until("the programs end", () => programs.every(hasEnded))
}

/** Follows the manual: a cluster key for the nodes, access keys for the programs, then mandatory authentication. */
const enableAuthentication = async (nodes: Nodes, programs: ReadonlyArray<Program>): Promise<void> => {
  await runCommand(current, "cluster-key", "new", keyFile)
  // Both the nodes and the commands inherit this environment variable.
  process.env["HOLDFAST_CLUSTER_KEY_FILE"] = keyFile
  await replaceAll(nodes, programs, current)
  const rpc = nodes.map((node) => node.rpc)
  const at = `--nodes=${rpc.join(",")}`
  const startWithKey = async (name: string, addresses: ReadonlyArray<string>): Promise<Program> => {
    const file = join(directory, `${name}.key`)
    writeFileSync(file, await runCommand(current, "key", "new", name, "--may=acquire:*", at))
    return startProgram(name, current, addresses, facts, file)
  }
  const withKeys = await Promise.all([
    startWithKey("key-rpc", rpc),
    startWithKey("key-http", nodes.map(({ http }) => http.replace("http:", "https:")))
  ])
  await verifyCluster(nodes, [...programs, ...withKeys], "keys")
  report("programs with keys run alongside programs without keys")
  await end(programs)
  await runCommand(current, "access", "close", at)
  await exerciseLocks(withKeys, "closed")
  report("authentication is required, and programs with keys still work")
  await runCommand(current, "access", "open", at)
  await verifyCluster(nodes, withKeys, "open")
  report("authentication is optional again")
  await end(withKeys)
}

try {
  await check()
} catch (error) {
  for (const [nodeId, log] of logs) console.error(`log of ${nodeId}:\n${log}`)
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
} finally {
  endAll()
  rmSync(directory, { recursive: true, force: true })
}
const faults = faultsIn(facts)
if (faults.length > 0) process.exitCode = 1
for (const fault of faults) console.error(fault)
const grants = facts.filter(({ did }) => did === "granted").length
report(process.exitCode === 1 ? "failed" : `passed: none of ${grants} grants was lost`)
