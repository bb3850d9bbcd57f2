/**
 * What an operator sees first on a real cluster: lost locks, the longest waits, and the clients.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import * as Cluster from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { has } from "../../support/Prerequisite.ts"
import { longTimeouts } from "../../support/TestCluster.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"

const markup = "<b>x</b>\u001b[2J"

const holdfast = (node: TestNode, ...args: ReadonlyArray<string>) =>
  Effect.map(runToEnd([...args, `--nodes=127.0.0.1:${node.rpcPort}`]), ({ stdout }) => stdout)

const acquire = (node: TestNode, name: string, options: object) =>
  node.request("POST", `/v1/locks/${encodeURIComponent(name)}/acquire`, { ttlMs: 300_000, ...options })

/** Three locks expire, of which one is reported. An election and a printer each have a waiter. */
const stage = Effect.fnUntraced(function*(node: TestNode, other: TestNode) {
  const { body: { token } } = yield* acquire(node, "jobs/paused", { ttlMs: 1_000 })
  yield* acquire(node, "jobs/crashed", { ttlMs: 1_000, label: markup })
  yield* acquire(node, "backup", { ttlMs: 1_000, label: "cron" })
  const losses = [{ name: "jobs/paused", token, cause: "paused", detail: markup, agoMs: 0 }]
  yield* other.request("POST", "/v1/losses", { losses })
  for (const name of ["elections/scheduler", "printer"]) {
    yield* acquire(node, name, {})
    yield* Effect.forkScoped(acquire(node, name, { waitMs: 300_000 }))
  }
  yield* until(
    "the locks have expired",
    Effect.map(
      other.request("GET", "/v1/losses?name=backup"),
      ({ body }) => JSON.stringify(body).includes("cron") || null
    )
  )
})

const checkDashboard = Effect.fnUntraced(function*({ httpPort }: TestNode) {
  const { errors, page } = yield* Browser.open(`http://127.0.0.1:${httpPort}/`)
  yield* Browser.waitForText(page, "#causes tbody tr:first-child:has(.bad)", /paused<b>x<\/b>.*jobs\/paused/)
  yield* Browser.waitForText(page, "#causes tbody tr:not(:has(.bad))", /session-expired(?=.*backup)(?=.*jobs\/crashed)/)
  yield* Browser.waitForText(page, ".losses", /incomplete: node3 did not respond; reports are complete only for/)
  yield* Browser.waitForText(page, ".waits h2", /Longest waits 1 client waiting/)
  yield* Browser.waitForText(page, "#waits tbody tr:only-child", /printer/)
  yield* Effect.promise(() => page.getByRole("button", { name: "Details" }).click())
  yield* Browser.waitForText(page, "#losses tbody tr", /backup\d+cron/)
  assert.deepStrictEqual(yield* axeViolations(page), [])
  yield* Effect.promise(() => page.goto(`http://127.0.0.1:${httpPort}/#/locks`))
  yield* Browser.waitForText(page, "#locks td.longest", /\d+ (s|min)/)
  yield* Effect.promise(() => page.getByRole("link", { name: "printer" }).first().click())
  yield* Browser.waitForText(page, ".card", /No losses in the last \d+ (s|min)\..*node3 did not respond/)
  assert.deepStrictEqual(errors, [])
})

describe.skipIf(!has(Browser.program))("A real cluster", () => {
  it.live("the command line and the first page show reported losses and unreported expiries", () =>
    Effect.gen(function*() {
      const { nodes } = yield* Cluster.start({ flags: longTimeouts })
      const [first, second, third] = [nodes[0], nodes[1]!, nodes[2]!]
      yield* third.kill("SIGTERM")
      yield* Effect.scoped(Effect.flatMap(
        Browser.open(`http://127.0.0.1:${first.httpPort}/`),
        ({ page }) => Browser.waitForText(page, "p.quiet", /^No lost locks on record\. The records do not cover/)
      ))
      yield* stage(first, second)
      // Under load, the node with the report might not respond to another node in time.
      const listed = yield* holdfast(second, "losses", "jobs/", "--since=10m")
      assert.match(
        listed,
        /^2 lost locks with the prefix jobs\/ in the last 10m.\n.*node3 did not respond\n {2}- reports are complete/s
      )
      assert.match(
        listed,
        /\npaused +1 +jobs\/paused .*\n.* ago: <b>x<\/b>\\u001b\[2J\nsession-expired +1 +jobs\/crashed/
      )
      assert.notInclude(listed, "\u001b")
      assert.match(yield* holdfast(second, "explain", "backup"), /cron lost token \d+ \(session-expired\)/)
      yield* checkDashboard(first)

      yield* holdfast(first, "free", "printer", "--now")
      assert.match(yield* holdfast(first, "clients", "cli"), /^1 client\n.*\S+@\S+ +holdfast-cli \d/s)
    }))
})
