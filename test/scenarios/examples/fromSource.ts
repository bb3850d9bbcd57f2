/**
 * Lets an example import this package by name, as an installed program would. Load it with `--import`. It resolves to
 * the source, because a clone has no build.
 */
import { registerHooks } from "node:module"

const source = new URL("../../../src/", import.meta.url)

const entries: Readonly<Record<string, string>> = { holdfast: "index.ts" }

registerHooks({
  resolve: (specifier, context, next) => {
    const [, name, entry] = /^(holdfast)(?:\/(.+))?$/.exec(specifier) ?? []
    if (name === undefined) return next(specifier, context)
    const file = entry === undefined ? entries[name] ?? "" : `${entry}.ts`
    return next(new URL(file, source).href, context)
  }
})
