/**
 * The dashboard in a real browser while locks and nodes change: it states only what it still knows, and keeps the
 * user's place.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import type { Page } from "playwright-core"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { leaderless, overviewOf, type Scenario } from "../../dashboard/Overviews.ts"
import { acquire, complete, end, free, open, queue } from "../../lock/support/commands.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import { waitForText } from "../../support/Browser.ts"
import * as Cluster from "../../support/Cluster.ts"
import type { Reply } from "../../support/Http.ts"
import { has } from "../../support/Prerequisite.ts"

/** Opens the dashboard of one node with real locks, after the node has applied `commands`. */
const openAfter = Effect.fnUntraced(function*(hash: string, commands: ReadonlyArray<LockCommand> = []) {
  const node = yield* Effect.provide(RaftNode, yield* Layer.build(MemoryNode.layer))
  const propose = (command: LockCommand) =>
    node.propose(() => command as ReturnType<Parameters<typeof node.propose>[0]>, 0, () => {})
  commands.forEach(propose)
  const served = { eventLog: node.events, locks: ClusterLocks.layer, node: Layer.succeed(RaftNode, node), ready: true }
  const port = yield* Effect.provide(HttpTestServer.port, yield* Layer.build(HttpTestServer.layer(served)))
  const url = `http://127.0.0.1:${port}/`
  return { ...yield* Browser.open(`${url}${hash}`), propose, url }
})

const halfHour = 1_800_000
const deploy = { lock: "deploy" }
const heldByAnn = [open("ann", halfHour), acquire("a", "ann", deploy)]

/** Replaces the overview that the page polls. */
const report = (page: Page, scenario: Scenario) =>
  Effect.promise(() => page.route("**/overview", (route) => route.fulfill({ json: { nodes: overviewOf(scenario) } })))

const textOf = (page: Page, selector: string) => Effect.promise(() => page.locator(selector).innerText())

const countOf = (page: Page, selector: string) => Effect.promise(() => page.locator(selector).count())

const click = (page: Page, role: "button" | "link", name: string | RegExp) =>
  Effect.promise(() => page.getByRole(role, { name, exact: true }).click())

const forceRelease = Effect.fnUntraced(function*(page: Page, reason: string) {
  yield* click(page, "button", /^Force-release deploy from ann/)
  yield* Effect.promise(() => page.getByLabel("Reason, shown to the holder").fill(reason))
  yield* click(page, "button", "Force-release")
  yield* waitForText(page, ".outcome", /ann was asked to release deploy by/)
})

describe.runIf(has(Browser.program))("A force-release in the dashboard", () => {
  it.live("the outcome keeps the focus and names no later holder, while the lock changes hands", () =>
    Effect.gen(function*() {
      const waiters = ["bob", "cyd"].flatMap((name) => [open(name, halfHour), queue(name, name, deploy)])
      const { page, propose } = yield* openAfter("#/locks/deploy", [...heldByAnn, ...waiters])
      yield* forceRelease(page, "")
      for (const [previous, next] of [["ann", /bob/], ["bob", /cyd/]] as const) {
        propose(end(previous))
        yield* waitForText(page, "#holders", next)
        yield* waitForText(page, ".outcome:focus", /^The grant of deploy to ann \(token 1\) has ended\.$/)
      }
      assert.notMatch(yield* textOf(page, "main > .card:first-child"), /bob|free/)
    }).pipe(Effect.scoped))

  it.live("the dialog explains the wait, and a pending force-release stays visible after a reload", () =>
    Effect.gen(function*() {
      const { page, propose } = yield* openAfter("#/", heldByAnn)
      yield* click(page, "button", /^Force-release deploy from ann/)
      yield* waitForText(page, "dialog", /30 min 30 s.*until its lease ends.*holdfast free --now --token 1 deploy/s)
      assert.deepStrictEqual(yield* axeViolations(page), [])
      propose(free("f", "deploy", { reason: "hotfix" }))
      yield* Effect.promise(() => page.reload())
      yield* waitForText(page, "#waits", /Force-release in \d+ min \d+ s by ops: hotfix/)
      assert.strictEqual(yield* countOf(page, "#waits button[aria-disabled]"), 1)
    }).pipe(Effect.scoped))

  it.live("the first page shows a pending force-release of the second holder of a shared lock", () =>
    Effect.gen(function*() {
      const holders = ["ann", "bob"].flatMap((name) => [
        open(name, halfHour),
        acquire(name, name, { ...deploy, mode: "shared" })
      ])
      const { page } = yield* openAfter("#/", [...holders, free("f", "deploy", { token: 2 })])
      yield* waitForText(page, "#waits", /ann and 1 more.*Force-release of bob in \d+ min/s)
      assert.notInclude(yield* textOf(page, "#waits .holder"), "Force-release of ann")
    }).pipe(Effect.scoped))

  it.live.each([50, 250])(
    "on a phone, the dialog's buttons are in view for a name of %i characters",
    (length) =>
      Effect.gen(function*() {
        const lock = "w".repeat(length)
        const { page } = yield* openAfter(`#/locks/${lock}`, [open("ann", halfHour), acquire("a", "ann", { lock })])
        yield* Effect.promise(() => page.setViewportSize({ width: 390, height: 660 }))
        yield* click(page, "button", /^Force-release w+ from ann/)
        const boxOf = (selector: string) => Effect.promise(async () => (await page.locator(selector).boundingBox())!)
        yield* waitForText(page, "dialog[open]", /Cancel/)
        yield* Effect.promise(() => page.evaluate("document.querySelector('dialog').scrollTo(0, 0)"))
        const [dialog, button] = [yield* boxOf("dialog"), yield* boxOf("dialog .danger")]
        assert.isAtMost(button.x + button.width, dialog.x + dialog.width)
        assert.isAtMost(button.y + button.height, dialog.y + dialog.height)
      }).pipe(Effect.scoped)
  )

  it.live("a request without a response is reported with its time, and not as the node's present state", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/", heldByAnn)
      yield* Effect.promise(() => page.route("**/free", (route) => route.abort()))
      yield* click(page, "button", /^Force-release deploy from ann/)
      yield* waitForText(page, ".waits [role=alert]", /^The request got no response at \d\d:\d\d:\d\d\.$/)
      assert.notInclude(yield* textOf(page, ".waits"), "not responding")
    }).pipe(Effect.scoped))

  it.live("the history shows a request with which the holder complied, and the page is not listed as a client", () =>
    Effect.gen(function*() {
      const { nodes: [node] } = yield* Cluster.start({ releases: ["current"] })
      const { body } = yield* node.request("POST", "/v1/locks/deploy/acquire", { ttlMs: halfHour, label: "ann" })
      const { page } = yield* Browser.open(`http://127.0.0.1:${node.httpPort}/#/locks/deploy`)
      yield* forceRelease(page, "hotfix")
      yield* node.request("POST", "/v1/locks/deploy/release", { session: body["session"], token: body["token"] })
      yield* Effect.promise(() => page.reload())
      yield* waitForText(page, "#history", /released\s*force-release requested by the dashboard: hotfix/)
      yield* waitForText(page, "main", /No events since this page was opened/)
      yield* click(page, "link", "Clients")
      // The only client is the one that acquired the lock.
      yield* waitForText(page, "h2", /By label/)
      assert.strictEqual(yield* countOf(page, "#clients tbody tr"), 1)
    }))
})

describe.runIf(has(Browser.program))("Run keys in the dashboard", () => {
  const rowsOf = (page: Page) =>
    Effect.map(
      Effect.promise(() => page.locator("#run-keys tbody tr").allInnerTexts()),
      (rows) => rows.map((row) => row.replaceAll(/\s+/g, " ").replace(/ ann .*/, "").trim())
    )

  it.live("a lock's page shows each key once, as complete, running or ended without completing", () =>
    Effect.gen(function*() {
      const { nodes: [node] } = yield* Cluster.start({ releases: ["current"] })
      const post = (action: string, body: object) => node.request("POST", `/v1/locks/deploy/${action}`, body)
      const start = (runKey: string) => post("acquire", { ttlMs: halfHour, label: "ann", runKey })
      const finish = ({ body: { session, token } }: Reply, isComplete: boolean) =>
        post("release", { session, token, ...isComplete && { complete: true } })
      for (const runKey of ["forgotten", "retried"]) {
        for (const isComplete of [false, true]) yield* finish(yield* start(runKey), isComplete)
      }
      yield* post("forget", { runKey: "forgotten" })
      yield* finish(yield* start("<b>failed</b>"), false)
      const running = yield* start("today")
      yield* Effect.forkChild(post("acquire", { ttlMs: halfHour, waitMs: 120_000, label: "bob", runKey: "today" }))
      const { page } = yield* Browser.open(`http://127.0.0.1:${node.httpPort}/#/locks/deploy`)
      yield* waitForText(page, "#queue", /bob\s*run key today/)
      yield* waitForText(page, "#holders", /ann\s*run key today/)
      yield* waitForText(page, "#history [data-key='3']", /run key retried.*released\s*not completed/s)
      yield* waitForText(page, "#history [data-key='4']", /run key retried.*released\s*completed/s)
      const earlier = ["<b>failed</b> ended without completing released", "retried complete"]
      assert.deepStrictEqual(yield* rowsOf(page), ["today running", ...earlier])
      assert.deepStrictEqual(yield* axeViolations(page), [])
      yield* finish(running, true)
      yield* waitForText(page, "h2", /Run keys 2 complete/)
      assert.deepStrictEqual(yield* rowsOf(page), ["today complete", ...earlier])
      yield* waitForText(page, "#feed", /released deploy ann, run key today, completed, token 6/)
    }).pipe(Effect.scoped))

  it.live("all completed keys can be listed, also those whose grants have left the history", () =>
    Effect.gen(function*() {
      const runs = Array.from({ length: 40 }, (_, at) => [
        acquire(`a${at}`, "ann", { ...deploy, runKey: `day-${at + 1}` }),
        complete(`r${at}`, "ann", at + 1, deploy)
      ])
      const { page } = yield* openAfter("#/locks/deploy", [open("ann", halfHour), ...runs.flat()])
      yield* click(page, "button", "Show all 40")
      yield* waitForText(page, "#run-keys tbody tr:last-child", /day-1\s*complete/)
      assert.strictEqual(yield* countOf(page, "#run-keys tbody tr"), 40)
    }).pipe(Effect.scoped))
})

describe.runIf(has(Browser.program))("The health in the dashboard", () => {
  it.live("a node that has just started is shown as starting, and as partitioned if it stays disconnected", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/")
      const unlinked = [["node2", "node1"], ["node2", "node3"]] as const
      yield* report(page, { unlinked, views: { node2: { ...leaderless, uptimeMs: 2000 } } })
      yield* waitForText(page, ".band.warn h1", /^node2 is starting$/)
      assert.notMatch(yield* textOf(page, ".nodes"), /partitioned|cannot reach/)
      yield* report(page, { unlinked, views: { node2: { ...leaderless, uptimeMs: 10_000 } } })
      yield* waitForText(page, ".band.bad h1", /^node2 is partitioned$/)
    }).pipe(Effect.scoped))

  it.live("the advice of a node without a leader stays after all nodes have started and connected", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/")
      const json = { detail: "This node has no data. Run `holdfast init` once." }
      yield* Effect.promise(() => page.route("**/readyz", (route) => route.fulfill({ status: 503, json })))
      yield* report(page, { views: { node1: leaderless, node2: leaderless, node3: leaderless } })
      yield* waitForText(page, ".nodes ul", /^(\s*node\d no leader){3}$/)
      yield* waitForText(page, ".band", /This node has no data/)
      assert.strictEqual(yield* textOf(page, ".band code"), "holdfast init")
    }).pipe(Effect.scoped))

  it.live("the list of holds is not headed by `no long waits` if it shows one", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/")
      const lock = { name: "deploy", holders: [], queueLength: 1, longestWaitMs: 120_000 }
      yield* waitForText(page, ".waits", /no long waits|Acquire a lock/)
      yield* Effect.promise(() => page.route(/order=held/, (route) => route.fulfill({ json: { locks: [lock] } })))
      yield* waitForText(page, "#waits", /2 min/)
      assert.notInclude(yield* textOf(page, ".waits"), "no long waits")
    }).pipe(Effect.scoped))

  it.live("the duration of a grant includes the time without a leader, as its timestamps do", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/locks/deploy")
      const hold = { label: "ann", ended: "released", grantedAt: "2026-01-31T10:00:00Z", heldMs: 5000 }
      const history = [
        { ...hold, token: 2, endedAt: "2026-01-31T10:02:05Z" },
        { ...hold, token: 1, endedAt: "2026-01-31T10:00:06Z" }
      ]
      yield* Effect.promise(() => page.route(/\/history/, (route) => route.fulfill({ json: { history } })))
      yield* waitForText(page, "[data-key='2'] [data-label='Held for']", /^2 min 5 s5 s with a leader$/)
      assert.strictEqual(yield* textOf(page, "[data-key='1'] [data-label='Held for']"), "5 s")
    }).pipe(Effect.scoped))

  it.live("a leader without a quorum is not said to grant locks", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/")
      yield* report(page, { down: ["node1", "node2"] })
      yield* waitForText(page, ".band", /node3 reports that it is the leader, but may be unable to grant locks/)
      assert.notInclude(yield* textOf(page, ".band"), "is granting")
    }).pipe(Effect.scoped))

  it.live.each(
    [["fails", /is not responding/], ["hangs", /The health of the cluster is unknown/]] as const
  )("no health or holder is shown as current once the serving node %s", ([fault, headline]) =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/", heldByAnn)
      yield* report(page, {})
      yield* waitForText(page, ".band", /All 3 nodes are healthy/)
      yield* waitForText(page, "#waits", /ann/)
      yield* Effect.promise(async () => {
        // Without a timeout, a request that hangs never turns into an error.
        await page.evaluate("AbortSignal.timeout = () => undefined")
        await page.route("**/*", (route) => fault === "fails" ? route.abort() : undefined)
      })
      if (fault === "hangs") {
        yield* Effect.promise(() => page.evaluate("{ const { now } = Date; Date.now = () => now() + 60_000 }"))
      }
      yield* waitForText(page, ".band h1", headline)
      yield* waitForText(page, ".old #waits", /ann/)
      yield* waitForText(page, ".nodes ul", /^(\s*node\d unknown){3}$/)
      assert.notMatch(yield* textOf(page, "main"), /healthy|up to date|Led by|no long waits/)
      assert.strictEqual(yield* countOf(page, ".node.leader"), 0)
      assert.deepStrictEqual(yield* axeViolations(page), [])
    }).pipe(Effect.scoped))
})

describe.runIf(has(Browser.program))("Navigation in the dashboard", () => {
  it.live("going back from a lock restores the length and the scroll position of the list", () =>
    Effect.gen(function*() {
      const locks = Array.from({ length: 150 }, (_, at) => acquire(`a${at}`, "ann", { lock: `job-${100 + at}` }))
      const { page } = yield* openAfter("#/locks", [open("ann", halfHour), ...locks])
      yield* click(page, "button", "Show more")
      const link = page.locator("a[href$=job-230]")
      yield* Effect.promise(() => link.scrollIntoViewIfNeeded())
      const before = yield* Effect.promise(() => page.evaluate<number>("scrollY"))
      assert.isAbove(before, 1000)
      yield* Effect.promise(() => link.click())
      yield* waitForText(page, "#holders", /ann/)
      yield* Effect.promise(() => page.goBack())
      yield* Effect.promise(() => link.waitFor())
      assert.strictEqual(yield* Effect.promise(() => page.evaluate<number>("scrollY")), before)
    }).pipe(Effect.scoped))

  it.live("a reload keeps the scroll position of the list, and a group opens at its top", () =>
    Effect.gen(function*() {
      const names = ["job-", "task/"].flatMap((prefix) => Array.from({ length: 60 }, (_, at) => `${prefix}${100 + at}`))
      const locks = names.map((lock) => acquire(lock, "ann", { lock }))
      const { page } = yield* openAfter("#/locks", [open("ann", halfHour), ...locks])
      const position = Effect.promise(() => page.evaluate<number>("scrollY"))
      yield* waitForText(page, "#locks", /task/)
      const scrolled = "new Promise((done) => { onscrollend = () => setTimeout(done); scrollTo(0, 1500) })"
      yield* Effect.promise(() => page.evaluate(scrolled).then(() => page.reload()))
      yield* waitForText(page, "#locks", /task/)
      assert.strictEqual(yield* position, 1500)
      yield* click(page, "link", "task/*")
      yield* waitForText(page, "#locks", /task\/159/)
      assert.strictEqual(yield* position, 0)
    }).pipe(Effect.scoped))

  it.live("searches of locks and sessions ignore accents on either side", () =>
    Effect.gen(function*() {
      const locks = ["Café", "cafe\u0301-2", "cafe-3", "tea"].map((lock) => acquire(lock, "Zoë", { lock }))
      const { page, url } = yield* openAfter("#/sessions?label=zoe", [open("Zoë", halfHour), ...locks])
      yield* waitForText(page, "#sessions", /Zoë/)
      for (const contains of ["cafe", "CAFÉ"]) {
        yield* Effect.promise(() =>
          page.goto(`${url}#/locks?holder=zoe&contains=${contains}`).then(() => page.reload())
        )
        yield* waitForText(page, "#locks", /Zoë/)
        assert.strictEqual(yield* countOf(page, "#locks tbody tr"), 3)
      }
    }).pipe(Effect.scoped))

  it.live.each([".", ".."])(
    "the page of the invalid lock name %j shows the rule for names",
    (name) =>
      Effect.gen(function*() {
        const { page } = yield* openAfter(`#/locks/${name}`, heldByAnn)
        yield* waitForText(page, "main", /other than "\." and "\.\.".*History\s*Unknown, for the reason above/s)
        assert.notMatch(yield* textOf(page, "main"), /cannot be shown|Loading/)
      }).pipe(Effect.scoped)
  )

  it.live("a page that fails to render shows the error, and other pages still work", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/locks", heldByAnn)
      yield* Effect.promise(() => page.route(/v1\/sessions/, (route) => route.fulfill({ json: {} })))
      yield* click(page, "link", "Sessions")
      yield* waitForText(page, "main", /This page cannot be shown/)
      yield* click(page, "link", "Locks")
      yield* waitForText(page, "#locks", /ann/)
      assert.notInclude(yield* textOf(page, "main"), "cannot be shown")
    }).pipe(Effect.scoped))

  it.live("a search for a free lock links to its history, which says that grants may have been discarded", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("#/locks?contains=deploy", heldByAnn)
      yield* waitForText(page, "#locks", /ann/)
      assert.notInclude(yield* textOf(page, "main"), "Show the history")
      yield* Effect.promise(() => page.getByLabel("Name").fill("jobs/old"))
      yield* click(page, "link", "Show the history of jobs/old")
      yield* waitForText(page, "main", /No grants on record.*older history may have been discarded/)
    }).pipe(Effect.scoped))

  it.live("the API reference links to every page, and shows no backticks", () =>
    Effect.gen(function*() {
      const { page } = yield* openAfter("docs")
      yield* waitForText(page, "main", /\/v1\/sessions\/renew/)
      assert.notInclude(yield* textOf(page, "main"), "`")
      yield* click(page, "link", "Clients")
      yield* waitForText(page, "main h1", /^Clients$/)
    }).pipe(Effect.scoped))
})
