/**
 * A deployment may replace a package's files under a running program, which must then keep its locks.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { rmSync, writeFileSync } from "node:fs"
import { createServer, request } from "node:http"
import { join } from "node:path"
import { listen } from "../../support/Listener.ts"
import { type Command, finish, start, untilPrints } from "../../support/Process.ts"
import { relayTo } from "../../support/Relay.ts"
import type { Nodes } from "./programs.ts"
import { nodeBinary, type Project } from "./projects.ts"

const ttlMillis = 10_000

/** Holds a lock until its input ends. Exits with an error if it has lost the lock. */
const holder = `const main = async ([name, node]) => {
  const client = await createClient({ nodes: [node], ttl: ${ttlMillis} })
  await client.withLock(name, () => {
    console.log("locked")
    return new Promise((resolve) => process.stdin.on("end", resolve).resume())
  })
  await client.close()
}
main(process.argv.slice(2))`

const portOf = (address: string): number => Number(address.split(":").at(-1))

/** A proxy that forces a client to fall back to plain HTTP. */
const proxyWithoutWebSockets = (port: number) =>
  listen(createServer((incoming, response) => {
    const { headers, method, url: path } = incoming
    if (headers.upgrade !== undefined) return void response.writeHead(404).end()
    const forwarded = request({ host: "127.0.0.1", port, headers, method, path }, (reply) => {
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers))
    })
    incoming.pipe(forwarded.on("error", () => response.destroy()))
  }))

/** Deletes the package under its running clients, resets their connections, and waits for longer than the TTL. */
export const assertSurvivesRemovedFiles = Effect.fnUntraced(function*({ directory }: Project, nodes: Nodes) {
  writeFileSync(join(directory, "holder.mjs"), `import { createClient } from "holdfast/promise"\n${holder}`)
  writeFileSync(join(directory, "holder.cjs"), `const { createClient } = require("holdfast/promise")\n${holder}`)
  const [rpc, http] = [yield* relayTo(portOf(nodes.rpc[0]!)), yield* relayTo(portOf(nodes.http[0]!))]
  const proxy = yield* proxyWithoutWebSockets(portOf(nodes.http[0]!))
  const [address, url] = [`127.0.0.1:${rpc.port}`, `http://127.0.0.1:${http.port}`]
  const run = ["node_modules/holdfast/bin/holdfast.js", "run", `--nodes=${address}`, `--ttl=${ttlMillis}ms`]
  const commands: ReadonlyArray<Command> = [
    ...["holder.mjs", "holder.cjs"].flatMap((file) => [[file, `${file}/rpc`, address], [file, `${file}/http`, url]]),
    [...run, "removed", "--", "sh", "-c", "echo locked; cat"]
  ]
  const holders = yield* Effect.forEach(commands, (args) => start([nodeBinary, ...args], { cwd: directory }))
  for (const each of holders) yield* untilPrints(each, /locked/)

  rmSync(join(directory, "node_modules"), { recursive: true })
  http.target = proxy.port
  for (const relay of [rpc, http]) relay.breakOpen("close")
  yield* Effect.sleep(ttlMillis + 1_000)

  for (const [at, each] of holders.entries()) {
    const { code, stderr } = yield* finish(each)
    assert.strictEqual(code, 0, `${commands[at]!.join(" ")}: ${stderr}`)
  }
  assert.isAbove(proxy.acceptedConnections(), 0)
}, Effect.scoped)
