/**
 * The dashboard during incidents, in a real browser: 300 clients wait for one stuck lock among 5,000, the cluster is
 * under load, or the serving node is partitioned.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import type { Page } from "playwright-core"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { acquire, end, open, queue, release } from "../../lock/support/commands.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import { waitForText } from "../../support/Browser.ts"
import { has } from "../../support/Prerequisite.ts"

type Node = RaftNode["Service"]

const propose = (node: Node, command: LockCommand) =>
  node.propose(() => command as ReturnType<Parameters<Node["propose"]>[0]>, 0, () => {})

const production = { lock: "deploy/production" }

/** `reports/nightly` is held by a client that is itself waiting for `deploy/production`. */
const fill = (node: Node) => {
  const clients = ["accounts on web-1", "ci-runner-7", "ci-runner-8", "nightly-report", "mailer"]
  for (const client of clients) propose(node, open(client, 3_600_000))
  for (let at = 0; at < 5000; at++) propose(node, acquire(`a${at}`, clients[0]!, { lock: `accounts/${at}` }))
  propose(node, acquire("p", "ci-runner-7", production))
  propose(node, acquire("r", "nightly-report", { lock: "reports/nightly" }))
  for (let at = 0; at < 299; at++) propose(node, queue(`q${at}`, "ci-runner-8", { ...production, owner: `step ${at}` }))
  propose(node, queue("qr", "nightly-report", production))
  propose(node, queue("qm", "mailer", { lock: "reports/nightly" }))
}

/** The token of the next grant. */
const nextToken = 5003

/** One node with real locks. Unless it is `ready`, it has had no leader for 40 s. */
const serve = Effect.fnUntraced(function*(ready: boolean) {
  const node = yield* Effect.provide(RaftNode, yield* Layer.build(MemoryNode.layer))
  fill(node)
  const served = { eventLog: node.events, locks: ClusterLocks.layer, node: Layer.succeed(RaftNode, node), ready }
  const port = yield* Effect.provide(HttpTestServer.port, yield* Layer.build(HttpTestServer.layer(served)))
  return { node, url: `http://127.0.0.1:${port}/` }
})

/** The first page names the blocking client and can force-release its lock. */
const checkForceRelease = Effect.fnUntraced(function*(node: Node, page: Page) {
  yield* waitForText(page, ".waits", /waiting, all blocked by ci-runner-7/)
  yield* waitForText(page, "#waits tbody tr:first-child", /deploy\/production\s*ci-runner-7.*300/s)
  yield* waitForText(page, "#waits", /nightly-report\s*is waiting for deploy\/production \(position 300\)/)
  yield* Effect.promise(() =>
    page.getByRole("button", { name: /^Force-release deploy\/production from ci-runner-7/ }).click()
  )
  yield* Effect.promise(() => page.getByLabel("Reason, shown to the holder").fill("hotfix"))
  yield* Effect.promise(() => page.getByRole("button", { name: "Force-release", exact: true }).click())
  yield* waitForText(page, ".outcome", /ci-runner-7 was asked to release deploy\/production by .*\d\d:\d\d:\d\d/)
  const explained = yield* Effect.promise(() =>
    page.evaluate<string>(
      "fetch('v1/locks/deploy%2Fproduction/explain').then((response) => response.text())"
    )
  )
  assert.include(explained, `"by":"the dashboard","reason":"hotfix"`)
  propose(node, release("given", "ci-runner-7", 5001, production))
  yield* waitForText(page, ".outcome", /deploy\/production to ci-runner-7 \(token 5001\) has ended/)
  yield* waitForText(page, "#waits", /deploy\/production\s*ci-runner-8 \/ step 0/)
})

/** Sorting, grouping and searching each find one lock among 5,000. */
const checkLockList = Effect.fnUntraced(function*(page: Page) {
  yield* Effect.promise(() => page.getByRole("link", { name: /^Waiting: / }).click())
  yield* waitForText(page, "#locks tbody tr:first-child", /deploy\/production/)
  yield* Effect.promise(() => page.getByRole("button", { name: "Lock", exact: true }).click())
  yield* waitForText(page, "#locks tbody", /^accounts\/\*\s*100 or more locks.*deploy\/production.*reports\/nightly/s)
  yield* Effect.promise(() => page.getByRole("link", { name: "accounts/*" }).click())
  yield* waitForText(page, "#locks tbody tr:first-child", /accounts\/0/)
  assert.strictEqual(yield* Effect.promise(() => page.locator("#locks tbody tr").count()), 100)
  yield* Effect.promise(() => page.getByRole("link", { name: "All locks" }).click())
  yield* waitForText(page, "#locks", /reports\/nightly/)
  yield* Effect.promise(() => page.getByLabel("Name").fill("NIGHT"))
  yield* waitForText(page, "#locks tbody tr:first-child:last-child", /reports\/nightly/)
  yield* Effect.promise(() => page.getByLabel("Name").fill(""))
  yield* Effect.promise(() => page.getByLabel("Held by").fill("runner"))
  yield* waitForText(page, "#locks tbody tr:first-child:last-child", /deploy\/production/)
  yield* Effect.promise(() => page.getByRole("link", { name: "deploy/production", exact: true }).click())
  // Tokens have no thousands separators.
  yield* waitForText(page, "#holders [data-label=Token]", new RegExp(`^${nextToken}$`))
})

/** Grants and releases together. */
const eventCount = 10_000

/** Counts renders, and records whether the page ever shows rates instead of events. */
const observe = `
  window.observed = { draws: 0, hasCounted: false }
  new MutationObserver(() => {
    observed.draws++
    observed.hasCounted ||= /granted\\s*[\\d,]+\\/s/.test(document.querySelector("#rates")?.textContent)
  }).observe(document.body, { subtree: true, childList: true, characterData: true, attributes: true })`

interface Observed {
  readonly draws: number
  readonly hasCounted: boolean
}

/** Under full load, the page neither renders nor polls more often. */
const checkUnderLoad = Effect.fnUntraced(function*(node: Node, page: Page) {
  const subscribed = Browser.nextStream(page)
  yield* Effect.promise(() => page.getByRole("link", { name: "Cluster" }).click())
  yield* subscribed
  yield* Effect.promise(() => page.evaluate(observe))
  let requests = 0
  page.on("request", () => requests++)
  const from = performance.now()
  for (let at = 0; at < eventCount / 2; at++) {
    propose(node, acquire(`w${at}`, "mailer", { lock: "busy" }))
    propose(node, release(`f${at}`, "mailer", nextToken + 1 + at, { lock: "busy" }))
    if (at % 500 === 0) yield* Effect.sleep(1)
  }
  // A waiter that leaves the queue is a rare event, so it is listed.
  propose(node, end("mailer"))
  yield* waitForText(page, "#feed", /left\s+reports\/nightly mailer/)
  const { draws, hasCounted } = yield* Effect.promise(() => page.evaluate<Observed>("observed"))
  const seconds = 1 + (performance.now() - from) / 1000
  assert.isTrue(hasCounted)
  assert.isBelow(draws / seconds, 20)
  assert.isBelow(requests / seconds, 10)
})

describe.runIf(has(Browser.program))("The dashboard during an incident", () => {
  it.live("the dashboard finds and force-releases a stuck lock among 5,000, and stays responsive under load", () =>
    Effect.gen(function*() {
      const { node, url } = yield* serve(true)
      const { errors, page } = yield* Browser.open(url)
      yield* checkForceRelease(node, page)
      assert.deepStrictEqual(yield* axeViolations(page), [])
      yield* checkLockList(page)
      yield* checkUnderLoad(node, page)
      assert.deepStrictEqual(errors, [])
    }).pipe(Effect.scoped))

  it.live("the dashboard shows the age of the data on a partitioned node", () =>
    Effect.gen(function*() {
      const { url } = yield* serve(false)
      const { page } = yield* Browser.open(`${url}#/locks/deploy%2Fproduction`, 390)
      yield* waitForText(
        page,
        ".stale [role=alert]",
        /node1 has been out of date for 4\d s\. This data is from \d\d:\d\d:\d\d/
      )
      yield* waitForText(page, ".old", /ci-runner-7/)
      assert.deepStrictEqual(yield* axeViolations(page), [])
    }).pipe(Effect.scoped))
})
