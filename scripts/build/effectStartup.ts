/**
 * When Effect loads, it reads a stack trace to detect tail calls, for which V8 indexes the lines of the whole bundle.
 * This plugin selects the variant that Effect uses without stack traces, which works on every engine.
 */
import type { Plugin } from "rolldown"

const utils = /[\\/]effect[\\/]dist[\\/]Utils\.js$/
const condition = /if \(limit === 0\) (?=return forced\[InternalTypeId\];)/

export const effectStartup: Plugin = {
  name: "effect-startup",
  transform(code, id) {
    if (!utils.test(id)) return null
    if (!condition.test(code)) throw new Error(`${id} no longer matches ${condition}. Update effectStartup.`)
    return { code: code.replace(condition, ""), map: null }
  }
}
