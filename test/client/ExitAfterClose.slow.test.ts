/** A closed client renews the lock of its running work, but does not keep its process alive. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import * as RealNode from "../cli/support/RealNode.ts"
import { runProgram } from "../support/Process.ts"
import { optionsFor, transports } from "./Transports.ts"

const urlOf = (path: string) => JSON.stringify(new URL(`../../src/${path}`, import.meta.url).href)

/** The work of each client never ends. The program prints the number of holders, and then has nothing left to do. */
const program = `
import { Effect, ManagedRuntime } from "effect"
import { setTimeout } from "node:timers/promises"
import { LockClient } from ${urlOf("index.ts")}
import { createClient } from ${urlOf("promise.ts")}

const all = JSON.parse(process.argv[1]).map((options) => ({ ...options, ttl: 4000 }))
const withPromises = async (options, at) => {
  const client = await createClient(options)
  await new Promise((started) => client.withLock("job" + at, () => new Promise(started)))
  await client.close()
}
const withEffect = async () => {
  const runtime = ManagedRuntime.make(LockClient.layerRpc(all[0]))
  const locks = await runtime.runPromise(LockClient.use(Effect.succeed))
  const hang = (started) => Effect.uninterruptible(Effect.promise(() => new Promise(started)))
  await new Promise((started) => Effect.runFork(locks.withLock("job" + all.length)(hang(started))))
  await runtime.dispose()
}
await Promise.all([...all.map(withPromises), withEffect()])
await setTimeout(2000)
const observer = await createClient(all[0])
for (let at = 0; at <= all.length; at++) console.log((await observer.get("job" + at)).holders.length)
await observer.close()
`

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("A closed client with hung work", (it) => {
  it.effect("the lock outlasts its TTL over each transport, and the process exits", () =>
    Effect.gen(function*() {
      const node = yield* RealNode.RealNode
      const options = JSON.stringify(transports.map((transport) => optionsFor(transport, node)))
      const args = ["--input-type=module", "--eval", program, options]
      const { code, stderr, stdout } = yield* runProgram(process.execPath, args, "", { cwd: import.meta.dirname })
      assert.deepStrictEqual([code, stdout], [0, "1\n1\n1\n1\n"], stderr)
    }))
})
