/**
 * `npm run check -- redis`: checks the Redis port against real servers and unmodified clients.
 *
 * - `clients`: each lock library must get the same results from a real Redis and from a cluster.
 * - `failover`: sentinel and cluster clients keep their locks when their node is partitioned or killed. This part
 *   runs under `holdfast dev`, so it also checks `FLUSHDB`.
 * - `tls`: the recipe of docs/reference/redis.md for TLS and authentication.
 * - `upgrade`: during a rolling upgrade, locks survive, and what release 5a4fc2e answered correctly stays accepted.
 * - `differential`: generated command sequences, against `redis-server` and the Redis 8 that `REDIS_8` names. A
 *   tenth as many concurrent sequences must be linearizable on each server.
 *
 * The clients are installed for the run, which needs Go 1.26, Maven and Python. `--newest` takes the latest releases
 * of the npm clients. `PYTHON` may name a Python with another redis-py.
 */
/* oxlint-disable no-await-in-loop -- the parts share the machine, so they run one at a time */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import { missing } from "../../bench/peers/System.ts"
import { problemsOf, runConcurrently, summaryOf } from "../../test/ports/ConcurrentSequences.ts"
import { redisProtocol } from "../../test/ports/redis/differential/Concurrent.ts"
import { runPipelines } from "../../test/ports/redis/differential/Pipelines.ts"
import { runDifferential, type Servers } from "../../test/ports/redis/differential/Runner.ts"
import { optionsOf, usageError } from "../CommandLine.ts"
import { currentSource, type Node, startCluster, stopAll } from "../etcd/servers.ts"
import { buildGo, buildJava, type Command } from "../etcd/toolchains.ts"
import { withCluster } from "../package/cluster.ts"
import { runIn } from "../package/Command.ts"
import { missingReleaseReason, released, unpackSource } from "../upgrade/release.ts"
import { send, startRedis } from "./server.ts"

const usage = "npm run check -- redis [--only clients|failover|tls|upgrade|differential] [--sequences N] [--seed N] " +
  "[--newest]"

const { values: options } = optionsOf(usage, {
  options: {
    newest: { type: "boolean", default: false },
    only: { type: "string", multiple: true },
    sequences: { type: "string", default: "10000" },
    seed: { type: "string", default: "1" }
  }
})

const [sequences, seed] = [Number(options.sequences), Number(options.seed)]

/** The number of concurrent sequences, and of those in a mixed cluster. */
const shortRun = Math.ceil(sequences / 10)

/** By the names under which the scripts import them. */
const packages: Readonly<Record<string, string>> = {
  ioredis: "ioredis@5.11.1",
  ioredis6: "ioredis@6.2.0",
  redis: "redis@6.4.0",
  redlock4: "redlock@4.2.0",
  redlock5: "redlock@5.0.0-beta.2",
  "redis-semaphore": "redis-semaphore@5.8.0",
  "@redis-kit/lock": "@redis-kit/lock@0.1.0-3",
  "@microfleet/ioredis-lock": "@microfleet/ioredis-lock@6.0.1",
  "@sesamecare-oss/redlock": "@sesamecare-oss/redlock@1.4.0",
  "redlock-universal": "redlock-universal@0.8.5",
  "node-redis-warlock": "node-redis-warlock@1.0.2",
  "redis-lock": "redis-lock@1.0.0"
}

/** A name that ends in a digit keeps its major version. */
const newestOf = (name: string, pinned: string): string =>
  /\d$/.test(name) ? pinned.replace(/@(?=\d)/, "@^") : `${name}@latest`

const lacking = missing(["redis-server", "go", "mvn", "javac", "python3"])
if (lacking.length > 0) {
  console.log(`This check needs ${lacking.join(" and ")}.`)
  process.exit(77)
}

const cli = join(currentSource, "bin/holdfast.js")
const directory = mkdtempSync(join(tmpdir(), "holdfast-redis-"))
const run = runIn(directory)

const python = process.env["PYTHON"] ?? join(directory, "python/bin/python")

/** The Go and Java programs, which take `story PORT` or `failover PORT…`. */
let compiled: ReadonlyArray<Command> = []

const report = (isOk: boolean, what: string, details = ""): void => {
  console.log(`${isOk ? "ok    " : "FAILED"} ${what}${isOk || details === "" ? "" : `\n${details}`}`)
  if (!isOk) process.exitCode = 1
}

const install = async (): Promise<void> => {
  const here = import.meta.dirname
  compiled = await Promise.all([buildGo(join(here, "go"), directory), buildJava(join(here, "java"), directory)])
  if (process.env["PYTHON"] === undefined) {
    run("python3", "-m", "venv", "python")
    run(python, "-m", "pip", "install", "--quiet", "redis==8.1.0")
  }
  writeFileSync(join(directory, "package.json"), `{ "type": "module" }`)
  const specifiers = Object.entries(packages).map(([name, pinned]) =>
    `${name}@npm:${options.newest ? newestOf(name, pinned) : pinned}`
  )
  // Two libraries declare older clients as peers, and work with these.
  run("npm", "install", "--loglevel=error", "--legacy-peer-deps", "--no-audit", "--no-fund", ...specifiers)
  symlinkSync(currentSource, join(directory, "node_modules/holdfast"))
  for (const file of ["stories.js", "story.py", "failover.js", "failover.py", "tls.js"]) {
    cpSync(join(here, file), join(directory, file))
  }
}

const threeOf = (source: string): Promise<ReadonlyArray<Node>> =>
  startCluster(directory, [source, source, source], { electionMillis: 8_000 })

const portsOf = (nodes: ReadonlyArray<Node>): ReadonlyArray<number> => nodes.map(({ redisPort }) => redisPort)

const releasedSource = (): string => unpackSource(released.third, mkdtempSync(join(directory, "release-")))

const expectReplies = (what: string, actual: unknown, expected: unknown): void =>
  report(isDeepStrictEqual(actual, expected), what, `${JSON.stringify(actual)}, not ${JSON.stringify(expected)}`)

const clients = async (): Promise<void> => {
  const programs: ReadonlyArray<Command> = [
    ["node", "--no-deprecation", "stories.js"],
    [python, "story.py"],
    ...compiled.map((command): Command => [...command, "story"])
  ]
  const resultsAt = (port: number): Readonly<Record<string, unknown>> =>
    Object.assign({}, ...programs.map((command) => JSON.parse(run(...command, `${port}`))))
  const [redis, nodes] = await Promise.all([startRedis("redis-server"), threeOf(currentSource)])
  const [expected, actual] = [resultsAt(redis), resultsAt(nodes[1]!.redisPort)]
  for (const [client, result] of Object.entries(expected)) {
    const details = `  Redis:    ${JSON.stringify(result)}\n  Holdfast: ${JSON.stringify(actual[client])}`
    report(isDeepStrictEqual(result, actual[client]), `${client} gets the same results as from Redis`, details)
  }
}

/** The clients start at the first of `ports`. */
const survive = async (ports: ReadonlyArray<string>, fault: () => Promise<unknown>): Promise<void> => {
  const programs: ReadonlyArray<Command> = [
    ["node", "failover.js"],
    [python, "failover.py"],
    ...compiled.map((command): Command => [...command, "failover"])
  ]
  const children = programs.map(([program, ...args]) =>
    spawn(program, [...args, ...ports], { cwd: directory, stdio: ["pipe", "pipe", "inherit"], timeout: 180_000 })
  )
  const exits = children.map((child) => once(child, "close"))
  await Promise.all(children.map(({ stdout }, at) => Promise.race([once(stdout, "data"), exits[at]])))
  await fault()
  for (const { stdin, stdout } of children) {
    stdout.pipe(process.stdout, { end: false })
    stdin.on("error", () => {}).write("\n")
  }
  if ((await Promise.all(exits)).some(([code]) => code !== 0)) process.exitCode = 1
}

const post = async (url: string, body: object): Promise<unknown> => {
  const headers = { "content-type": "application/json" }
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(body) })
  const text = await response.text()
  if (!response.ok) throw new Error(`${url} returned ${response.status}: ${text}`)
  return text === "" ? null : JSON.parse(text)
}

/** Locks are acquired at one node and flushed at another. */
const flush = async ([first = 0, second = 0]: ReadonlyArray<number>, http: string): Promise<void> => {
  const native = await post(`http://${http}/v1/locks/native/acquire`, { ttlMs: 600_000 })
  const acquire = [["SET", "flushed", "v", "NX"], ["GET", "holdfast:token:flushed"]]
  const [, before] = await send(first, ...acquire, ["SELECT", "1"], ["SET", "kept", "v", "NX"])
  const read = ["MGET", "flushed", "native", "db1:kept"]
  const replies = await send(second, ["FLUSHDB"], read, ["FLUSHALL"], read)
  const held = `$=holdfast:${(native as { readonly token: number }).token}`
  const expected = ["+OK", ["$-1", held, "$=v"], "+OK", ["$-1", held, "$-1"]]
  expectReplies("FLUSHDB and FLUSHALL release only the Redis locks of their databases", replies, expected)
  const [, after] = await send(first, ...acquire)
  report(Number(after!.slice(2)) > Number(before!.slice(2)), "tokens rise after a flush", `${before}, then ${after}`)
}

const failover = (): Promise<void> =>
  withCluster(directory, async ({ http, redis }, nodes) => {
    const ports = redis.map((address) => address.split(":")[1]!)
    const isolateFirst = (cut: boolean) =>
      Promise.all(
        nodes.slice(1).map(({ nodeId }) => post(`http://${http[0]}/dev/links`, { a: nodes[0]!.nodeId, b: nodeId, cut }))
      )
    await flush(ports.map(Number), http[0]!)
    console.log("With a partitioned node:")
    await survive(ports, () => isolateFirst(true))
    await isolateFirst(false)
    console.log("With a killed node:")
    await survive([ports[1]!, ports[2]!, ports[0]!], async () => process.kill(nodes[1]!.pid!, "SIGKILL"))
  })

const pythonOverTls = `
import os, sys, redis
tls = dict(password=os.environ["KEY"], ssl=True, ssl_ca_certs="certificate.pem", ssl_check_hostname=True)
assert redis.Redis("127.0.0.1", sys.argv[1], **tls).lock("jobs/python", timeout=60).acquire()
sentinel = redis.Sentinel([("127.0.0.1", sys.argv[1])], sentinel_kwargs=tls, **tls)
assert sentinel.master_for("mymaster").lock("jobs/sentinel", timeout=60).acquire()`

const tls = async (): Promise<void> => {
  const keyFile = join(directory, "cluster.pem")
  run("node", cli, "cluster-key", "new", keyFile, "--host", "127.0.0.1")
  writeFileSync(join(directory, "certificate.pem"), run("node", cli, "cluster-key", "show", keyFile))
  const [node] = await startCluster(directory, [currentSource], { flags: [`--cluster-key-file=${keyFile}`] })
  const { redisPort: redis, rpc } = node!
  const operator = [`HOLDFAST_CLUSTER_KEY_FILE=${keyFile}`, `HOLDFAST_NODES=${rpc}`]
  const { key } = JSON.parse(
    run("env", ...operator, "node", cli, "key", "new", "jobs", "--allow", "acquire:jobs/*", "--json")
  )
  const redisCli = ["redis-cli", "--tls", "--cacert", "certificate.pem", "-p", `${redis}`]
  const reply = run("env", `REDISCLI_AUTH=${key}`, ...redisCli, "SET", "jobs/cli", "v", "NX", "EX", "60")
  if (reply.trim() !== "OK") throw new Error(`redis-cli over TLS: ${reply}`)
  run("env", `KEY=${key}`, "node", "tls.js", `${redis}`)
  run("env", `KEY=${key}`, python, "-c", pythonOverTls, `${redis}`)
  report(true, "TLS with an access key: redis-cli, ioredis, node-redis, redis-py")
}

const compare = async (what: string, servers: Servers, firstSeed: number, sequences: number): Promise<void> => {
  const { commands, counts, failures } = await runDifferential(servers, { firstSeed, sequences, concurrency: 96 })
  report(failures.length === 0, `${sequences} sequences with ${commands} commands match ${what}`, failures.join("\n\n"))
  for (const [note, count] of [...counts].toSorted()) console.log(`${String(count).padStart(9)} ${note}`)
}

const upgrade = async (): Promise<void> => {
  const reason = missingReleaseReason()
  if (reason !== null) return console.log(reason)
  const source = releasedSource()
  const [redis, nodes, [earlier]] = await Promise.all([
    startRedis("redis-server"),
    threeOf(source),
    startCluster(directory, [source])
  ])
  const [old, ...upgraded] = nodes
  const read = ["MGET", "survivor", "holdfast:token:survivor"]
  const [, grant] = await send(old!.redisPort, ["SET", "survivor", "v", "NX", "EX", "3600"], read)
  for (const node of upgraded) await node.restart(currentSource)
  const servers = { redis, holdfast: portsOf(upgraded), released: earlier!.redisPort, isMixed: true }
  for (const [at, leader] of ["an old", "a new"].entries()) {
    await makeLeader(nodes, at)
    await compare(`Redis in a mixed cluster with ${leader} leader`, servers, seed + at * shortRun, shortRun)
  }
  const change = ["SET", "survivor", "w", "XX", "KEEPTTL"]
  const [rejected, unchanged] = await send(upgraded[0]!.redisPort, change, read)
  expectReplies("a mixed cluster rejects a value change", [rejected!.slice(0, 9), unchanged], ["-REJECTED", grant])
  await old!.restart(currentSource)
  // The restarted node may not have connected to every member yet.
  for (let left = 60; left > 0 && (await send(old!.redisPort, change))[0] !== "+OK"; left--) await setTimeout(500)
  const replies = await send(old!.redisPort, read, ["GETDEL", "survivor"])
  const expected = [["$=w", grant![1]], "$=w"]
  expectReplies("a lock survives the upgrade with its token, and its value can then change", replies, expected)
}

/** A transfer fails while its target is catching up. */
const makeLeader = async (nodes: ReadonlyArray<Node>, at: number): Promise<void> => {
  const url = `http://${nodes[at]!.http}/cluster`
  for (let attempts = 0; attempts < 60; attempts++) {
    const { state } = await (await fetch(`${url}/status`)).json() as { readonly state: string }
    if (state === "LEADER") return
    await post(`${url}/leader/transfer`, { to: `n${at}` }).catch(() => {})
    await setTimeout(1_000)
  }
  throw new Error(`n${at} did not become the leader`)
}

const concurrent = async (name: string, ...server: Parameters<typeof redisProtocol>): Promise<void> => {
  const result = await runConcurrently(redisProtocol(...server), { seed, sequences: shortRun, concurrency: 16 })
  const problems = problemsOf(result)
  const what = `${shortRun} concurrent sequences are linearizable on ${name}: ${summaryOf(result)}`
  report(problems.length === 0, what, problems.join("\n\n"))
  const unordered = await runPipelines(server[1], { seed, sequences: shortRun, concurrency: 16 })
  report(
    unordered.length === 0,
    `${shortRun} sequences of pipelines have a serial order on ${name}`,
    unordered.join("\n")
  )
}

/** The sequences are divided between the Redis versions. */
const differential = async (): Promise<void> => {
  const redis8 = process.env["REDIS_8"]
  if (redis8 === undefined) console.log("REDIS_8 is not set, so only the redis-server on the PATH is compared.")
  const programs = ["redis-server", ...redis8 === undefined ? [] : [redis8]]
  const withoutRelease = missingReleaseReason()
  if (withoutRelease !== null) console.log(`Rejections are not compared with an earlier release. ${withoutRelease}`)
  const [nodes, [earlier]] = await Promise.all([
    threeOf(currentSource),
    withoutRelease === null ? startCluster(directory, [releasedSource()]) : []
  ])
  const share = Math.ceil(sequences / programs.length)
  for (const [at, program] of programs.entries()) {
    const redis = await startRedis(program)
    const name = `Redis ${/v=(\S+)/.exec(run(program, "--version"))?.[1]}`
    const servers = { redis, holdfast: portsOf(nodes), ...earlier && { released: earlier.redisPort } }
    await compare(name, servers, seed + at * share, share)
    await concurrent(name, "redis", [redis])
  }
  await concurrent("Holdfast", "holdfast", portsOf(nodes))
}

const parts: Readonly<Record<string, () => Promise<void>>> = { clients, failover, tls, upgrade, differential }

try {
  const chosen = options.only ?? Object.keys(parts)
  const areCounts = [options.sequences, options.seed].every((text) => /^[1-9]\d*$/.test(text))
  if (!areCounts || !chosen.every((name) => Object.hasOwn(parts, name))) usageError(usage)
  if (chosen.some((name) => name !== "differential" && name !== "upgrade")) await install()
  for (const name of chosen) await parts[name]!().finally(stopAll)
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
} finally {
  rmSync(directory, { recursive: true, force: true })
}
