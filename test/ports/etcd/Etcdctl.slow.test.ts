/** The installed `etcdctl` behaves the same with a node as with etcd. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { has } from "../../support/Prerequisite.ts"
import { tempDir } from "../../support/TempDir.ts"
import { ctl, holdfast, realEtcd } from "./support/Endpoints.ts"

/** Prints its argument and its lock, and reports an overlap with another command. */
const script = (seconds: number) =>
  Effect.map(tempDir, (place) => {
    const path = join(place, "work.sh")
    const work = `#!/bin/sh\nmkdir ${place}/busy || echo "two at a time"\necho "$1" "\${ETCD_LOCK_KEY%/*}"\n` +
      `sleep ${seconds}\nrmdir ${place}/busy\n`
    writeFileSync(path, work, { mode: 0o755 })
    return path
  })

const inTurn = Effect.fnUntraced(function*(at: string) {
  const work = yield* script(0.1)
  const run = (name: string) => ctl(at, "lock", "jobs/report", work, name)
  const answers = yield* Effect.forEach(["a", "b", "c", "d"], run, { concurrency: 4 })
  return answers.map(({ code, stdout }) => `${code} ${stdout}`)
})

/** Kills a holder and a waiter, so that their leases expire. */
const losses = Effect.fnUntraced(function*(at: string) {
  const [long, short] = [yield* script(5), yield* script(0)]
  const holder = yield* Effect.forkChild(ctl(at, "lock", "--ttl=2", "lost", long, "dies"))
  yield* Effect.sleep(600)
  const waiter = yield* Effect.forkChild(ctl(at, "lock", "--ttl=2", "lost", short, "goes away"))
  yield* Effect.sleep(300)
  const last = yield* Effect.forkChild(ctl(at, "lock", "lost", short, "comes last"))
  yield* Effect.sleep(300)
  yield* Fiber.interruptAll([holder, waiter])
  const { code, stdout } = yield* Fiber.join(last)
  return `${code} ${stdout}`
})

it.live.runIf(has("etcd", "etcdctl"))(
  "`etcdctl lock` runs commands one at a time, and passes the lock on after its holder and a waiter are killed",
  () =>
    Effect.gen(function*() {
      const [ours, theirs] = [yield* holdfast, yield* realEtcd]
      const run = ({ at }: { readonly at: string }) => Effect.all([inTurn(at), losses(at)])
      const expected = [["a", "b", "c", "d"].map((name) => `0 ${name} jobs/report\n`), "0 comes last lost\n"]
      assert.deepStrictEqual(yield* Effect.forEach([ours, theirs], run, { concurrency: 2 }), [expected, expected])
    })
)
