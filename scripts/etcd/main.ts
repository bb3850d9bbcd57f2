/**
 * Checks the etcd port against the real thing: `npm run check -- etcd [PART…]`. The parts are:
 *
 * - `clients`: unmodified lock clients print the same with a cluster as with etcd, and `etcdctl lock` keeps its order
 *   while the leader is killed.
 * - `tls`: the manual's recipe for TLS and authentication.
 * - `upgrade`: clients of release 5a4fc2e keep working through a rolling upgrade.
 * - `differential`: generated request sequences get the same responses from three nodes as from etcd. One
 *   concurrent sequence for every 25 of them, with two clients at each node, must be linearizable on both.
 *
 * It needs etcd, etcdctl, Go and Maven, and exits with 77 without them. It uses python-etcd3 if that is installed, and
 * fetches the other clients. To compare with the current etcd, build `server/go.mod` and put the result on the PATH.
 */
/* oxlint-disable no-await-in-loop -- the parts and the steps of an upgrade run one at a time */
import { execFile, spawnSync } from "node:child_process"
import { once } from "node:events"
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { missing } from "../../bench/peers/System.ts"
import { problemsOf, runConcurrently, summaryOf } from "../../test/ports/ConcurrentSequences.ts"
import { etcdProtocol } from "../../test/ports/etcd/differential/Concurrent.ts"
import { compareServers } from "../../test/ports/etcd/differential/Runner.ts"
import { GrpcClient } from "../../test/ports/etcd/support/GrpcClient.ts"
import { optionsOf, usageError } from "../CommandLine.ts"
import { missingReleaseReason, released, unpackSource } from "../upgrade/release.ts"
import { currentSource, launch, type Node, startCluster, startEtcd, stopAll } from "./servers.ts"
import { buildGo, buildJava, type Command } from "./toolchains.ts"

const usage = "npm run check -- etcd [clients] [tls] [upgrade] [differential] [--sequences N] [--seed N]"
const { positionals, values } = optionsOf(usage, {
  allowPositionals: true,
  options: { sequences: { type: "string", default: "10000" }, seed: { type: "string", default: "1" } }
})
const [sequences, seed] = [Number(values.sequences), Number(values.seed)]
if (!Number.isInteger(sequences) || sequences < 1 || !Number.isInteger(seed)) usageError(usage)

const lacking = missing(["etcd", "etcdctl", "go", "mvn", "javac"])
if (lacking.length > 0) {
  console.log(`This check needs ${lacking.join(" and ")}:`)
  console.log("apt-get install etcd-client etcd-server golang-go maven default-jdk-headless python3-etcd3")
  process.exit(77)
}

const directory = mkdtempSync(join(tmpdir(), "holdfast-etcd-"))
const here = import.meta.dirname
const env = { ...process.env, ETCDCTL_API: "3" }

const report = (isOk: boolean, what: string, details = ""): void => {
  console.log(`${isOk ? "ok    " : "FAILED"} ${what}${isOk || details === "" ? "" : `\n${details}`}`)
  if (!isOk) process.exitCode = 1
}

const run = (program: string, args: ReadonlyArray<string>, more: NodeJS.ProcessEnv = {}) =>
  new Promise<{ readonly isOk: boolean; readonly stdout: string; readonly stderr: string }>((resolve) =>
    execFile(
      program,
      args,
      { cwd: directory, env: { ...env, ...more }, timeout: 300_000 },
      (error, stdout, stderr) => resolve({ isOk: error === null, stdout, stderr })
    )
  )

const mustRun = async (...args: Parameters<typeof run>): Promise<string> => {
  const { isOk, stderr, stdout } = await run(...args)
  if (!isOk) throw new Error(`${args[0]} ${args[1].join(" ")} failed: ${stderr}`)
  return stdout
}

const cached = <A>(make: () => A): () => A => {
  let value: A | undefined
  return () => value ??= make()
}

const goClient = cached(() => buildGo(join(here, "go"), directory))
const jetcd = cached(() => buildJava(join(here, "java"), directory))
const releasedSource = cached(() => unpackSource(released.third, directory))
const threeOf = (source: string) => startCluster(directory, [source, source, source])
const endpointsOf = (nodes: ReadonlyArray<Node>): string => nodes.map(({ etcd }) => etcd).join()

/** Debian's package is for its own Python. */
const python = ["/usr/bin/python3", "python3"].find((path) => spawnSync(path, ["-c", "import etcd3"]).status === 0)

const goParts = ["mutexes", "lost lease", "elections", "by hand"]

/** What each client prints. A failure is part of its output. */
const outputsOf = async (endpoints: string, parts: ReadonlyArray<string>): Promise<ReadonlyMap<string, string>> => {
  const [first = ""] = endpoints.split(",")
  const go = await goClient()
  const commands = [
    ...parts.map((part) => [`Go, ${part}`, ...go, endpoints, part]),
    ...parts.includes("recipes") ? [["jetcd", ...await jetcd(), endpoints]] : [],
    ["npm's etcd3", process.execPath, "npm-etcd3.js", first],
    ...python === undefined ? [] : [["python-etcd3", python, join(here, "python-etcd3.py"), first]]
  ]
  const outputs = new Map<string, string>()
  for (const [client, program, ...args] of commands) {
    const { isOk, stdout } = await run(program!, args)
    outputs.set(client!, stdout.replaceAll(/^\{"level".*\n/gm, "") + (isOk ? "" : "exited with an error"))
  }
  return outputs
}

const installClients = cached(async () => {
  writeFileSync(join(directory, "package.json"), `{ "type": "module" }`)
  cpSync(join(here, "npm-etcd3.js"), join(directory, "npm-etcd3.js"))
  await Promise.all([
    goClient(),
    mustRun("npm", ["install", "--loglevel=error", "--no-audit", "--no-fund", "etcd3@1.1.2"])
  ])
})

const compareClients = async (endpoints: string, parts: ReadonlyArray<string>, where: string): Promise<void> => {
  await installClients()
  const [expected, actual] = await Promise.all([
    outputsOf(await startEtcd(directory), parts),
    outputsOf(endpoints, parts)
  ])
  for (const [client, output] of expected) {
    const isSame = output === actual.get(client) && !output.endsWith("exited with an error")
    report(isSame, `${client} ${where}`, `etcd:\n${output}\nHoldfast:\n${actual.get(client)}`)
  }
}

/** Queues four `etcdctl lock`, runs `disturb` while the first one holds the lock, and checks their order and tokens. */
const checkQueue = async (nodes: ReadonlyArray<Node>, what: string, disturb: () => Promise<void>): Promise<void> => {
  const place = mkdtempSync(join(directory, "queue-"))
  const work = `echo "$0 begins $ETCD_LOCK_REV" >> log; until [ -e go ]; do sleep 0.1; done; echo "$0 ends" >> log`
  const names = ["first", "second", "third", "fourth"]
  const claims = async (): Promise<number> => {
    const view = await (await fetch(`http://${nodes[0]!.http}/v1/locks/turns`)).json()
    const { holders, queueLength } = view as { readonly holders: Array<unknown>; readonly queueLength: number }
    return holders.length + queueLength
  }
  const exits = []
  let errors = ""
  for (const [at, name] of names.entries()) {
    const args = ["--endpoints", endpointsOf(nodes), "lock", "--ttl=120", "turns", "--", "sh", "-c", work, name]
    const command = launch("etcdctl", args, { env, cwd: place, stdio: ["ignore", "ignore", "pipe"], timeout: 300_000 })
    command.stderr!.on("data", (text) => errors += text)
    exits.push(once(command, "exit"))
    while (command.exitCode === null && await claims() <= at) await setTimeout(50)
  }
  // etcd's client does not retry the transaction that creates its key, so the last response must have arrived.
  await setTimeout(2_000)
  await disturb()
  writeFileSync(join(place, "go"), "")
  const codes = (await Promise.all(exits)).map(([code]) => code)
  const log = readFileSync(join(place, "log"), "utf8")
  const tokens = Array.from(log.matchAll(/\d+/g), Number)
  const isOrdered = log.replaceAll(/ \d+/g, "") === names.map((name) => `${name} begins\n${name} ends\n`).join("") &&
    tokens.every((token, at) => token > (tokens[at - 1] ?? 0) && Number.isSafeInteger(token))
  report(
    isOrdered && codes.every((code) => code === 0),
    `four etcdctl lock in order ${what}`,
    `${log}exit codes: ${codes}\n${errors}`
  )
}

const clients = async (): Promise<void> => {
  const nodes = await threeOf(currentSource)
  await compareClients(endpointsOf(nodes), [...goParts, "recipes"], "prints the same as with etcd")
  const { leaderId } = await (await fetch(`http://${nodes[0]!.http}/cluster/status`)).json() as {
    readonly leaderId: string
  }
  const leader = nodes[Number(leaderId.slice(1))]!
  const endpoints = endpointsOf([leader, ...nodes.filter((node) => node !== leader)])
  const holders = await Promise.all([
    holdLock("Go", [...await goClient(), endpoints, "failover"]),
    holdLock("jetcd", [...await jetcd(), endpoints, "failover"])
  ])
  await checkQueue(nodes, "while the leader is killed", async () => {
    await leader.kill()
    await setTimeout(4_000)
  })
  await Promise.all(holders.map((check) => check()))
}

/** Starts a client that acquires a lock. The returned function checks that the client still holds it. */
const holdLock = async (client: string, [program, ...args]: Command): Promise<() => Promise<void>> => {
  const child = launch(program, args, { stdio: ["pipe", "pipe", "ignore"], timeout: 300_000 })
  let output = ""
  const closed = once(child, "close")
  await Promise.race([once(child.stdout!.on("data", (text) => output += text), "data"), closed])
  return async () => {
    child.stdin!.on("error", () => {}).end("\n")
    await closed
    report(output === "ready\nkeys: 1\n", `${client} keeps its lock when the leader is killed`, output)
  }
}

const tls = async (): Promise<void> => {
  const holdfast = (args: ReadonlyArray<string>, more?: NodeJS.ProcessEnv) =>
    mustRun(process.execPath, [join(currentSource, "src/cli/main.ts"), ...args], more)
  const keyFile = join(directory, "cluster.pem")
  await holdfast(["cluster-key", "new", keyFile, "--host", "127.0.0.1"])
  writeFileSync(join(directory, "certificate.pem"), await holdfast(["cluster-key", "show", keyFile]))
  const [node] = await startCluster(directory, [currentSource], { flags: [`--cluster-key-file=${keyFile}`] })
  const operator = { HOLDFAST_CLUSTER_KEY_FILE: keyFile, HOLDFAST_NODES: node!.rpc }
  const { key } = JSON.parse(await holdfast(["key", "new", "reports", "--allow", "acquire:jobs/*", "--json"], operator))
  const lock = (name: string, ...login: ReadonlyArray<string>) =>
    run("etcdctl", [
      `--endpoints=https://${node!.etcd}`,
      "--cacert=certificate.pem",
      ...login,
      "lock",
      name,
      "echo",
      "locked"
    ])
  const allowed = await lock("jobs/report", `--user=any:${key}`)
  report(allowed.stdout === "locked\n", "etcdctl lock over TLS with an access key", allowed.stderr)
  const [forbidden, anonymous] = [await lock("other", `--user=any:${key}`), await lock("jobs/report")]
  report(
    !forbidden.isOk && forbidden.stderr.includes("PermissionDenied"),
    "a lock without permission is denied",
    forbidden.stderr
  )
  report(
    !anonymous.isOk && anonymous.stderr.includes("Unauthenticated"),
    "a client without a key is denied",
    anonymous.stderr
  )
}

const upgrade = async (): Promise<void> => {
  const reason = missingReleaseReason()
  if (reason !== null) return console.log(reason)
  const nodes = await threeOf(releasedSource())
  await checkQueue(nodes, "through a rolling upgrade", async () => {
    for (const node of nodes.slice(0, 2)) await node.restart(currentSource)
    await compareClients(endpointsOf(nodes), goParts, "works in a mixed cluster")
    await nodes[2]!.restart(currentSource)
    await mustRun("etcdctl", ["--endpoints", nodes[2]!.etcd, "lock", "after the upgrade", "true"])
  })
}

const differential = async (): Promise<void> => {
  const connect = (nodes: ReadonlyArray<Pick<Node, "etcd">>) => nodes.map(({ etcd }) => new GrpcClient(etcd))
  const [etcd, nodes, old] = await Promise.all([
    startEtcd(directory),
    startCluster(directory, [currentSource, currentSource, currentSource], { electionMillis: 8_000 }),
    missingReleaseReason() === null ? startCluster(directory, [releasedSource()]) : undefined
  ])
  const servers = {
    holdfast: connect(nodes),
    etcd: connect([{ etcd }, { etcd }]),
    ...(old && { released: connect(old) })
  }
  const { compared, events, failures, rejected, repeated, replayed } = await compareServers(servers, {
    seed,
    sequences,
    concurrency: 64
  })
  const name = `etcd ${/Version: (\S+)/.exec(await mustRun("etcd", ["--version"]))?.[1]}`
  report(failures.length === 0, `${sequences} sequences from seed ${seed} match ${name}`, failures.join("\n\n"))
  console.log(`       ${compared} responses and ${events} events compared; ${replayed} rejections replayed on 5a4fc2e`)
  if (repeated > 0) console.log(`       ${repeated} sequences were repeated because a server was unavailable`)
  for (const [message, count] of rejected) console.log(`       ${count} rejected: ${message}`)
  for (const server of ["etcd", "holdfast"] as const) {
    const options = { seed, sequences: Math.ceil(sequences / 25), concurrency: 16 }
    const result = await runConcurrently(etcdProtocol(servers[server]), options)
    const problems = problemsOf(result)
    const what = `${options.sequences} concurrent sequences are linearizable on ${server}: ${summaryOf(result)}`
    report(problems.length === 0, what, problems.join("\n\n"))
  }
  for (const client of Object.values(servers).flat()) client.close()
}

const parts: Readonly<Record<string, () => Promise<void>>> = { clients, tls, upgrade, differential }

try {
  const unknown = positionals.find((name) => !Object.hasOwn(parts, name))
  if (unknown !== undefined) usageError(usage, `There is no part ${unknown}.`)
  for (const name of positionals.length === 0 ? Object.keys(parts) : positionals) {
    await parts[name]!().catch((error) => report(false, name, error instanceof Error ? error.stack : String(error)))
    await stopAll()
  }
} finally {
  rmSync(directory, { recursive: true, force: true })
}
