/**
 * The recipes that coalesce triggers, against a real node: one run is active, one waits, and a run starts only once
 * its slot is free.
 */
import { assert, layer } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { createServer } from "node:http"
import * as RealNode from "../../cli/support/RealNode.ts"
import { request } from "../../support/Http.ts"
import { type Process, untilPrints } from "../../support/Process.ts"
import { untilResult, untilTrue } from "../../support/Until.ts"
import * as Gateway from "../conformance/Gateway.ts"
import { startExample } from "./runExample.ts"

/** Allows for a busy machine. */
const slow = 180_000

const recipes = {
  "coalesce.ts": { job: "reindex", args: (seconds: number) => [`${seconds}`] },
  "coalesce.sh": {
    job: "deploy",
    args: (seconds: number) => ["deploy", "sh", "-c", `echo with token; sleep ${seconds}`]
  }
}
type File = keyof typeof recipes

const trigger = (file: File, seconds: number, nodes?: string) =>
  RealNode.RealNode.use(({ rpc }) => startExample(file, { HOLDFAST_NODES: nodes ?? rpc }, recipes[file].args(seconds)))

const started = /with token/

const assertReturns = Effect.fnUntraced(function*(file: File) {
  const { ended, stderr, stdout } = yield* trigger(file, 0)
  assert.deepStrictEqual([(yield* ended).code, stdout()], [0, "a run is already waiting\n"], stderr())
})

const assertRuns = Effect.fnUntraced(function*({ ended, stderr, stdout }: Process) {
  assert.strictEqual((yield* ended).code, 0, stderr())
  assert.match(stdout(), started)
})

interface LockState {
  readonly holders: ReadonlyArray<{ readonly label: string; readonly token: number }>
  readonly queueLength: number
}

const untilLock = (name: string, predicate: (lock: LockState) => boolean) =>
  RealNode.RealNode.use(({ http }) => {
    const response = request("GET", `http://${http}/v1/lock?name=${name}`)
    return untilResult(Effect.map(response, ({ body }) => body as unknown as LockState), predicate)
  })

/** Starts a run that lasts until it is killed, and a second trigger, which waits. */
const activeAndWaiting = Effect.fnUntraced(function*(file: File) {
  const active = yield* Effect.tap(trigger(file, 600), (running) => untilPrints(running, started))
  const waiting = yield* trigger(file, 0)
  const { holders } = yield* untilLock(recipes[file].job, ({ queueLength }) => queueLength === 1)
  return { active, token: holders[0]!.token, waiting }
})

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("Coalesced triggers", (it) => {
  it.effect.each(["coalesce.ts", "coalesce.sh"] as const)(
    "%s lets one trigger wait for the active run, and the others return",
    (file) =>
      Effect.gen(function*() {
        const { active, waiting } = yield* activeAndWaiting(file)
        yield* assertReturns(file)
        assert.strictEqual(waiting.stdout(), "")
        yield* active.kill("SIGTERM")
        yield* assertRuns(waiting)
      }),
    slow
  )

  it.effect("coalesce.ts starts no run while the release of its slot is unconfirmed", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const node = yield* Gateway.upstream("http", Number(http.split(":")[1]))
      const gateway = yield* Gateway.serve(createServer(), node, { upgrades: "strip" })
      const delay = yield* Deferred.make<void>()
      yield* gateway.use(({ op }, forward) =>
        op === "release" ? Effect.andThen(Deferred.await(delay), forward) : forward
      )
      const waiting = yield* trigger("coalesce.ts", 0, gateway.url)
      yield* untilTrue(() => gateway.requests(/check/).length > 1 || waiting.stdout() !== "")
      yield* assertReturns("coalesce.ts")
      assert.strictEqual(waiting.stdout(), "")
      yield* Deferred.succeed(delay, undefined)
      yield* assertRuns(waiting)
    }), slow)

  it.effect("coalesce.sh starts no run while the release of its slot is unconfirmed", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const { active, token, waiting } = yield* activeAndWaiting("coalesce.sh")
      const { holders: [slot] } = yield* untilLock("deploy/next", () => true)
      const holder = Number(/pid (\d+)$/.exec(slot!.label)![1])
      const whileFrozen = Effect.gen(function*() {
        yield* active.kill("SIGTERM")
        yield* untilLock("deploy", ({ holders }) => holders.some((each) => each.token > token))
        yield* Effect.sleep("2 seconds")
        const output = waiting.stdout()
        // On a very slow machine, the slot has expired by now.
        const { body } = yield* request("POST", `http://${http}/v1/locks/check`, {
          name: "deploy/next",
          token: slot!.token
        })
        assert.isFalse(body["valid"] === true && output !== "", "the run has started while its slot is held")
      })
      const signal = (name: NodeJS.Signals) => Effect.sync(() => process.kill(holder, name))
      yield* Effect.andThen(signal("SIGSTOP"), Effect.ensuring(whileFrozen, signal("SIGCONT")))
      yield* assertRuns(waiting)
    }), slow)

  it.effect("coalesce.sh frees the slot of a trigger that is killed while it waits", () =>
    Effect.gen(function*() {
      const { active, waiting } = yield* activeAndWaiting("coalesce.sh")
      yield* waiting.kill("SIGKILL")
      yield* untilLock("deploy/next", ({ holders }) => holders.length === 0)
      yield* active.kill("SIGTERM")
      yield* assertRuns(yield* trigger("coalesce.sh", 0))
    }), slow)

  it.effect("coalesce.sh fails if it cannot ask for the slot", () =>
    Effect.gen(function*() {
      const { ended, stdout } = yield* trigger("coalesce.sh", 0, "not an address")
      assert.deepStrictEqual([(yield* ended).code, stdout()], [64, ""])
    }), slow)
})
