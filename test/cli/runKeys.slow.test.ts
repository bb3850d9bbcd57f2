/** `forget`, and the run keys in `explain` and `history`, against a real node. */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { request } from "../support/Http.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfast } from "./support/running.ts"

const post = (path: string, body: object) =>
  Effect.flatMap(RealNode.RealNode, ({ http }) => request("POST", `http://${http}/v1/locks/${path}`, body))

const acquire = (name: string, runKey: string) => post("acquire", { name, runKey, ttlMs: 60_000, label: "web1" })

const runJob = Effect.fnUntraced(function*(name: string, runKey: string, complete = true) {
  const { body: { session, token } } = yield* acquire(name, runKey)
  assert.strictEqual((yield* post("release", { name, session, token, complete })).status, 200)
})

const call = (...args: ReadonlyArray<string>) =>
  Effect.flatMap(RealNode.RealNode, ({ rpc }) => holdfast(...args, `--nodes=${rpc}`))

const keysOf = (name: string) =>
  Effect.map(
    call("history", name, "--json"),
    ({ stdout }) => (JSON.parse(stdout).completions ?? []).map(({ runKey }: { readonly runKey: string }) => runKey)
  )

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("Run keys on the command line", (it) => {
  it.effect("forget deletes one key, all keys of a lock, or those of a prefix, and no others", () =>
    Effect.gen(function*() {
      for (const name of ["a/1", "a/2", "a/22", "b"]) for (const key of ["x", "y"]) yield* runJob(name, key)
      assert.deepInclude(yield* call("forget", "a/1", "x"), { code: 0, stdout: `Forgot 1 run key of "a/1".` })
      assert.strictEqual((yield* call("forget", "a/2", "--json")).stdout.replaceAll(/\s/g, ""), `{"forgotten":2}`)
      assert.deepStrictEqual(yield* Effect.forEach(["a/1", "a/2", "a/22"], keysOf), [["y"], [], ["y", "x"]])
      const byPrefix = yield* call("forget", "--prefix", "a/")
      assert.strictEqual(byPrefix.stdout, `Forgot 3 run keys of the locks that start with "a/".`)
      assert.deepStrictEqual(yield* keysOf("b"), ["y", "x"])
      assert.strictEqual((yield* acquire("a/1", "x")).status, 200)
    }))

  it.effect("forget with an empty key or prefix is a usage error, and deletes nothing", () =>
    Effect.gen(function*() {
      yield* runJob("kept", "x")
      for (const args of [["kept", ""], ["--prefix", ""], ["--prefix"]]) {
        assert.strictEqual((yield* call("forget", ...args)).code, 64, args.join())
      }
      assert.deepStrictEqual(yield* keysOf("kept"), ["x"])
    }))

  it.effect("history shows which runs completed their keys, and explain shows the current and latest keys", () =>
    Effect.gen(function*() {
      for (const key of ["1", "2", "3", "4", "5", "6\u001B[2J"]) yield* runJob("shown", `day-${key}`)
      yield* runJob("shown", "day-7", false)
      yield* acquire("shown", "day-7")
      const { stdout: history } = yield* call("history", "shown")
      assert.match(
        history,
        /status +run key\n.* current +day-7\n.* released, not completed +day-7\n.* completed +day-6/
      )
      assert.match(history, /\n\ncompleted key +token +holder +completed\n(day-\d.* web1 +\d{4}-.*\n?){6}$/)
      assert.notInclude((yield* call("history", "shown", "--at=2001-01-01")).stdout, "day-")
      const { stdout: explained } = yield* call("explain", "shown")
      assert.match(explained, /run key\nweb1 .* day-7\n/)
      assert.match(explained, /\nday-6\S+2J .*\n(day-\d .*\n){4}and 1 more: see holdfast history\n/)
    }))
})
