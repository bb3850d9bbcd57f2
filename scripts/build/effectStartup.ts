/**
 * Removes expensive work that Effect's modules do when they load. The build fails if a pattern no longer matches.
 */
import type { Plugin } from "rolldown"

interface Patch {
  readonly module: RegExp
  readonly from: RegExp
  readonly to: string
}

const patches: ReadonlyArray<Patch> = [
  // Effect reads a stack trace to detect tail calls, for which V8 indexes the lines of the whole bundle. Without stack
  // traces, Effect selects a variant that works on every engine.
  {
    module: /[\\/]effect[\\/]dist[\\/]Utils\.js$/,
    from: /if \(limit === 0\) (return forced\[InternalTypeId\];)/,
    to: "$1"
  }
]

export const effectStartup: Plugin = {
  name: "effect-startup",
  transform(code, id) {
    const patch = patches.find(({ module }) => module.test(id))
    if (patch === undefined) return null
    if (!patch.from.test(code)) throw new Error(`${id} no longer matches ${patch.from}. Update effectStartup.`)
    return { code: code.replace(patch.from, patch.to), map: null }
  }
}
