/**
 * The dashboard in a real browser against a real `holdfast dev` cluster: live updates, accessibility, fault injection.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import type { Page } from "playwright-core"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import { waitForText } from "../../support/Browser.ts"
import { makePlace, startDev } from "../../support/DevCluster.ts"
import { request } from "../../support/Http.ts"
import { has } from "../../support/Prerequisite.ts"
import { runIn } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"

const click = (page: Page, name: string) =>
  Effect.promise(() => page.getByRole("button", { name, exact: true }).click())

const follow = (page: Page, name: string) => Effect.promise(() => page.getByRole("link", { name, exact: true }).click())

/** Waits until there is a leader. */
const leaderOf = (http: string) =>
  until(
    "there is a leader",
    Effect.map(
      request("GET", `http://${http}/cluster/status`),
      ({ body: { leaderId } }) => typeof leaderId === "string" ? leaderId : null
    )
  )

const acquire = (http: string, name: string, body: object) =>
  request("POST", `http://${http}/v1/locks/${encodeURIComponent(name)}/acquire`, body)

type Environment = Effect.Success<ReturnType<typeof makePlace>>

const httpOf = ({ firstPorts }: Environment, node: string) => `127.0.0.1:${firstPorts.http + Number(node.slice(4)) - 1}`

/** Sample traffic starts and stops, and the suggested command acquires a lock when a shell runs it. */
const checkFirstVisit = Effect.fnUntraced(function*({ page }: Browser.Opened, http: string) {
  const command = yield* Effect.promise(() => page.locator(".first-lock code").innerText())
  yield* click(page, "Start sample traffic")
  yield* waitForText(page, "#waits", /sample\/deploy\s*deploy-\d/)
  yield* click(page, "Stop sample traffic")
  // The command reappears once the sample clients have released all their locks.
  yield* waitForText(page, ".first-lock", /No locks are held/)
  const stdout = yield* runIn("/", { no_proxy: "*" })("sh", "-c", command)
  yield* waitForText(page, "#waits", /example\s*my first lock/)
  const { session, token } = JSON.parse(stdout)
  yield* request("POST", `http://${http}/v1/locks/example/release`, { session, token })
})

const checkNavigation = Effect.fnUntraced(function*({ subscribed, page }: Browser.Opened, http: string) {
  yield* waitForText(page, ".band", /All 3 nodes are healthy\s*Led by node\d/)
  assert.strictEqual(yield* Effect.promise(() => page.locator("#nodes tbody tr").count()), 3)
  yield* waitForText(page, ".node.leader", /leader since/)

  yield* subscribed
  yield* acquire(http, "jobs/nightly", { ttlMs: 600_000, label: "worker-1", value: "job 12" })
  yield* acquire(http, `other/${"and-long-".repeat(30)}`, { ttlMs: 600_000, label: "worker-2" })
  yield* waitForText(page, "#feed", /granted jobs\/nightly worker-1/)
  yield* follow(page, "Locks")
  yield* waitForText(page, "#locks", /jobs\/nightly.*other/s)
  yield* Effect.promise(() => page.getByLabel("Name").fill("nightly"))
  yield* Effect.promise(() => page.locator("#locks tr", { hasText: "other" }).waitFor({ state: "detached" }))

  // From a lock to its holder's session, and back to the locks of that session.
  yield* follow(page, "worker-1")
  yield* waitForText(page, "#sessions tbody", /^worker-1/)
  yield* follow(page, "1 held by worker-1")
  yield* Effect.promise(() => page.getByRole("button", { name: "Held for", exact: true }).click())
  yield* waitForText(page, "#locks th[aria-sort=descending]", /Held for/)
  yield* follow(page, "jobs/nightly")
  yield* waitForText(page, "#holders", /worker-1job 12/)
  const late = { ttlMs: 600_000, label: "late", waitMs: 600_000 }
  const waiter = yield* Effect.forkChild(acquire(http, "jobs/nightly", late))
  yield* waitForText(page, "#queue", /1\s*late/)
  yield* Fiber.interrupt(waiter)
  yield* follow(page, "Sessions")
  yield* waitForText(page, "#sessions", /worker-1/)
})

/** A newly opened page shows the history that the nodes have recorded. */
const checkHistory = Effect.fnUntraced(function*(http: string) {
  yield* until(
    "a node has recorded a sample",
    Effect.map(
      request("GET", `http://${http}/cluster/overview/past`),
      ({ body }) => JSON.stringify(body).includes("LEADER") ? true : null
    )
  )
  const { page } = yield* Browser.open(`http://${http}/`)
  yield* Effect.promise(() => page.locator(".timeline .LEADER").first().waitFor())
  yield* waitForText(page, ".timeline", /node1/)
})

/** The horizontal overflow of the page and of each table, in pixels. */
const overflow = "[document.documentElement, ...document.querySelectorAll('.scroll')]" +
  ".map(({ clientWidth, scrollWidth }) => scrollWidth - clientWidth)"

/** Every page except /learn, with a selector and text that show it has loaded. */
const phonePages = [
  ["/", "#nodes", /leader/],
  ["/#/locks", "#locks", /jobs\/nightly/],
  ["/#/locks/jobs%2Fnightly", "#history", /worker-1/],
  ["/#/sessions", "#sessions", /worker-1/],
  ["/#/garbage", "main", /not found.*\/garbage/s],
  ["/problems/lock-held", "body", /waitMs/],
  ["/docs", "body", /\/v1\/sessions\/renew/]
] as const

const checkAccessibility = Effect.fnUntraced(function*({ page }: Browser.Opened, http: string) {
  yield* Effect.promise(() => page.setViewportSize({ width: 390, height: 844 }))
  for (const [path, selector, text] of phonePages) {
    yield* Effect.promise(() => page.goto(`http://${http}${path}`))
    yield* waitForText(page, selector, text)
    const widths = yield* Effect.promise(() => page.evaluate<ReadonlyArray<number>>(overflow))
    assert.deepStrictEqual(widths, widths.map(() => 0), path)
    assert.deepStrictEqual(yield* axeViolations(page), [], path)
  }
  yield* Effect.promise(() => page.setViewportSize({ width: 1280, height: 900 }))
  yield* Effect.promise(() => page.goto(`http://${http}/`))
})

/** A button keeps the keyboard focus when its label or state changes. */
const keepsFocus = (page: Page, name: string) =>
  Effect.promise(() => page.getByRole("button", { name, exact: true }).and(page.locator(":focus")).waitFor())

const selectNode = (page: Page, node: string) => Effect.promise(() => page.locator(`button[data-node=${node}]`).click())

/** Clicks a disruptive action and confirms the dialog. */
const clickAndConfirm = Effect.fnUntraced(function*(page: Page, verb: string, what: string) {
  yield* click(page, `${verb} ${what}`)
  yield* click(page, verb)
})

const nodeIds = ["node1", "node2", "node3"]

/** Cuts and heals a link, then kills and freezes the leader. `shown` is the node that serves the page. */
const checkFaultInjection = Effect.fnUntraced(function*({ page }: Browser.Opened, setup: Environment, shown: string) {
  const leader = yield* leaderOf(httpOf(setup, shown))
  // A stall of the machine may have made `shown` the leader.
  const follower = leader === shown ? nodeIds.find((node) => node !== leader)! : shown
  const pair = [leader, follower].toSorted().join(" – ")
  yield* selectNode(page, leader)
  yield* click(page, `Cut ${pair}`)
  yield* click(page, "Cancel")
  yield* keepsFocus(page, `Cut ${pair}`)
  yield* clickAndConfirm(page, "Cut", pair)
  yield* waitForText(page, `button[data-node=${leader}]`, new RegExp(`cannot reach ${follower}`))
  yield* waitForText(page, ".band.warn", new RegExp(`${pair.replace(" – ", " and ")} cannot reach each other`))
  yield* keepsFocus(page, `Heal ${pair}`)
  yield* click(page, `Heal ${pair}`)
  yield* waitForText(page, ".band.good", /All 3 nodes are healthy/)

  const now = yield* leaderOf(httpOf(setup, shown))
  const victim = now === shown ? nodeIds.find((node) => node !== shown)! : now
  if (victim !== leader) yield* selectNode(page, victim)
  yield* clickAndConfirm(page, "Kill", victim)
  yield* waitForText(page, `#nodes tr[data-key=${victim}]`, /down|unreachable/)
  yield* waitForText(
    page,
    ".band.bad",
    new RegExp(`${victim} is (down|unreachable).* is the leader and is granting locks`)
  )
  yield* click(page, `Remove ${victim}`)
  yield* waitForText(page, "dialog", /The cluster will have 2 voters and a quorum of 2/)
  yield* click(page, "Cancel")
  yield* Effect.promise(() => page.getByRole("button", { name: `Kill ${victim}` }).focus())
  yield* keepsFocus(page, `Kill ${victim}`)
  yield* click(page, `Start ${victim}`)
  yield* waitForText(page, ".band", /All 3 nodes are healthy/)
  yield* clickAndConfirm(page, "Freeze", victim)
  yield* waitForText(page, `#nodes tr[data-key=${victim}]`, /unreachable/)
  yield* click(page, `Resume ${victim}`)
  yield* waitForText(page, ".band", /All 3 nodes are healthy/)
})

const checkAcquireAndRelease = Effect.fnUntraced(
  function*({ page }: Browser.Opened, setup: Environment, shown: string) {
    yield* Effect.promise(() => page.goto(`http://${httpOf(setup, shown)}/#/locks/mine`))
    yield* click(page, "Acquire")
    yield* waitForText(page, "form [role=status]", /Acquired with token \d+/)
    yield* waitForText(page, "#holders", /this page/)
    yield* click(page, "Release")
    yield* waitForText(page, "form [role=status]", /Released/)
    yield* waitForText(page, "#history", /this page.*released/s)
  }
)

/** The dialog shows how long the holder may keep the lock, and which other locks end with it. */
const checkForceRelease = Effect.fnUntraced(function*({ page }: Browser.Opened, setup: Environment, shown: string) {
  const http = httpOf(setup, shown)
  const opened = yield* request("POST", `http://${http}/v1/sessions`, { ttlMs: 600_000, label: "old" })
  const { session } = Object(opened.body)
  yield* acquire(http, "stuck", { session })
  yield* acquire(http, "other", { session })
  const subscribed = Browser.nextStream(page, "stuck")
  yield* Effect.promise(() => page.goto(`http://${http}/#/locks/stuck`))
  yield* subscribed
  yield* Effect.promise(() => page.getByRole("button", { name: /^Force-release stuck from old/ }).click())
  yield* waitForText(
    page,
    "dialog",
    /old is asked to release .* in \d+ min \d+ s at the latest\. These locks of the same session also end: other\./
  )
  yield* click(page, "Force-release")
  yield* waitForText(page, ".outcome", /old was asked to release stuck by .*\d\d:\d\d:\d\d/)
  yield* waitForText(page, "#holders", /Force-release in \d+ min \d+ s by the dashboard/)
  yield* waitForText(page, "#feed", /notice stuck old, token \d+, force-release in .* by the dashboard/)
  yield* request("POST", `http://${http}/v1/locks/stuck/free`, { withinMs: 0 })
  yield* waitForText(page, "#history", /old.*force-released/s)
})

/**
 * After stopping the node that serves it, the page reports the outage, keeps its layout, and links to a node that can
 * restart the stopped one.
 */
const checkStoppingServingNode = Effect.fnUntraced(
  function*({ page }: Browser.Opened, setup: Environment, shown: string) {
    yield* Effect.promise(() => page.goto(`http://${httpOf(setup, shown)}/`))
    yield* selectNode(page, shown)
    const stop = page.getByRole("button", { name: `Stop ${shown}`, exact: true })
    const enabled = page.locator("button:not([aria-disabled])", { hasText: `Stop ${shown}` })
    yield* Effect.promise(() => enabled.waitFor())
    // A page scrolls by whole pixels.
    const position = Effect.promise(async () => Object.values(await stop.boundingBox() ?? {}).map(Math.round))
    const before = yield* position
    yield* clickAndConfirm(page, "Stop", shown)
    yield* waitForText(page, ".band", new RegExp(`${shown}, which serves this page, is not responding.*Try`, "s"))
    yield* keepsFocus(page, `Stop ${shown}`)
    assert.deepStrictEqual(yield* position, before)
    yield* Effect.promise(() => page.getByRole("alert").getByRole("link").first().click())
    yield* selectNode(page, shown)
    yield* click(page, `Start ${shown}`)
    yield* waitForText(page, ".band", /All 3 nodes are healthy/)
  }
)

describe.runIf(has(Browser.program))("The dashboard of a dev cluster", () => {
  it.live(
    "the dashboard shows live cluster state, fits a phone, and injects node and link faults",
    () =>
      Effect.gen(function*() {
        const setup = yield* makePlace(3)
        yield* startDev(setup)
        const shown = (yield* leaderOf(httpOf(setup, "node1"))) === "node1" ? "node2" : "node1"
        const opened = yield* Browser.open(`http://${httpOf(setup, shown)}/`)
        yield* checkFirstVisit(opened, httpOf(setup, shown))
        yield* checkNavigation(opened, httpOf(setup, shown))
        yield* checkHistory(httpOf(setup, shown))
        yield* checkAccessibility(opened, httpOf(setup, shown))
        assert.deepStrictEqual(opened.errors, [])
        yield* checkFaultInjection(opened, setup, shown)
        yield* checkAcquireAndRelease(opened, setup, shown)
        yield* checkForceRelease(opened, setup, shown)
        yield* checkStoppingServingNode(opened, setup, shown)
      }),
    360_000
  )
})
