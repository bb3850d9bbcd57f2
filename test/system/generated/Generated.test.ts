/**
 * Generates clients from a node's `/openapi.json` with OpenAPI Generator's defaults, and runs them against a restored
 * cluster, whose tokens need more than 32 bits. The Rust client needs cargo, and `--short` omits it.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { copyFileSync } from "node:fs"
import { join } from "node:path"
import { addressesOf } from "../../support/Cluster.ts"
import { file, has, type Prerequisite, succeeds } from "../../support/Prerequisite.ts"
import { type Command, runIn } from "../../support/Process.ts"
import { launcher } from "../../support/Program.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as TestNode from "../../support/TestNode.ts"
import { oneNode } from "../Clusters.ts"
import * as Options from "../Options.ts"

const generator = process.env["OPENAPI_GENERATOR"] ?? "openapi-generator-cli.jar"

interface Language {
  readonly name: string
  readonly needs: Prerequisite
  readonly source: string
  /** Where the program goes in the generated project. */
  readonly target: string
  readonly setUp?: Command
  readonly run: Command
}

const ruby: Language = {
  name: "ruby",
  needs: succeeds("ruby", "-rtyphoeus", "-e", ""),
  source: "client.rb",
  target: "client.rb",
  run: ["ruby", "-Ilib", "client.rb"]
}

const php: Language = {
  name: "php",
  needs: succeeds("php", "-r", "require 'GuzzleHttp/autoload.php';"),
  source: "client.php",
  target: "client.php",
  run: ["php", "client.php"]
}

const rust: Language = {
  name: "rust",
  needs: "cargo",
  source: "client.rs",
  target: "src/main.rs",
  setUp: ["cargo", "add", "tokio", "--features=macros,rt"],
  run: ["cargo", "run", "--quiet", "--no-default-features"]
}

const restoredNode = Effect.gen(function*() {
  const [directory, { nodes: [first] }] = [yield* tempDir, yield* oneNode("current")]
  const snapshot = (...args: Command) => runIn(directory)(process.execPath, launcher, "snapshot", ...args)
  yield* snapshot("save", "backup", `--nodes=${addressesOf([first!])}`)
  yield* first!.kill("SIGTERM")
  const node = yield* TestNode.make({ ...first!, dataDir: join(directory, "data") })
  const place = [`--node-id=${node.nodeId}`, `--data-dir=${node.dataDir}`, `--raft=127.0.0.1:${node.raftPort}`]
  yield* snapshot("restore", "backup", "--grant-now", ...place)
  yield* Effect.andThen(node.start, node.ready)
  return node
})

/** In a path, some generated clients would send this name as that of another lock. */
const lock = "jobs/a b+c"

for (const { name, needs, run, setUp, source, target } of Options.isShort ? [ruby, php] : [ruby, php, rust]) {
  it.live.runIf(has("java", file(generator), needs))(
    `${name}: a generated client acquires, long-polls, renews and releases, and tells errors apart`,
    () =>
      Effect.gen(function*() {
        const [directory, node] = [yield* tempDir, yield* restoredNode]
        const [inProject, address] = [runIn(directory), `127.0.0.1:${node.httpPort}`]
        const input = `http://${address}/openapi.json`
        yield* inProject("java", "-XX:TieredStopAtLevel=1", "-jar", generator, "generate", "-i", input, "-g", name)
        copyFileSync(join(import.meta.dirname, source), join(directory, target))
        if (setUp !== undefined) yield* inProject(...setUp)
        const output = yield* inProject(...run, address, lock)

        const { body } = yield* node.request("GET", `/v1/locks/${encodeURIComponent(lock)}/history`)
        const [second, first] = (body["history"] as ReadonlyArray<{ readonly token: number }>).map(({ token }) => token)
        assert.isAbove(first!, 2 ** 50)
        assert.deepStrictEqual(output.trimEnd().split("\n"), [
          `granted ${first}`,
          `holder ${first}`,
          "/problems/lock-held",
          "/problems/wait-timeout",
          "waiting 1",
          "renewed 60000",
          `granted ${second}`,
          "/problems/session-expired"
        ])
      })
  )
}
