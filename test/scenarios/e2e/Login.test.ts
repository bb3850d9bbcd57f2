/**
 * Dashboard authentication in a real browser: the page prompts for a key once, shows only what the key permits, and
 * prompts again after the key is revoked.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { Page } from "playwright-core"
import { holdfastWith } from "../../cli/support/running.ts"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import { waitForText } from "../../support/Browser.ts"
import { makePlace, startDev } from "../../support/DevCluster.ts"
import { has } from "../../support/Prerequisite.ts"

/** Uses only the keyboard. */
const logIn = (page: Page, key: string) =>
  Effect.promise(async () => {
    // The field gets the focus shortly after it appears.
    await page.getByLabel("Access key").and(page.locator(":focus")).waitFor()
    await page.keyboard.type(key)
    await page.keyboard.press("Enter")
  })

const countOf = (page: Page, name: RegExp) => Effect.promise(() => page.getByRole("button", { name }).count())

describe.runIf(has(Browser.program))("The dashboard of a cluster that requires authentication", () => {
  it.live(
    "the dashboard prompts for a key, and applies the key's permissions until it is revoked",
    () =>
      Effect.gen(function*() {
        const setup = yield* makePlace(3)
        yield* startDev({ ...setup, args: [...setup.args, "--secure"] })
        const keyFile = join(setup.dataDir, "admin.key")
        const env = { HOLDFAST_KEY_FILE: keyFile, HOLDFAST_NODES: `127.0.0.1:${setup.firstPorts.rpc}` }
        const command = (...args: ReadonlyArray<string>) => holdfastWith(env, ...args)
        yield* command("auth", "enable")
        const taken = yield* command("acquire", "jobs/a", "--ttl=10m", "--label=worker-1")
        assert.strictEqual(taken.code, 0, taken.stderr)
        const worker = yield* command("key", "new", "worker", "--allow=see", "--allow=look:*")

        const url = `http://127.0.0.1:${setup.firstPorts.http}/`
        const { page } = yield* Browser.open(`${url}#/locks/jobs%2Fa`, 390)
        yield* waitForText(page, "main", /requires authentication/)
        assert.deepStrictEqual(yield* axeViolations(page), [])
        yield* logIn(page, "hfk_no")
        yield* waitForText(page, "[role=alert]", /Invalid access key: expected hfk_ followed by 48 characters/)
        yield* logIn(page, readFileSync(keyFile, "utf8").trim())
        yield* waitForText(page, "#holders", /worker-1/)
        yield* Effect.promise(() => page.getByRole("button", { name: /^Force-release/ }).waitFor())
        const [cookie] = yield* Effect.promise(() => page.context().cookies())
        assert.deepInclude(cookie, { name: "__Host-holdfast", httpOnly: true, secure: true, sameSite: "Strict" })

        // The first logout request is lost.
        yield* Effect.promise(() => page.route("**/access/logout", (route) => route.abort(), { times: 1 }))
        yield* Effect.promise(() => page.getByRole("button", { name: "Log out" }).press("Enter"))
        yield* logIn(page, worker.stdout.trim())
        yield* waitForText(page, "#holders", /worker-1/)
        assert.strictEqual(yield* countOf(page, /^(Force-release|Acquire)/), 0)
        yield* Effect.promise(() => page.getByRole("link", { name: "Cluster" }).click())
        yield* waitForText(page, ".band", /All 3 nodes are healthy/)
        yield* Effect.promise(() => page.locator("button[data-node=node2]").click())
        yield* waitForText(page, ".node-details", /node2/)
        assert.strictEqual(yield* countOf(page, /^(Make leader|Stop|Cut)/), 0)
        assert.deepStrictEqual(yield* axeViolations(page), [])

        yield* command("key", "revoke", "worker")
        yield* Effect.promise(() => page.getByLabel("Access key").waitFor())

        // A key restricted to a prefix starts on the lock list, which explains the restriction.
        const narrow = yield* command("key", "new", "narrow", "--allow=look:jobs/*")
        yield* Effect.promise(() => page.goto(url))
        yield* logIn(page, narrow.stdout.trim())
        yield* waitForText(page, "main", /jobs\/a.*worker-1/s)
        yield* Effect.promise(() => page.getByLabel("Name").fill("x"))
        yield* waitForText(page, "main", /You can view locks whose names start with jobs\/\..*No matching locks/s)
        assert.strictEqual(yield* Effect.promise(() => page.locator("main [role=alert]").count()), 0)

        // The API reference accepts a key that overrides the login.
        yield* Effect.promise(() => page.goto(`${url}docs#access.whoAmI`))
        yield* Effect.promise(() => page.getByRole("button", { name: "Send" }).click())
        yield* waitForText(page, "output", /"account": "narrow"/)
        yield* Effect.promise(() => page.getByLabel("Access key").fill(readFileSync(keyFile, "utf8")))
        yield* Effect.promise(() => page.getByRole("button", { name: "Send" }).click())
        yield* waitForText(page, "output", /"may": \[\s*"admin"/)
        assert.deepStrictEqual(yield* axeViolations(page), [])
      }),
    240_000
  )
})
