/**
 * ioredis and node-redis, in sentinel and cluster mode with default settings. Each acquires a lock at the first node.
 * After a line on stdin, each retries an extension until it succeeds. Usage: `node failover.js PORT…`
 */
// @ts-nocheck: its libraries are installed only for the check.
/* oxlint-disable no-await-in-loop -- retries */
import { once } from "node:events"
import { createRequire } from "node:module"
import { setTimeout as sleep } from "node:timers/promises"

const require = createRequire(import.meta.url)
const [Redis, nodeRedis] = [require("ioredis"), require("redis")]
const nodes = process.argv.slice(2).map((port) => ({ host: "127.0.0.1", port: Number(port) }))
const ignoreErrors = (client) => client.on("error", () => {})

const ioredis = (client) => (script, key) => client.eval(script, 1, key)
const official = async (client) => {
  await ignoreErrors(client).connect()
  return (script, key) => client.eval(script, { keys: [key] })
}

/** node-redis ignores replicas, so it needs all nodes. It starts at a random one, which has to be the first here. */
const officialCluster = async () => {
  const cluster = nodeRedis.createCluster({ rootNodes: nodes.map((socket) => ({ socket })) })
  const run = await official(cluster)
  if (cluster.masters[0].port === nodes[0].port) return run
  cluster.destroy()
  return officialCluster()
}

// In cluster mode, ioredis gets only the first node, so it must have discovered the others.
const clients = {
  "ioredis, sentinel mode": ioredis(ignoreErrors(new Redis({ sentinels: nodes, name: "mymaster" }))),
  "ioredis, cluster mode": ioredis(ignoreErrors(new Redis.Cluster([nodes[0]]))),
  "node-redis, sentinel mode": await official(nodeRedis.createSentinel({ sentinelRootNodes: nodes, name: "mymaster" })),
  "node-redis, cluster mode": await officialCluster()
}

const acquire = "return redis.call('set', KEYS[1], 'v', 'NX', 'EX', 600)"
const extend = "return redis.call('get', KEYS[1]) == 'v' and redis.call('expire', KEYS[1], 600)"

for (const [name, run] of Object.entries(clients)) await run(acquire, `${process.pid} ${name}`)
console.log("ready")
await once(process.stdin, "data")
const began = performance.now()

await Promise.all(
  Object.entries(clients).map(async ([name, run]) => {
    let result
    while (result !== 1 && performance.now() - began < 60_000) {
      result = await Promise.race([run(extend, `${process.pid} ${name}`).catch(String), sleep(15_000, "timeout")])
      if (result !== 1) await sleep(200)
    }
    const seconds = ((performance.now() - began) / 1000).toFixed(1)
    console.log(result === 1 ? `ok    ${name}: ${seconds} s` : `FAIL  ${name}: ${result}`)
    if (result !== 1) process.exitCode = 1
  })
)
process.exit()
