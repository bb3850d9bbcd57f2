/**
 * A real headless browser: the machine's `chromium`, driven by playwright-core, which bundles no browser.
 */
import { Effect } from "effect"
import { type Browser, chromium, type Page } from "playwright-core"
import { find } from "./Process.ts"

/** The headless shell has the same engine, and needs half the CPU time because it renders no window for each page. */
const programs = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"]

/** The browser's program, for `has`. */
export const program = programs.map((name) => find(name)).find((path) => path !== null) ?? "chromium"

export interface Opened {
  readonly page: Page
  /** The page's errors, as the browser console would show them. */
  readonly errors: ReadonlyArray<string>
  /** Completes when the page has subscribed to events. The page does not show earlier events. */
  readonly subscribed: Effect.Effect<unknown>
}

let running: Promise<Browser> | undefined

/** Shared by all tests of this process, and closed when it exits. */
const browser = () => running ??= chromium.launch({ executablePath: program, args: ["--no-sandbox", "--disable-gpu"] })

/** Opens an isolated page, which is closed with the scope. */
export const open = Effect.fnUntraced(function*(url: string, width = 1280) {
  const page = yield* Effect.acquireRelease(
    Effect.promise(async () => (await browser()).newPage({ viewport: { width, height: 900 } })),
    (page) => Effect.promise(() => page.close())
  )
  page.setDefaultTimeout(60_000)
  const errors: Array<string> = []
  page.on("pageerror", (error) => errors.push(error.message))
  page.on("console", (message) => {
    if (message.type() === "error") errors.push(message.text())
  })
  const subscribed = nextStream(page)
  yield* Effect.promise(() => page.goto(url))
  return { page, errors, subscribed } satisfies Opened as Opened
})

/** Completes when the page next subscribes to the events of locks with this prefix. */
export const nextStream = (page: Page, prefix = ""): Effect.Effect<unknown> => {
  const response = page.waitForResponse((response) => {
    const { pathname, searchParams } = new URL(response.url())
    return pathname.endsWith("/v1/events") && searchParams.get("prefix") === prefix
  })
  // Not every page subscribes.
  response.catch(() => {})
  return Effect.promise(() => response)
}

export const waitForText = (page: Page, selector: string, pattern: RegExp) =>
  Effect.promise(() => page.locator(selector).filter({ hasText: pattern }).first().waitFor())
