/**
 * Runs the first commands of each guide, and checks their result. Each test has its own network namespace, so the
 * commands keep their default ports.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { globSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Namespaces from "../../support/Namespaces.ts"
import { has } from "../../support/Prerequisite.ts"
import { until } from "../../support/Until.ts"
import { makeHosts } from "../security/Hosts.ts"
import { blockOf, blocksOf, docs } from "./Pages.ts"

/** A page, the script that follows it, and the expected output. */
type Step = readonly [page: string, script: string, output: RegExp]

const step = (page: string, output: RegExp, then = "", at = 0): Step => [page, blockOf(page, at) + then, output]

interface Scenario {
  /** The script that runs the cluster. */
  readonly cluster: string
  readonly steps: ReadonlyArray<Step>
}

const redisLock = "redis-cli SET report me NX EX 15"
const etcdLock = blockOf("reference/etcd", 1)

const collector = `node -e 'http.createServer((request, response) => {
  request.pipe(fs.createWriteStream("spans", { flags: "a" })).on("close", () => response.end())
}).listen(4318, "127.0.0.1")' &\n`

/** The crontab as a script, with this host's paths and address. */
const backupJob = blockOf("operate/backup")
  .replace(/^PATH=.*/m, "set -a")
  .replace("0 3 * * * ", "")
  .replaceAll(/\/etc\/holdfast\/|\/var\/backups\//g, "")
  .replace("locks.internal", "10.0.0.1")

const scenarios: ReadonlyArray<Scenario> = [
  {
    // The package tests cover the installation.
    cluster: blockOf("start/quickstart").replace(/^npm .*/, ""),
    steps: [
      ["start/quickstart", blockOf("start/quickstart", 1).replace("sleep 10", "sleep 0"), /^token 1$/m],
      step("../README", /"token":\d+[^]*"LEADER"/, "", 1),
      step("concepts/sessions", /<!doctype html/i, "head -c 100 raft.html"),
      step("develop/locks", /^reported$/m),
      step("reference/cli", /^reported --all$/m),
      step("reference/http", /"token":\d+/),
      step("reference/events", /"locks":\[/)
    ]
  },
  { cluster: blockOf("reference/redis"), steps: [["reference/redis", redisLock, /^OK$/m]] },
  { cluster: blockOf("reference/etcd"), steps: [["reference/etcd", etcdLock, /^reported$/m]] },
  { cluster: blockOf("develop/migrate"), steps: [["develop/migrate", etcdLock + redisLock, /^reported\nOK$/m]] },
  {
    cluster: collector + blockOf("operate/monitoring"),
    steps: [[
      "operate/monitoring",
      `${blockOf("reference/http")}until grep -sao raft.propose spans; do sleep 0.1; done`,
      /raft\.propose/
    ]]
  },
  {
    cluster: blockOf("operate/tls").replace(/…(.*)#.*/, "--host 0.0.0.0 --peers a@10.0.0.1:9081$1 &") + "wait",
    steps: [
      step("operate/tls", /LEADER/, "", 1),
      step("operate/accounts", /^reported$/m),
      step(
        "develop/http-client",
        /"holders":\[\]/,
        `curl -sS --cacert $HOLDFAST_CERTIFICATE --oauth2-bearer $HOLDFAST_KEY $HOLDFAST_HTTP/v1/locks/jobs%2Fnightly`
      ),
      [
        "operate/backup",
        `HOLDFAST_CLUSTER_KEY_FILE=cluster.pem holdfast key new nightly --allow backup --file nightly.key
        ${backupJob}holdfast snapshot inspect holdfast-* && echo verified`,
        /^verified$/m
      ]
    ]
  }
]

/** The pages whose first commands need the setup of another test. */
const testedElsewhere = [
  "start/tutorial", // test/scenarios/e2e/Tutorial.ts
  "develop/database-write", // UseCases.test.ts
  "develop/fencing", // test/scenarios/examples/postgresql-row.test.ts
  "develop/frameworks", // test/system/recipes
  "develop/scheduled-job", // UseCases.test.ts
  "operate/deploy", // test/system/security
  "operate/kubernetes" // npm run check -- kubernetes
]

const pagesOf = ({ steps }: Scenario) => steps.map(([page]) => page)

it("every guide with a shell block has a test of its first commands", () => {
  const guides = globSync("{start,concepts,develop,operate,reference}/*.md", { cwd: docs })
    .map((file) => file.replace(/\.md$/, ""))
    .filter((page) => blocksOf(page).length > 0)
  assert.sameMembers([...scenarios.flatMap(pagesOf), ...testedElsewhere], ["../README", ...guides])
})

describe.runIf(has(Namespaces.obstacle, "curl", "redis-cli", "etcdctl"))("The first commands", () => {
  for (const scenario of scenarios) {
    it.live(`of ${pagesOf(scenario).join(", ")} have the documented result`, () =>
      Effect.gen(function*() {
        const host = (yield* makeHosts(1))[0]!
        // The manual's three machines are all this host.
        yield* host.run("ip address add 10.0.0.1/24 dev lo")
        writeFileSync(join(host.folder, "report.sh"), "#!/bin/sh\necho reported $@\n", { mode: 0o755 })
        yield* host.start(`set -e\n${scenario.cluster}`)
        const probe = Effect.delay(host.run("curl --fail 127.0.0.1:8081/readyz"), "200 millis")
        yield* until("the cluster is ready", Effect.map(probe, ({ code }) => code === 0 || null))
        for (const [page, script, expected] of scenario.steps) {
          const { code, output } = yield* host.run(`set -e\n${script}`)
          assert.strictEqual(code, 0, `${page}: ${output}`)
          assert.match(output, expected, page)
        }
      }))
  }
})
