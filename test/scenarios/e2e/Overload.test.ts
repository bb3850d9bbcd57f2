/**
 * How a real node shows a backlog on the command line, in its metrics and in a browser.
 */
import { assert, describe, it } from "@effect/vitest"
import { Array, Effect } from "effect"
import { connect } from "../../ports/http/streaming/RawWebSocket.ts"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { has } from "../../support/Prerequisite.ts"
import * as SlowDisk from "../../support/SlowDisk.ts"
import { makeNodes } from "../../support/TestCluster.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

const waitMs = 600_000

/** Opens a session, and returns an effect that sends more acquires than the window holds. */
const prepareBurst = Effect.fnUntraced(function*({ httpPort }: TestNode) {
  const { next, socket } = yield* connect(`127.0.0.1:${httpPort}`)
  socket.send(JSON.stringify([{ id: 1, op: "open", ttlMs: waitMs, label: "importer" }]))
  const { session } = yield* Effect.repeat(next, { until: ({ id }) => id === 1 })
  const send = (requests: ReadonlyArray<object>) => Effect.sync(() => socket.send(JSON.stringify(requests)))
  yield* Effect.forkScoped(Effect.forever(Effect.delay(send([{ id: 1, op: "ping" }]), "5 seconds")))
  return send(Array.makeBy(1_000, (at) => ({ id: at + 2, op: "acquire", session, name: `${at}`, seq: at + 1, waitMs })))
})

describe.runIf(has(SlowDisk.obstacle, Browser.program))("A node with a backlog", () => {
  it.live("reports the overload and its sender until the backlog has drained", () =>
    Effect.gen(function*() {
      const disk = yield* SlowDisk.make({ syncsOnly: true })
      const [node] = yield* makeNodes(1, [], () => disk.within)
      yield* Effect.andThen(node.start, node.ready)
      const holdfast = (command: string) =>
        Effect.map(runToEnd([command, `--nodes=127.0.0.1:${node.rpcPort}`]), ({ stdout }) => stdout)
      const metrics = Effect.map(node.request("GET", "/metrics"), ({ body }) => String(body["text"]))
      const untilMetric = (line: string) => until(line, Effect.map(metrics, (text) => text.includes(line) || null))

      // A hung disk keeps the backlog in place on a machine of any speed.
      const burst = yield* prepareBurst(node)
      yield* Effect.andThen(disk.delay({ sync: Infinity }), burst)
      yield* untilMetric(`diagnosis{cause="overload"} 1`)
      assert.match(yield* metrics, /^holdfast_admission_queue_length [1-9]/m)
      assert.match(yield* holdfast("status"), /node1: overloaded, queueing \d+ requests/)
      assert.match(yield* holdfast("clients"), /queued +rejected\nimporter .* node1 +[1-9]\d* +0\n/)
      const { errors, page } = yield* Browser.open(`http://127.0.0.1:${node.httpPort}/`)
      yield* Browser.waitForText(page, ".band", /node1: overloaded/)
      yield* Effect.promise(() => page.getByRole("button", { name: "What to do" }).click())
      yield* Effect.promise(() => page.getByRole("link", { name: "Find the clients" }).click())
      yield* Browser.waitForText(page, "#client-backlog", /importer/)
      assert.deepStrictEqual([...errors, ...yield* axeViolations(page)], [])

      yield* disk.heal
      yield* untilMetric(`diagnosis{cause="overload"} 0`)
      assert.notInclude(yield* holdfast("clients"), "queued")
    }))
})
