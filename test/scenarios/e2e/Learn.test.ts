/**
 * The Raft tutorial in a real browser: keyboard operation, layout on different screens, and permalinks.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Page } from "playwright-core"
import { chapters } from "../../../src/learn/Chapters.ts"
import { noActions } from "../../../src/learn/chapters/Chapter.ts"
import { election } from "../../../src/learn/chapters/Election.ts"
import { members } from "../../../src/learn/chapters/Membership.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import { axeViolations } from "../../support/Axe.ts"
import * as Browser from "../../support/Browser.ts"
import { has } from "../../support/Prerequisite.ts"

const served = Effect.map(HttpTestServer.port, (port) => `http://127.0.0.1:${port}/learn`)

const press = (page: Page, key: string) => Effect.promise(() => page.keyboard.press(key))

const focused = (page: Page) => Effect.promise(() => page.evaluate<string>("document.activeElement.textContent.trim()"))

/** Moves the focus with the Tab key only. */
const tabTo = Effect.fnUntraced(function*(page: Page, name: string) {
  for (let presses = 0; presses < 100; presses++) {
    if ((yield* focused(page)) === name) return
    yield* press(page, "Tab")
  }
  assert.fail(`Tab never reaches ${name}`)
})

const screens = [[390, 844], [820, 1180], [1280, 900]] as const

const overflow = "document.documentElement.scrollWidth - document.documentElement.clientWidth"

const navOverflow = "document.querySelector('nav').scrollWidth - document.querySelector('nav').clientWidth"

/** Resolves after `count` animation frames. */
const frames = (count: number) => `new Promise((done) => {
    const draw = (left) => requestAnimationFrame(() => left === 0 ? done() : draw(left - 1))
    draw(${count})
  })`

/** The CPU time of a frame in milliseconds. Unlike elapsed time, it does not depend on the machine's load. */
const costOfFrame = (page: Page) =>
  Effect.promise(async () => {
    const session = await page.context().newCDPSession(page)
    await session.send("Performance.enable", { timeDomain: "threadTicks" })
    const spent = async () => {
      const { metrics } = await session.send("Performance.getMetrics")
      return 1000 * metrics.find(({ name }) => name === "TaskDuration")!.value
    }
    const before = await spent()
    await page.evaluate(frames(60))
    return (await spent() - before) / 60
  })

describe.runIf(has(Browser.program))("The Raft tutorial", () => {
  it.live("the tutorial can be completed with the keyboard alone, across chapters", () =>
    Effect.gen(function*() {
      const last = chapters.slice(-2)
      const { errors, page } = yield* Browser.open(`${yield* served}#${last[0]!.id}`)
      yield* Effect.promise(() => page.getByLabel("Speed").selectOption("16"))
      yield* Effect.promise(() => page.getByRole("heading", { level: 1 }).focus())
      for (const [at, { steps, title }] of last.entries()) {
        yield* Effect.promise(() => page.getByRole("heading", { level: 1, name: title }).waitFor())
        for (const { explanation, showMe } of steps) {
          if (showMe !== noActions) {
            yield* tabTo(page, "Show me")
            yield* press(page, "Enter")
          }
          yield* Effect.promise(() => page.getByText(explanation).waitFor({ state: "attached" }))
        }
        if (at === last.length - 1) break
        assert.strictEqual(yield* focused(page), `Next: ${last[at + 1]!.title}`)
        yield* press(page, "Enter")
      }
      yield* Effect.promise(() => page.getByRole("heading", { name: "That was the last chapter" }).waitFor())
      assert.deepStrictEqual(errors, [])
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("going back to the beginning returns the lesson to its first step, from which it continues", () =>
    Effect.gen(function*() {
      const { page } = yield* Browser.open(`${yield* served}#${members.id}`)
      const explanation = page.getByText(members.steps[0]!.explanation)
      yield* Effect.promise(async () => {
        await page.getByLabel("Speed").selectOption("16")
        await page.getByRole("button", { name: "Show me" }).click()
        await explanation.waitFor({ state: "attached" })
        await page.getByRole("button", { name: "Back to the beginning" }).click()
        await explanation.waitFor({ state: "detached" })
        assert.deepStrictEqual(await page.locator(".steps li").allInnerTexts(), [members.steps[0]!.prompt])
        await page.getByRole("button", { name: "Show me" }).click()
        await explanation.waitFor({ state: "attached" })
      })
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("a step completes even if its state lasts for less than one frame", () =>
    Effect.gen(function*() {
      const { errors, page } = yield* Browser.open(`${yield* served}#${members.id}`)
      yield* Effect.promise(async () => {
        await page.locator("footer").getByRole("button", { name: "Pause" }).click()
        // At this speed, one frame covers the new node's whole time as a learner, as a slow frame can at 16×.
        await page.evaluate(`document.querySelector("footer select").add(new Option("1000×", "1000"))`)
        await page.getByLabel("Speed").selectOption("1000")
        await page.getByRole("button", { name: "Show me" }).click()
        await page.getByText(members.steps[0]!.explanation).waitFor({ state: "attached" })
      })
      assert.deepStrictEqual(errors, [])
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("the election chapter waits for the user to cause the tie, and keeps its explanation open", () =>
    Effect.gen(function*() {
      const { page } = yield* Browser.open(`${yield* served}#${election.id}`)
      const [, elect, tie, wait] = election.steps
      const click = (name: string | RegExp) => page.getByRole("button", { name, exact: true }).click()
      yield* Effect.promise(async () => {
        await page.getByLabel("Speed").selectOption("16")
        await click("Show me")
        await page.getByText(elect!.explanation).waitFor()
        await click(/^node\d, leader$/)
        await click("Kill")
        const time = await page.locator("footer output").textContent()
        await page.evaluate(frames(20))
        assert.strictEqual(await page.locator("footer output").textContent(), time)
        await click("Expire two timers")
        await page.getByText(wait!.explanation).waitFor()
        assert.isTrue(await page.getByText(tie!.explanation).isVisible())
        assert.isFalse(await page.getByText(elect!.explanation).isVisible())
      })
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("playback starts from time zero, even if the first frame's timestamp precedes the click", () =>
    Effect.gen(function*() {
      const { errors, page } = yield* Browser.open(`${yield* served}#/1/0/`)
      yield* Effect.promise(async () => {
        // A busy browser handles a click after it has taken the timestamp of the next frame.
        await page.evaluate(`{
          const request = requestAnimationFrame
          window.requestAnimationFrame = (draw) => request((now) => draw(now - 10_000))
        }`)
        await page.getByRole("button", { name: "Play", exact: true }).click()
        await page.evaluate(frames(20))
      })
      assert.deepStrictEqual(errors, [])
      assert.match((yield* Effect.promise(() => page.locator("footer output").textContent()))!, /^[1-9]\d* ms$/)
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("the tutorial pauses while an action panel is open, and continues after a manual action", () =>
    Effect.gen(function*() {
      const { page } = yield* Browser.open(`${yield* served}#cut-off`)
      const click = (name: string) => Effect.promise(() => page.getByRole("button", { name, exact: true }).click())
      const time = Effect.promise(() => page.locator("footer output").textContent())
      yield* Effect.promise(() => page.getByLabel("Speed").selectOption("16"))
      yield* click("node5, leader")
      const before = yield* time
      yield* Effect.promise(() => page.evaluate(frames(10)))
      assert.strictEqual(yield* time, before)
      yield* press(page, "Escape")
      assert.strictEqual(yield* Effect.promise(() => page.locator(".panel").count()), 0)
      yield* press(page, "Enter")
      yield* press(page, "Escape")
      // ann must send her request before the next election, so no simulated time passes between the two actions.
      yield* click("Pause")
      yield* click("node5, leader")
      yield* click("Partition")
      yield* click("ann, idle")
      yield* click("Play")
      yield* click("Let ann request the lock")
      yield* Effect.promise(() => page.getByText(chapters[3]!.steps[1]!.explanation).waitFor({ state: "attached" }))
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("the tutorial renders within the frame budget, fits all screen sizes, and passes axe", () =>
    Effect.gen(function*() {
      const { page } = yield* Browser.open(`${yield* served}#token`)
      yield* Effect.promise(() => page.getByRole("button", { name: "Show me" }).click())
      yield* Effect.promise(() => page.getByText(chapters[4]!.steps[0]!.explanation).waitFor())
      yield* Effect.promise(() => page.getByRole("button", { name: /^ann, / }).click())
      yield* press(page, "Escape")
      // 60 frames a second leave 16.7 ms for each.
      assert.isBelow(yield* costOfFrame(page), 12)
      yield* Effect.promise(() => page.locator("footer").getByRole("button", { name: "Pause" }).click())
      for (const [width, height] of screens) {
        yield* Effect.promise(() => page.setViewportSize({ width, height }))
        assert.deepStrictEqual(yield* axeViolations(page), [], String(width))
        assert.strictEqual(yield* Effect.promise(() => page.evaluate<number>(overflow)), 0, String(width))
      }
      assert.strictEqual(yield* Effect.promise(() => page.evaluate<number>(navOverflow)), 0)
    }).pipe(Effect.provide(HttpTestServer.layer())))

  it.live("the tutorial rewinds, and a permalink reproduces the same moment in another browser", () =>
    Effect.gen(function*() {
      const address = yield* served
      const { page } = yield* Browser.open(`${address}#/1/900/400-acquire-ann_500-kill-node5`)
      const picture = page.locator("svg.stage")
      const shown = () => Effect.promise(() => picture.innerHTML())
      const first = yield* shown()
      assert.include(first, "node down")
      for (let step = 0; step < 30; step++) {
        yield* Effect.promise(() => page.getByRole("button", { name: "Step back" }).click())
      }
      assert.notStrictEqual(yield* shown(), first)
      yield* Effect.promise(() => page.getByLabel("Time", { exact: true }).press("End"))
      assert.strictEqual(yield* shown(), first)
      yield* Effect.promise(() => page.getByRole("button", { name: /^Link/ }).click())
      const other = yield* Browser.open(page.url())
      assert.strictEqual(yield* Effect.promise(() => other.page.locator("svg.stage").innerHTML()), first)
    }).pipe(Effect.provide(HttpTestServer.layer())))
})
