/**
 * A script that evaluates the output of `acquire --shell`: loops, several locks, inherited variables, ended sessions.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { perLockMax } from "../../src/lock/LockHistory.ts"
import { request } from "../support/Http.ts"
import { outputSync } from "../support/Process.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfastWith } from "./support/running.ts"

const post = (path: string, body: object) =>
  Effect.flatMap(RealNode.RealNode, ({ http }) => request("POST", `http://${http}/v1/${path}`, body))

/** A shell, with the variables that it has inherited. */
const shell = (inherited: Readonly<Record<string, string>> = {}) => {
  let variables = inherited
  const call = (...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => holdfastWith(variables, ...args, `--nodes=${rpc}`))
  const evaluate = (commands: string) => {
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`)
    const printed = outputSync("env", ["-i", ...assignments, "/bin/sh", "-c", `eval "$0"; /usr/bin/env`, commands])
    variables = Object.fromEntries([...printed.matchAll(/^(HOLDFAST_\w+)=(.*)$/gm)].map((match) => match.slice(1)))
  }
  return {
    variables: () => variables,
    acquire: (name: string, ...flags: ReadonlyArray<string>) =>
      Effect.tap(
        call("acquire", name, "--ttl=10m", "--wait=0", "--label=script", "--shell", ...flags),
        ({ stdout }) => Effect.sync(() => evaluate(stdout))
      ),
    release: (name: string) => Effect.map(call("release", name), ({ code }) => code),
    isFree: (name: string) => Effect.map(call("explain", name), ({ stdout }) => stdout.startsWith(`${name}: free`)),
    endSession: Effect.suspend(() => post("sessions/end", { session: variables["HOLDFAST_SESSION"] }))
  }
}

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("The variables of acquire --shell", (it) => {
  it.effect("a loop reuses its session, and its variables do not grow", () =>
    Effect.gen(function*() {
      const script = shell()
      const sessions = new Set<string | undefined>()
      for (let pass = 0; pass < 3; pass++) {
        assert.deepInclude(yield* script.acquire("loop"), { code: 0 })
        assert.strictEqual(yield* script.release("loop"), 0)
        sessions.add(script.variables()["HOLDFAST_SESSION"])
      }
      assert.strictEqual(sessions.size, 1)
      assert.lengthOf(script.variables()["HOLDFAST_GRANTS"]!.match(/"loop"/g)!, 1)
    }))

  it.effect("release finds each of several locks by its name, also after a failed acquire", () =>
    Effect.gen(function*() {
      const script = shell()
      yield* shell().acquire("busy")
      for (const name of ["first", "second", "third"]) yield* script.acquire(name)
      assert.strictEqual(yield* script.release("first"), 0)
      assert.deepInclude(yield* script.acquire("busy"), { code: 75 })
      assert.strictEqual(yield* script.release("third"), 0)
      assert.deepStrictEqual(yield* Effect.forEach(["first", "second", "third"], script.isFree), [true, false, true])
    }))

  it.effect("an acquire that is granted after its command has failed does not block the script's retry", () =>
    Effect.gen(function*() {
      const [script, other] = [shell(), shell()]
      yield* Effect.andThen(script.acquire("outer"), other.acquire("late"))
      assert.notStrictEqual((yield* script.acquire("late", "--permits=3")).code, 0)
      yield* other.release("late")
      const { HOLDFAST_GRANTS: record = "", HOLDFAST_SESSION: session } = script.variables()
      const late = yield* post("locks/acquire", { ...JSON.parse(record).unsettled[0], session })
      assert.strictEqual(late.status, 200)
      assert.deepInclude(yield* script.acquire("late"), { code: 0 })
      assert.deepStrictEqual(JSON.parse(script.variables()["HOLDFAST_GRANTS"]!).unsettled, [])
    }))

  it.effect("release finds a shared lock that has more holders than its history lists", () =>
    Effect.gen(function*() {
      const reader = post("locks/acquire", { name: "crowded", mode: "shared", ttlMs: 600_000 })
      yield* Effect.replicateEffect(reader, 101, { concurrency: 20 })
      const script = shell()
      yield* Effect.andThen(script.acquire("crowded", "--shared"), script.acquire("next"))
      assert.strictEqual(yield* script.release("crowded"), 0)
    }))

  it.effect("steps that inherit the variables exclude each other and their parent", () =>
    Effect.gen(function*() {
      const parent = shell()
      yield* parent.acquire("pipeline")
      const [one, other] = [shell(parent.variables()), shell(parent.variables())]
      assert.deepInclude(yield* one.acquire("database"), { code: 0 })
      assert.deepInclude(yield* other.acquire("database"), { code: 75 })
      assert.deepInclude(yield* other.acquire("pipeline"), { code: 75 })
      // The cleanup of the failed step releases nothing.
      assert.deepStrictEqual(yield* Effect.forEach(["database", "pipeline"], other.release), [64, 64])
    }))

  it.effect("an ended session is replaced if the script had released all its locks", () =>
    Effect.gen(function*() {
      const script = shell()
      for (const name of ["done/a", "done/b"]) yield* script.acquire(name)
      for (const name of ["done/a", "done/b"]) yield* script.release(name)
      yield* script.endSession
      assert.deepInclude(yield* script.acquire("done/c"), { code: 0 })
      assert.strictEqual(yield* script.release("done/c"), 0)
    }))

  it.effect("an ended session is reported once if the script still held a lock", () =>
    Effect.gen(function*() {
      const script = shell()
      for (const name of ["lost/a", "lost/b"]) yield* script.acquire(name)
      yield* script.release("lost/b")
      yield* script.endSession
      const stderr = `the session has ended, and the cluster's history shows no release of "lost/a"`
      assert.deepInclude(yield* script.acquire("lost/c"), { code: 74, stderr })
      assert.deepInclude(yield* script.acquire("lost/c"), { code: 0 })
    }))

  it.effect("an ended session is not replaced if the history has forgotten the grant", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const script = shell()
      yield* script.acquire("forgotten")
      yield* script.endSession
      for (let pass = 0; pass < perLockMax; pass++) {
        const { body } = yield* request("POST", `http://${http}/v1/locks/forgotten/acquire`, { ttlMs: 60_000 })
        yield* request("POST", `http://${http}/v1/sessions/end`, { session: body["session"] })
      }
      assert.deepInclude(yield* script.acquire("forgotten"), { code: 74 })
    }))

  it.effect("an ended session is not replaced if it was opened elsewhere, because it may have held other locks", () =>
    Effect.gen(function*() {
      const [opener, earlier] = [shell(), shell()]
      yield* opener.acquire("elsewhere/a")
      yield* earlier.acquire("elsewhere/b")
      yield* earlier.release("elsewhere/b")
      const script = shell({ ...earlier.variables(), HOLDFAST_SESSION: opener.variables()["HOLDFAST_SESSION"]! })
      yield* script.acquire("elsewhere/c")
      assert.strictEqual(yield* script.release("elsewhere/c"), 0)
      yield* script.endSession
      assert.deepInclude(yield* script.acquire("elsewhere/c"), { code: 74 })
    }))
})
