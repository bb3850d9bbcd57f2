/** Installs the Redis client libraries of four languages. `--newest` takes the latest releases of the npm packages. */
import { Context, Effect, Layer } from "effect"
import { cpSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as Options from "../Options.ts"
import { buildGo, buildJava } from "../Toolchains.ts"

/** By the names under which the scripts import them. */
const packages: Readonly<Record<string, string>> = {
  ioredis: "ioredis@5.11.1",
  ioredis6: "ioredis@6.2.0",
  redis: "redis@6.4.0",
  redlock4: "redlock@4.2.0",
  redlock5: "redlock@5.0.0-beta.2",
  "redis-semaphore": "redis-semaphore@5.8.0",
  "@redis-kit/lock": "@redis-kit/lock@0.1.0-3",
  "@microfleet/ioredis-lock": "@microfleet/ioredis-lock@6.0.1",
  "@sesamecare-oss/redlock": "@sesamecare-oss/redlock@1.4.0",
  "redlock-universal": "redlock-universal@0.8.5",
  "node-redis-warlock": "node-redis-warlock@1.0.2",
  "redis-lock": "redis-lock@1.0.0"
}

/** A name that ends in a digit keeps its major version. */
const newestOf = (name: string, pinned: string): string =>
  /\d$/.test(name) ? pinned.replace(/@(?=\d)/, "@^") : `${name}@latest`

const install = Effect.gen(function*() {
  const [here, directory] = [import.meta.dirname, yield* tempDir]
  const [run, python] = [runIn(directory), join(directory, "python/bin/python")]
  const builds = [buildGo(join(here, "go"), directory), buildJava(join(here, "java"), directory)] as const
  const [go, java] = yield* Effect.all(builds, { concurrency: 2 })
  yield* run("python3", "-m", "venv", "python")
  yield* run(python, "-m", "pip", "install", "--quiet", "redis==8.1.0")
  writeFileSync(join(directory, "package.json"), `{ "type": "module" }`)
  const specifiers = Object.entries(packages).map(([name, pinned]) =>
    `${name}@npm:${Options.isSet("newest") ? newestOf(name, pinned) : pinned}`
  )
  // Two libraries declare older clients as peers, and work with these.
  yield* run("npm", "install", "--loglevel=error", "--legacy-peer-deps", "--no-audit", "--no-fund", ...specifiers)
  for (const file of ["stories.js", "story.py", "failover.js", "failover.py", "tls.js"]) {
    cpSync(join(here, file), join(directory, file))
  }
  return {
    directory,
    python,
    /** Each program takes a port, and prints the results of its libraries as JSON. */
    stories: {
      JavaScript: [process.execPath, "--no-deprecation", "stories.js"],
      Python: [python, "story.py"],
      Go: [...go, "story"],
      Java: [...java, "story"]
    },
    /** Each program takes ports and acquires locks at the first. After a line of input, it must extend the locks. */
    holders: [[process.execPath, "failover.js"], [python, "failover.py"], [...go, "failover"], [...java, "failover"]]
  }
})

export class Libraries extends Context.Service<Libraries, Effect.Success<typeof install>>()("test/redis/Libraries") {
  static readonly layer = Layer.effect(Libraries, install)
}
