/** The TLS recipe of docs/reference/redis.md for ioredis and node-redis. Usage: `node tls.js PORT`, with `KEY` set. */
// @ts-nocheck: its libraries are installed only for the check.
import { strictEqual } from "node:assert"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"

const require = createRequire(import.meta.url)
const [Redis, { createClient }] = [require("ioredis"), require("redis")]
const [host, port] = ["127.0.0.1", Number(process.argv[2])]
const [password, ca] = [process.env.KEY, readFileSync("certificate.pem")]

const sentinel = { sentinels: [{ host, port }], name: "mymaster", enableTLSForSentinelMode: true }
const clients = [
  new Redis({ host, port, password, tls: { ca } }),
  new Redis({ ...sentinel, password, tls: { ca }, sentinelPassword: password, sentinelTLS: { ca } })
]
const replies = await Promise.all(clients.map((client, at) => client.set(`jobs/ioredis${at}`, "v", "EX", 60, "NX")))
strictEqual(replies.join(), "OK,OK")

const official = await createClient({ password, socket: { host, port, tls: true, ca } }).connect()
strictEqual(await official.set("jobs/node-redis", "v", { EX: 60, NX: true }), "OK")
process.exit()
