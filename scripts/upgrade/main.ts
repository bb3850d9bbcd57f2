/**
 * `npm run check -- upgrade`: tries the promises of docs/operate.md, "Upgrade". First this release and earlier ones
 * apply the same logs: see `logs/`. Then a cluster of earlier releases serves programs and scripts of all releases. Its
 * nodes are replaced by this release one by one, and then by earlier ones again. All the time each holder keeps its
 * locks and each waiter its place; no lock is granted twice or refused. Each release restores a backup of another. In
 * the end the cluster becomes secure as docs/security.md says, and open again. Without the commit of an earlier release
 * it says so, and ends with 77.
 */
/* oxlint-disable no-await-in-loop -- nodes are replaced one after the other */
import { Effect } from "effect"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { freePorts } from "../../test/e2e/harness/FreePorts.ts"
import { optionsOf } from "../CommandLine.ts"
import { restoreBackup } from "./backup.ts"
import { type Fact, faultsIn } from "./Fact.ts"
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
import { holdersOf, leaderOf, waitersOf } from "./queries.ts"
import { install, present, type Release, released, whyMissing } from "./release.ts"
import { runCommands, startScript } from "./scripts.ts"

const { port } = optionsOf("npm run check -- upgrade [--port FIRST]", { options: { port: { type: "string" } } }).values

const why = whyMissing()
if (why !== null) {
  console.error(why)
  process.exit(77)
}

type Nodes = readonly [Node, Node, Node]

const directory = mkdtempSync(join(tmpdir(), "holdfast-upgrade-"))
const facts: Array<Fact> = []
const stops = new Map<Node, () => Promise<void>>()
const keyFile = join(directory, "cluster.pem")
const startedAt = Date.now()
const say = (text: string) => console.log(`${((Date.now() - startedAt) / 1000).toFixed(1).padStart(6)} s  ${text}`)

/** Three of a cluster, and one for backups that are restored. */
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

/** Each program takes a lock, and all hear of it. */
const trySome = async (programs: ReadonlyArray<Program>, stage: string): Promise<void> => {
  const marks = programs.map(({ name }) => `mark/${stage}/${name}`)
  for (const [at, { tell }] of programs.entries()) tell(`mark ${marks[at]}`)
  const unheard = () =>
    programs.flatMap(({ name }) =>
      marks.filter((mark) => !facts.some(({ program, why }) => program === name && why === mark))
        .map((mark) => `${name} has not heard of ${mark}`)
    )
  await until("all programs hear of all", () => unheard().length === 0).catch((error) => {
    throw new Error([error.message, ...unheard()].join("\n"))
  })
}

/** The programs go on, and the locks that they keep have the holders that they had. */
const look = async (nodes: Nodes, programs: ReadonlyArray<Program>, stage: string): Promise<void> => {
  await trySome(programs, stage)
  for (const node of nodes) {
    await until(
      `${node.nodeId} has all holders`,
      async () => isDeepStrictEqual(await holdersOf(node, "kept/"), kept(programs))
    )
  }
}

const kept = (programs: ReadonlyArray<Program>): ReadonlyArray<string> =>
  facts.filter(({ did, lock }) => did === "granted" && programs.some(({ name }) => lock?.startsWith(`kept/${name}/`)))
    .map(({ lock, token }) => `${lock} ${token}`).toSorted()

/** As the manual says: the leader last. */
const replaceAll = async (nodes: Nodes, programs: ReadonlyArray<Program>, ...releases: ReadonlyArray<Release>) => {
  const leader = await leaderOf(nodes[0])
  const inOrder = nodes.toSorted((one, other) => Number(one.nodeId === leader) - Number(other.nodeId === leader))
  for (const node of inOrder) {
    const release = releases[nodes.indexOf(node) % releases.length]!
    await replace(node, release)
    await look(nodes, programs, `${release.version}/${node.nodeId}`)
    say(`${node.nodeId} runs ${release.version}${node.nodeId === leader ? "; it was the leader" : ""}`)
  }
}

/** Each waits for the lock `queue`, in the order of the programs. */
const queueUp = async ([node]: Nodes, programs: ReadonlyArray<Program>): Promise<void> => {
  for (const [place, { tell }] of programs.entries()) {
    tell("wait")
    await until("a program holds or waits", async () => await waitersOf(node, "queue") === place)
  }
}

const serveQueue = async (programs: ReadonlyArray<Program>): Promise<void> => {
  for (const { name, tell } of programs) {
    const isNext = () => facts.findLast(({ did, lock }) => did === "granted" && lock === "queue")?.program === name
    await until(`${name} is the next in the queue`, isNext)
    tell("release")
  }
}

const check = async (): Promise<void> => {
  const [first, last] = await Promise.all([
    install(released.first, join(directory, "first")),
    install(released.second, join(directory, "last")),
    compareLogs(directory)
  ])
  say("this release does the same with a log as earlier ones, and these are installed")
  const releases = [first, last, present]
  const [nodes, spare] = await makeNodes()
  await Promise.all(nodes.map((node, at) => replace(node, [first, first, last][at]!)))
  const programs = await Promise.all(releases.flatMap((release) => [
    startProgram(`${release.version} by RPC`, release, nodes.map((node) => node.rpc), facts),
    startProgram(`${release.version} by HTTP`, release, nodes.map((node) => node.http), facts)
  ]))
  await queueUp(nodes, programs)
  const scripts = await Promise.all(releases.map((release) => startScript(release, nodes)))
  await runCommands(present, nodes)
  say("a cluster of earlier releases serves programs and scripts of all")
  await replaceAll(nodes, programs, present)
  await Promise.all([first, last].map((release) => runCommands(release, nodes)))
  await Promise.all(scripts.map((finish, at) => finish(releases.at(at - 1)!)))
  say("this release serves the commands of earlier ones")
  await restoreBackup({ node: nodes[0], release: present }, first, spare, kept(programs).length)
  say(`${first.version} has restored a backup of this release`)
  await replaceAll(nodes, programs, last, last, first)
  await restoreBackup({ node: nodes[0], release: last }, present, spare, kept(programs).length)
  say(`this release has restored a backup of ${last.version}`)
  await serveQueue(programs)
  await secure(nodes, programs)
  for (const stop of stops.values()) await stop()
}

const end = async (programs: ReadonlyArray<Program>): Promise<void> => {
  for (const { tell } of programs) tell("end")
  const hasEnded = ({ name }: Program) => facts.some(({ did, program }) => program === name && did === "ended")
  await until("the programs end", () => programs.every(hasEnded))
}

/** As the manual says: the cluster key for each node, an access key for each program, and then nobody without one. */
const secure = async (nodes: Nodes, programs: ReadonlyArray<Program>): Promise<void> => {
  await runCommand(present, "cluster-key", "new", keyFile)
  // Nodes and commands read it.
  process.env["HOLDFAST_CLUSTER_KEY_FILE"] = keyFile
  await replaceAll(nodes, programs, present)
  const rpc = nodes.map((node) => node.rpc)
  const at = `--nodes=${rpc.join(",")}`
  const startWithKey = async (name: string, places: ReadonlyArray<string>): Promise<Program> => {
    const file = join(directory, `${name}.key`)
    writeFileSync(file, await runCommand(present, "key", "new", name, "--may=acquire:*", at))
    return startProgram(name, present, places, facts, file)
  }
  const withKeys = await Promise.all([
    startWithKey("key-rpc", rpc),
    startWithKey("key-http", nodes.map(({ http }) => http.replace("http:", "https:")))
  ])
  await look(nodes, [...programs, ...withKeys], "keys")
  say("programs with keys run beside those without")
  await end(programs)
  await runCommand(present, "access", "close", at)
  await trySome(withKeys, "closed")
  say("the cluster is closed, and programs with keys go on")
  await runCommand(present, "access", "open", at)
  await look(nodes, withKeys, "open")
  say("the cluster is open again")
  await end(withKeys)
}

try {
  await check()
} catch (error) {
  for (const [nodeId, log] of logs) console.error(`${nodeId} said:\n${log}`)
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
say(process.exitCode === 1 ? "the promise is broken" : `nothing was lost, of ${grants} grants`)
