/**
 * Makes the bundles load `node:http` through `getBuiltinModule`. `@effect/platform-node` uses `createRequire` with its
 * own file's URL or name, and neither may exist once a program is bundled again, as for AWS Lambda.
 */
import type { Plugin } from "rolldown"

const module = /[\\/]@effect[\\/]platform-node[\\/]dist[\\/]internal[\\/]http\.js$/

const code = `import { getBuiltinModule } from "node:process"
export const http = /*#__PURE__*/getBuiltinModule("node:http")
export const https = /*#__PURE__*/getBuiltinModule("node:https")`

export const builtinHttp: Plugin = {
  name: "builtin-http",
  load: (id) => module.test(id) ? code : null
}
