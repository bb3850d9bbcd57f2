/**
 * Starts the nodes and programs of any release. All are killed when the check ends, and the logs of the nodes are kept
 * for diagnosis.
 */
/* oxlint-disable no-await-in-loop -- polling */
import { type ChildProcess, execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"
import { setTimeout } from "node:timers/promises"
import { promisify } from "node:util"
import type { Fact } from "./Fact.ts"
import type { Release } from "./release.ts"

export interface Node {
  readonly nodeId: string
  readonly dataDir: string
  /** The addresses for peers, RPC clients and HTTP clients. */
  readonly raft: string
  readonly rpc: string
  readonly http: string
  readonly flags: ReadonlyArray<string>
}

export const makeNode = (nodeId: string, dataDir: string, firstPort: number, peers: ReadonlyArray<string>): Node => ({
  nodeId,
  dataDir,
  raft: `127.0.0.1:${firstPort}`,
  rpc: `127.0.0.1:${firstPort + 1}`,
  http: `http://127.0.0.1:${firstPort + 2}`,
  flags: [
    `--node-id=${nodeId}`,
    `--data-dir=${dataDir}`,
    `--raft-port=${firstPort}`,
    `--rpc-port=${firstPort + 1}`,
    `--http-port=${firstPort + 2}`,
    `--peers=${peers.join(",")}`,
    // Long timeouts prevent elections on a busy machine.
    "--election-millis-min=2000",
    "--election-millis-max=4000"
  ]
})

/** The output of each node, across restarts. */
export const logs = new Map<string, string>()

const children = new Set<ChildProcess>()

const timeoutMillis = 180_000

/** Polls a condition in another process until it holds. */
export const until = async (what: string, condition: () => Promise<boolean> | boolean): Promise<void> => {
  const endsAt = Date.now() + timeoutMillis
  while (!await condition()) {
    if (Date.now() > endsAt) throw new Error(`not within ${timeoutMillis / 1000} s: ${what}`)
    await setTimeout(50)
  }
}

/** Runs a CLI command and returns its stdout. */
export const runCommand = async ({ directory }: Release, ...args: ReadonlyArray<string>): Promise<string> =>
  (await promisify(execFile)(process.execPath, [`${directory}/bin/holdfast.js`, ...args])).stdout

const isReady = async ({ http }: Node): Promise<boolean> => fetch(`${http}/readyz`).then(({ ok }) => ok, () => false)

/** Starts a node on its existing data and waits until it is ready. Returns a function that stops it. */
export const startNode = async (node: Node, release: Release): Promise<() => Promise<void>> => {
  let log = logs.get(node.nodeId) ?? ""
  const child = spawn(process.execPath, [`${release.directory}/bin/holdfast.js`, "start", ...node.flags])
  children.add(child)
  for (const output of [child.stdout, child.stderr]) output.on("data", (text) => logs.set(node.nodeId, log += text))
  const fail = (reason: string): never => {
    throw new Error(`${node.nodeId} of ${release.version} ${reason}`)
  }
  await until(`${node.nodeId} is ready`, () => child.exitCode === null ? isReady(node) : fail("has exited"))
    .catch((error) => fail(error.message))
  return async () => {
    if (child.exitCode !== null) fail("exited unexpectedly")
    child.kill("SIGTERM")
    const [code] = await once(child, "exit")
    children.delete(child)
    if (code !== 0) fail(`exited with ${code}`)
  }
}

export interface Program {
  readonly name: string
  readonly send: (line: string) => void
}

/** Starts a test program, and appends its reports to `facts`. */
export const startProgram = async (
  name: string,
  { directory, library }: Release,
  nodes: ReadonlyArray<string>,
  facts: Array<Fact>,
  ...keyFile: ReadonlyArray<string>
): Promise<Program> => {
  const main = `${import.meta.dirname}/program/main.ts`
  const child = spawn(process.execPath, [main, `${directory}/${library}`, name, nodes.join(","), ...keyFile], {
    stdio: ["pipe", "pipe", "inherit"]
  })
  children.add(child)
  createInterface({ input: child.stdout }).on("line", (line) => facts.push(JSON.parse(line)))
  const hasStarted = () => facts.some(({ did, program }) => program === name && did === "started")
  await until(`${name} holds its locks`, () => hasStarted() || child.exitCode !== null)
  if (!hasStarted()) throw new Error(`${name} has exited`)
  return { name, send: (line) => child.stdin.write(`${line}\n`) }
}

export const endAll = (): void => {
  for (const child of children) child.kill("SIGKILL")
}
