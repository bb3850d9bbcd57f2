/**
 * `npm run check -- redis`: checks the Redis port against real servers and unmodified clients.
 *
 * - `clients`: each lock library must get the same results from a real Redis and from a cluster.
 * - `failover`: sentinel and cluster clients keep their locks when their node is partitioned or killed.
 * - `tls`: the recipe of docs/redis.md for TLS and authentication.
 * - `differential`: generated command sequences, against `redis-server` and the Redis 8 that `REDIS_8` names.
 *
 * The npm clients are installed for the run; `--newest` takes their latest releases. `PYTHON` may name a Python with
 * another redis-py.
 */
/* oxlint-disable no-await-in-loop -- the parts share the machine, so they run one at a time */
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { runDifferential } from "../../test/ports/redis/differential/Runner.ts"
import { optionsOf, usageError } from "../CommandLine.ts"
import { withCluster } from "../package/cluster.ts"
import { runIn } from "../package/Command.ts"
import { missingReleaseReason, released, unpackSource } from "../upgrade/release.ts"
import { startNodes, startRedis, stopAll } from "./processes.ts"

const usage = "npm run check -- redis [--only clients|failover|tls|differential] [--sequences N] [--seed N] [--newest]"

const { values: options } = optionsOf(usage, {
  options: {
    newest: { type: "boolean", default: false },
    only: { type: "string", multiple: true },
    sequences: { type: "string", default: "10000" },
    seed: { type: "string", default: "1" }
  }
})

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

const root = join(import.meta.dirname, "../..")
const cli = join(root, "bin/holdfast.js")
const directory = mkdtempSync(join(tmpdir(), "holdfast-redis-"))
const run = runIn(directory)

/** Debian's package is installed only for Debian's Python. */
const python = [process.env["PYTHON"] ?? "", "/usr/bin/python3", "python3"]
  .find((path) => path !== "" && spawnSync(path, ["-c", "import redis"]).status === 0)

const install = (): void => {
  writeFileSync(join(directory, "package.json"), `{ "type": "module" }`)
  const specifiers = Object.entries(packages).map(([name, pinned]) =>
    `${name}@npm:${options.newest ? newestOf(name, pinned) : pinned}`
  )
  // Two libraries declare older clients as peers, and work with these.
  run("npm", "install", "--loglevel=error", "--legacy-peer-deps", "--no-audit", "--no-fund", ...specifiers)
  symlinkSync(root, join(directory, "node_modules/holdfast"))
  for (const file of ["stories.js", "story.py", "failover.js", "failover.py", "tls.js"]) {
    cpSync(join(import.meta.dirname, file), join(directory, file))
  }
}

const clients = async (): Promise<void> => {
  const resultsAt = (port: number): Readonly<Record<string, unknown>> => ({
    ...JSON.parse(run("node", "--no-deprecation", "stories.js", `${port}`)),
    ...python === undefined ? {} : JSON.parse(run(python, "story.py", `${port}`))
  })
  const [redis, nodes] = await Promise.all([startRedis("redis-server"), startNodes(directory, cli, 3)])
  const [expected, actual] = [resultsAt(redis), resultsAt(nodes[1]!.redis)]
  for (const [client, result] of Object.entries(expected)) {
    const isSame = isDeepStrictEqual(result, actual[client])
    console.log(`${isSame ? "same " : "OTHER"} ${client}`)
    if (isSame) continue
    process.exitCode = 1
    console.log(`  Redis:    ${JSON.stringify(result)}\n  Holdfast: ${JSON.stringify(actual[client])}`)
  }
}

/** The clients start at the first of `ports`. */
const survive = async (ports: ReadonlyArray<string>, fault: () => Promise<unknown>): Promise<void> => {
  const programs = [["node", "failover.js"], ...python === undefined ? [] : [[python, "failover.py"]]]
  const children = programs.map(([program = "", script = ""]) =>
    spawn(program, [script, ...ports], { cwd: directory, stdio: ["pipe", "pipe", "inherit"], timeout: 180_000 })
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

const failover = (): Promise<void> =>
  withCluster(directory, async ({ http, redis }, nodes) => {
    const ports = redis.map((address) => address.split(":")[1]!)
    const isolateFirst = (cut: boolean) =>
      Promise.all(
        nodes.slice(1).map(async ({ nodeId }) => {
          const body = JSON.stringify({ a: nodes[0]!.nodeId, b: nodeId, cut })
          const request = { method: "POST", headers: { "content-type": "application/json" }, body }
          const response = await fetch(`http://${http[0]}/dev/links`, request)
          if (!response.ok) throw new Error(`could not change a link: ${await response.text()}`)
        })
      )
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
  const { redis, rpc } = (await startNodes(directory, cli, 1, ["--cluster-key-file", keyFile]))[0]!
  const operator = [`HOLDFAST_CLUSTER_KEY_FILE=${keyFile}`, `HOLDFAST_NODES=127.0.0.1:${rpc}`]
  const { key } = JSON.parse(
    run("env", ...operator, "node", cli, "key", "new", "jobs", "--may", "acquire:jobs/*", "--json")
  )
  const redisCli = ["redis-cli", "--tls", "--cacert", "certificate.pem", "-p", `${redis}`]
  const reply = run("env", `REDISCLI_AUTH=${key}`, ...redisCli, "SET", "jobs/cli", "v", "NX", "EX", "60")
  if (reply.trim() !== "OK") throw new Error(`redis-cli over TLS: ${reply}`)
  run("env", `KEY=${key}`, "node", "tls.js", `${redis}`)
  if (python !== undefined) run("env", `KEY=${key}`, python, "-c", pythonOverTls, `${redis}`)
  console.log(`ok    TLS with an access key: redis-cli, ioredis, node-redis${python === undefined ? "" : ", redis-py"}`)
}

/** The sequences are divided between the Redis versions. */
const differential = async (): Promise<void> => {
  const redis8 = process.env["REDIS_8"]
  if (redis8 === undefined) console.log("REDIS_8 is not set, so only the redis-server on the PATH is compared.")
  const programs = ["redis-server", ...redis8 === undefined ? [] : [redis8]]
  const withoutRelease = missingReleaseReason()
  if (withoutRelease !== null) console.log(`Rejections are not compared with an earlier release. ${withoutRelease}`)
  const [nodes, [earlier]] = await Promise.all([
    startNodes(directory, cli, 3),
    withoutRelease === null
      ? startNodes(directory, join(unpackSource(released.third, directory), "src/cli/main.ts"), 1)
      : []
  ])
  const sequences = Math.ceil(Number(options.sequences) / programs.length)
  for (const [at, program] of programs.entries()) {
    const servers = {
      redis: await startRedis(program),
      holdfast: nodes.map(({ redis }) => redis),
      ...earlier && { released: earlier.redis }
    }
    const firstSeed = Number(options.seed) + at * sequences
    const report = await runDifferential(servers, { firstSeed, sequences, concurrency: 96 })
    const version = /v=(\S+)/.exec(run(program, "--version"))?.[1]
    const totals = `${report.sequences} sequences, ${report.commands} commands`
    console.log(`${report.failures.length === 0 ? "same " : "OTHER"} Redis ${version}: ${totals}`)
    for (const [note, count] of [...report.counts].toSorted()) console.log(`${String(count).padStart(9)} ${note}`)
    for (const failure of report.failures) console.log(failure)
    if (report.failures.length > 0) process.exitCode = 1
  }
}

const parts: Readonly<Record<string, () => Promise<void>>> = { clients, failover, tls, differential }

try {
  const chosen = options.only ?? Object.keys(parts)
  const areCounts = [options.sequences, options.seed].every((text) => /^[1-9]\d*$/.test(text))
  if (!areCounts || !chosen.every((name) => Object.hasOwn(parts, name))) usageError(usage)
  if (chosen.some((name) => name !== "differential")) install()
  for (const name of chosen) await parts[name]!().finally(stopAll)
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
} finally {
  rmSync(directory, { recursive: true, force: true })
}
