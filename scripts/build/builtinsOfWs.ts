/**
 * Removes the calls of `require` that would remain in the bundled `ws`, which is CommonJS. An ES module implements them
 * with `createRequire(import.meta.url)`, which fails once a program is bundled again as CommonJS. Other bundlers would
 * also try to resolve the optional native addons.
 */
import { isBuiltin } from "node:module"
import type { Plugin } from "rolldown"

const module = /[\\/]node_modules[\\/]ws[\\/]lib[\\/]/

/** `ws` loads its addons in a `try` block, and works without them. */
const replacementOf = (name: string): string =>
  isBuiltin(name) ? `process.getBuiltinModule("${name}")` : `(() => { throw new Error("${name} is not bundled") })()`

export const builtinsOfWs: Plugin = {
  name: "builtins-of-ws",
  transform: (code, id) =>
    module.test(id)
      ? {
        code: code.replaceAll(/require\('([^.']+)'\)/g, (_, name: string) => replacementOf(name)),
        map: null,
        // The package does not declare this, so a client would contain and load the WebSocket server.
        moduleSideEffects: false
      }
      : null
}
