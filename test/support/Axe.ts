/** Runs axe to find accessibility violations that affect keyboard, screen reader and low-vision users. */
import axe from "axe-core"
import { Effect } from "effect"
import type { Page } from "playwright-core"

const errors = (page: Page) =>
  Effect.promise(() =>
    page.evaluate<ReadonlyArray<string>>(
      `${axe.source}; axe.run().then(({ violations }) =>
        violations.flatMap(({ id, nodes }) => nodes.map(({ target }) => id + " " + target)))`
    )
  )

const schemes = ["light", "dark"] as const

/** Checks both color schemes. */
export const axeViolations = Effect.fnUntraced(function*(page: Page) {
  const found: Array<string> = []
  for (const colorScheme of schemes) {
    yield* Effect.promise(() => page.emulateMedia({ colorScheme }))
    found.push(...(yield* errors(page)).map((complaint) => `${colorScheme}: ${complaint}`))
  }
  return found
})
