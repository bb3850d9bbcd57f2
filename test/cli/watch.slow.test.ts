/**
 * `holdfast watch` against a real node, and its failover to the next node.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Scope } from "effect"
import { TestConsole } from "effect/testing"
import { stripVTControlCharacters } from "node:util"
import { run } from "../../src/cli/commands/Holdfast.ts"
import { watchEvents, type WatchUpdate } from "../../src/client/RpcWatch.ts"
import { EventLog } from "../../src/node/EventLog.ts"
import { Term } from "../../src/raft/Entry.ts"
import { json, post, send } from "../ports/http/RawHttp.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { untilResult, untilTrue } from "../support/Until.ts"
import * as RealNode from "./support/RealNode.ts"

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast watch", (it) => {
  const printed = Effect.map(
    TestConsole.logLines,
    (lines) => lines.map((line) => stripVTControlCharacters(String(line)))
  )

  const hasPrinted = (count: number) => untilResult(printed, ({ length }) => length >= count)

  /**
   * With `--json` the first output is the starting position on stdout; otherwise it is the node's address on stderr.
   */
  const hasBegun = untilResult(Effect.all([TestConsole.errorLines, printed]), (lines) => lines.flat().length > 0)

  /** The output while two locks are acquired and one of them is released. */
  const watch = Effect.fnUntraced(function*(count: number, ...args: ReadonlyArray<string>) {
    const { http, rpc } = yield* RealNode.RealNode
    const postTo = (target: string, body: object) => send(Number(http.split(":")[1]), post(target, body))
    const watching = yield* Effect.forkChild(run(["watch", ...args, `--nodes=${rpc}`]))
    yield* hasBegun
    yield* postTo(`/v1/locks/jobs%2F${count}/acquire`, { ttlMs: 600_000, label: "ann" })
    const { session, token } = json(
      yield* postTo("/v1/locks/door/acquire", { ttlMs: 600_000, label: "bob", owner: "x" })
    )
    yield* postTo("/v1/locks/door/release", { session, token })
    const lines = yield* hasPrinted(count)
    yield* Fiber.interrupt(watching)
    return lines
  }, Effect.provide(TestConsole.layer, { local: true }))

  it.effect("watch prints one line per event of the locks with the prefix", () =>
    Effect.gen(function*() {
      const lines = yield* watch(2, "doo")
      assert.match(
        lines[0] ?? "",
        /^\d+\.\d +\d{4}-\d\d-\d\d \d\d:\d\d:\d\d {2}granted +door {2}bob\/x {2}token \d+ {2}waited \d+m?s$/
      )
      assert.match(
        lines[1] ?? "",
        /^\d+\.\d +\d{4}-\d\d-\d\d \d\d:\d\d:\d\d {2}released +door {2}bob\/x {2}token \d+ {2}held [\d.]+m?s$/
      )
    }))

  it.effect("watch shows each grant's run key, and whether the grant completed it", () =>
    Effect.gen(function*() {
      const { http, rpc } = yield* RealNode.RealNode
      const postTo = (target: string, body: object) => send(Number(http.split(":")[1]), post(target, body))
      yield* Effect.forkChild(run(["watch", "keyed", `--nodes=${rpc}`]))
      yield* hasBegun
      for (const complete of [false, true]) {
        const { session, token } = json(yield* postTo("/v1/locks/keyed/acquire", { ttlMs: 60_000, runKey: "day 1" }))
        yield* postTo("/v1/locks/keyed/release", { session, token, complete })
      }
      const [granted = "", failed = "", , completed = ""] = yield* hasPrinted(4)
      assert.match(granted, /granted +keyed .* key "day 1" {2}token \d+/)
      assert.match(failed, /released +keyed .* key "day 1" .*s {2}not completed$/)
      assert.match(completed, /released +keyed .* key "day 1" .*s {2}completed$/)
    }).pipe(Effect.provide(TestConsole.layer, { local: true })))

  it.effect("watch escapes control characters, so that a client cannot forge a line", () =>
    Effect.gen(function*() {
      const { http, rpc } = yield* RealNode.RealNode
      const watching = yield* Effect.forkChild(run(["watch", `--nodes=${rpc}`]))
      yield* hasBegun
      const body = { ttlMs: 5000, label: "ann\r\u001b[2K1.1" }
      yield* send(Number(http.split(":")[1]), post("/v1/locks/odd%0A1.1%20granted/acquire", body))
      const [line = ""] = yield* hasPrinted(1)
      yield* Fiber.interrupt(watching)
      assert.include(line, String.raw`granted  odd\n1.1 granted  ann\u000d\u001b[2K1.1  token`)
    }).pipe(Effect.provide(TestConsole.layer, { local: true })))

  it.effect("watch prints JSON lines with event IDs for --json", () =>
    Effect.gen(function*() {
      const events = (yield* watch(4, "--json")).map((line) => JSON.parse(line))
      assert.deepStrictEqual(events.map(({ event, name = "" }) => `${event} ${name}`.trim()), [
        "at",
        "granted jobs/4",
        "granted door",
        "released door"
      ])
      for (const { id } of events) assert.match(id, /^\d+\.\d+$/)
    }))
})

describe("watchEvents", () => {
  /** A fake node with its own event log. */
  const node = Effect.gen(function*() {
    const scope = yield* Scope.make()
    const eventLog = new EventLog(100, 0)
    const built = yield* Layer.buildWithScope(RpcTestServer.layer({ eventLog }), scope)
    const port = yield* Effect.provide(RpcTestServer.port, built)
    const elect = (index: number) => {
      eventLog.add(index, [{ kind: "leader", term: Term.make(index), leaderId: null }])
      eventLog.wake()
    }
    return { address: { host: "127.0.0.1", port }, elect, stop: Scope.close(scope, Exit.void) }
  })

  it.live("watchEvents resumes on the next node after the last event that it received", () =>
    Effect.gen(function*() {
      const [first, second] = yield* Effect.all([node, node])
      const reported: Array<WatchUpdate> = []
      const watching = yield* Effect.forkChild(watchEvents({
        nodes: [first.address, second.address],
        prefix: "",
        onUpdate: (watched) => Effect.sync(() => void reported.push(watched))
      }))
      yield* untilTrue(() => reported.length === 2)
      for (const { elect } of [first, second]) elect(1)
      for (const { elect } of [first, second]) elect(2)
      yield* untilTrue(() => reported.length === 4)
      yield* first.stop
      second.elect(3)
      yield* untilTrue(() => reported.some((one) => one.event === "leader" && one.data.term === 3))
      yield* Fiber.interrupt(watching)
      const words = reported.map((one) => one.event === "leader" ? `term ${one.data.term}` : one.event)
      assert.deepStrictEqual(words, [
        "watching",
        "at",
        "term 1",
        "term 2",
        "cut-off",
        "lost",
        "watching",
        "at",
        "term 3"
      ])
      yield* second.stop
    }))

  it.live("watchEvents fails if no node is reachable at the start", () =>
    Effect.gen(function*() {
      const { address, stop } = yield* node
      yield* stop
      const error = yield* Effect.flip(watchEvents({ nodes: [address], prefix: "", onUpdate: () => Effect.void }))
      assert.strictEqual(error._tag, "NoNodeAnswers")
    }))
})
