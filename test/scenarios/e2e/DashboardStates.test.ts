/**
 * Every page of the dashboard in every state of a real cluster, at the width of a phone: no page is blank, and none
 * shows as current what its node does not know.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import type { Page } from "playwright-core"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import { waitForText } from "../../support/Browser.ts"
import * as Cluster from "../../support/Cluster.ts"
import { runToEnd } from "../../support/Holdfast.ts"
import { has } from "../../support/Prerequisite.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"

const paths = {
  cluster: "/",
  locks: "/locks",
  lock: "/locks/deploy",
  sessions: "/sessions",
  clients: "/clients"
} as const

/** The text that each page shows in a state. */
type Expected = Readonly<Record<keyof typeof paths, RegExp>>

const everywhere = (text: RegExp): Expected => (
  { cluster: text, locks: text, lock: text, sessions: text, clients: text }
)

const listsClients = /No clients found|By label/

const healthy: Expected = {
  cluster: /All 3 nodes are healthy.*deploy\s*ann.*Locks held\s*1/s,
  locks: /deploy\s*ann/,
  lock: /Held by\s*ann.*still held/s,
  sessions: /ann/,
  clients: listsClients
}

const stale = (cause: string, headline: string): Expected => {
  const warning = `node1 ${cause} for .*This data is from \\d\\d:`
  return {
    cluster: new RegExp(`${headline}.*${warning}.*deploy\\s*ann.*Locks held\\s*–.*held –`, "s"),
    locks: new RegExp(`${warning}.*deploy\\s*ann`, "s"),
    lock: new RegExp(`${warning}.*Was held by\\s*ann.*History.*ann.*unknown`, "s"),
    sessions: new RegExp(`${warning}.*ann`, "s"),
    clients: new RegExp(warning, "s")
  }
}

const unknown = (advice: string): Expected => ({
  ...everywhere(new RegExp(`does not know the locks yet.*${advice}`, "s")),
  cluster: new RegExp(`No leader.*${advice}.*Unknown, for the reason above`, "s"),
  clients: listsClients
})

const unidentified = (advice: string) => everywhere(new RegExp(`This node is not ready.*${advice}`, "s"))

/** Statements that need a current state. */
const claims = /healthy|\(free\)|still held|No locks are|There are no sessions|no long waits|Locks held\s*\d+\s*Waiting/

const overflow = "document.documentElement.scrollWidth - document.documentElement.clientWidth"

const goTo = (page: Page, path: string) => Effect.promise(() => page.evaluate(`location.hash = "${path}"`))

const check = Effect.fnUntraced(function*(page: Page, name: string, expected: RegExp, isCurrent = false) {
  yield* waitForText(page, "main", expected)
  yield* Effect.promise(() => page.getByText("Loading…").first().waitFor({ state: "detached" }))
  // A response that was in flight when the state changed can still be shown for a moment.
  const claim = Effect.promise(async () => claims.exec(await page.locator("body").innerText())?.[0])
  if (!isCurrent) {
    yield* until(
      `${name} claims nothing`,
      Effect.filterOrFail(claim, (found) => !found, String).pipe(Effect.as(true)),
      10_000
    )
  }
  assert.strictEqual(yield* Effect.promise(() => page.evaluate(overflow)), 0, name)
  if (name === "cluster") assert.deepStrictEqual(yield* axeViolations(page), [])
})

const pagesOf = (expected: Expected) =>
  Object.entries(paths).map(([name, path]) => ({ name, path, text: expected[name as keyof Expected] }))

const checkPages = Effect.fnUntraced(function*(page: Page, expected: Expected) {
  yield* Effect.promise(() => page.reload())
  for (const { name, path, text } of pagesOf(expected)) {
    yield* goTo(page, path)
    yield* check(page, name, text, expected === healthy)
  }
})

/** Each page loads from a healthy node, which then stops responding. */
const checkUnresponsive = Effect.fnUntraced(function*(page: Page) {
  for (const { name, path, text } of pagesOf(stale("has not responded", "is not responding"))) {
    yield* goTo(page, path)
    yield* check(page, name, healthy[name as keyof Expected], true)
    yield* Effect.promise(() => page.route("**/*", (route) => route.abort()))
    yield* waitForText(page, "[role=status]", /is not responding/)
    yield* check(page, name, text)
    if (name === "cluster") yield* Effect.promise(() => page.getByLabel(/^The leader is unknown/).waitFor())
    yield* Effect.promise(() => page.unrouteAll())
  }
})

const logIn = (page: Page, key: string) =>
  Effect.promise(async () => {
    await page.getByLabel("Access key").fill(key)
    await page.keyboard.press("Enter")
  })

const setUp = Effect.fnUntraced(function*(isSecure: boolean) {
  const keyFile = join(yield* tempDir, "cluster.pem")
  if (isSecure) yield* runToEnd(["cluster-key", "new", keyFile])
  const flags = ["--bootstrap=manual", ...isSecure ? [`--cluster-key-file=${keyFile}`] : []]
  const nodes = yield* Cluster.make([Cluster.loopback, Cluster.loopback, Cluster.loopback], flags)
  const env = {
    HOLDFAST_NODES: Cluster.addressesOf(nodes).join(),
    ...isSecure && { HOLDFAST_CLUSTER_KEY_FILE: keyFile }
  }
  const holdfast = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
    const { code, stderr, stdout } = yield* runToEnd(args, { env })
    assert.strictEqual(code, 0, stderr)
    return stdout.trim()
  })
  const { page } = yield* Browser.open(`http://127.0.0.1:${nodes[0].httpPort}/`, 390)
  const errors: Array<string> = []
  page.on("pageerror", ({ message }) => errors.push(message))
  return { errors, holdfast, nodes, page }
})

/**
 * The node names the reason for a rejected key, and a key without lock permissions gets an explanation. Returns the
 * login cookie of a revoked key.
 */
const checkKeys = Effect.fnUntraced(function*({ holdfast, page }: Effect.Success<ReturnType<typeof setUp>>) {
  const expired = yield* holdfast("key", "new", "former", "--allow=see", "--expires=1s")
  const backup = yield* holdfast("key", "new", "backups", "--allow=backup")
  yield* Effect.sleep(1000)
  yield* logIn(page, expired)
  yield* waitForText(page, "[role=alert]", /this key of former expired on/)
  yield* logIn(page, backup)
  yield* checkPages(page, {
    ...everywhere(/You cannot view any locks/),
    lock: /You cannot view this lock/,
    sessions: /backups may not/,
    clients: /backups may not/
  })
  const cookies = yield* Effect.promise(() => page.context().cookies())
  yield* holdfast("key", "revoke", "backups")
  yield* Effect.promise(() => page.reload())
  return cookies
})

describe.runIf(has(Browser.program))("The dashboard in each state of the cluster", () => {
  it.live.each([["without", false], ["with", true]] as const)(
    "%s authentication, every page shows the locks as current, stale or unknown, or says why it cannot",
    ([, isSecure]) =>
      Effect.gen(function*() {
        const setup = yield* setUp(isSecure)
        const { errors, holdfast, nodes: [shown, ...others], page } = setup
        const withoutState = isSecure ? unidentified : unknown
        yield* checkPages(page, withoutState("holdfast init"))

        yield* holdfast("init")
        yield* holdfast("acquire", "deploy", "--ttl=1h", "--label=ann")
        const revokedLogin = isSecure ? yield* checkKeys(setup) : []
        const key = isSecure ? yield* holdfast("key", "new", "viewer", "--allow=see", "--allow=look:*") : ""
        const logInAsViewer = Effect.andThen(logIn(page, key), waitForText(page, ".account", /viewer/))
        if (isSecure) yield* logInAsViewer
        yield* checkPages(page, healthy)
        yield* checkUnresponsive(page)

        yield* goTo(page, paths.cluster)
        yield* waitForText(page, "main", /No events since/)
        for (const node of others) yield* node.kill("SIGKILL")
        yield* waitForText(page, ".interruption", /node1 has no leader/)
        assert.notInclude(yield* Effect.promise(() => page.locator("main").innerText()), "closed the stream")
        if (isSecure) {
          yield* Effect.promise(() => page.context().addCookies(revokedLogin))
          yield* checkPages(page, unidentified("Missing: node2, node3"))
          yield* Effect.promise(() => page.getByRole("link", { name: "log in" }).click())
          yield* logInAsViewer
        }
        yield* checkPages(page, { ...stale("has been out of date", "No leader"), clients: /node2 did not respond/ })

        yield* shown.kill("SIGKILL")
        yield* shown.start
        yield* checkPages(page, withoutState("Missing: node2, node3"))

        // The page recovers without a reload.
        yield* goTo(page, paths.cluster)
        for (const node of others) yield* node.start
        yield* check(page, "cluster", healthy.cluster, true)
        yield* Effect.promise(() => page.locator(".interruption").waitFor({ state: "detached" }))
        assert.deepStrictEqual(errors, [])
      }).pipe(Effect.scoped),
    300_000
  )
})
