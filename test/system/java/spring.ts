/**
 * Runs the application and the recipes of the starter's README, and each integration of the starter, on a cluster that
 * requires authentication.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Cluster } from "../../scenarios/conformance/Cluster.ts"
import * as Boot from "./boot.ts"

/** Builds a project with all optional libraries, for this module and for `comparison.ts`. */
export const build = () =>
  Boot.build(
    ["integrations", "comparison"],
    [
      "org.springframework.boot:spring-boot-starter-actuator",
      "org.springframework.boot:spring-boot-starter-jdbc",
      "org.springframework.integration:spring-integration-core",
      "com.h2database:h2",
      `net.javacrumbs.shedlock:shedlock-provider-jdbc-template:${Boot.versionOf("shedlock")}`
    ]
  )

const runReadmeApplication = Effect.fnUntraced(function*(directory: string, cluster: Cluster) {
  const { key } = yield* cluster.createKey("reports")
  const application = yield* Boot.start(directory, "reports.Reports", [
    `--holdfast.urls=${cluster.urls().join()}`,
    `--holdfast.key=${key}`,
    "--holdfast.shedlock.prefix=app/"
  ])
  yield* application.prints(/sending the report with fencing token [1-9]/)
  yield* Effect.andThen(application.kill("SIGTERM"), application.ended)
}, Effect.scoped)

const runIntegrations = Effect.fnUntraced(function*(directory: string, cluster: Cluster) {
  const account = `spring-${randomUUID().slice(0, 8)}`
  const first = yield* cluster.createKey(account)
  const second = yield* cluster.createKey(account)
  writeFileSync(join(directory, "key"), first.key)
  const application = yield* Boot.start(directory, "integrations.Integrations", [
    `--holdfast.urls=${cluster.urls().join()}`,
    "--holdfast.key-file=key",
    "--spring.jmx.enabled=true",
    // With this limit, a `lead` call that delays the shutdown fails the check.
    "--spring.lifecycle.timeout-per-shutdown-phase=1h"
  ])
  yield* application.prints(/waiting for the permission/)
  yield* cluster.send("PUT", `/access/accounts/${account}/rights`, {
    may: ["acquire:restricted", "acquire:elections/*"]
  })
  yield* application.prints(/waiting for the revocation/)
  yield* cluster.send("DELETE", `/access/accounts/${account}/keys/${first.id}`)
  yield* application.prints(/waiting for a new key/)
  writeFileSync(join(directory, "key"), second.key)
  assert.equal((yield* application.ended).code, 0)
  assert.equal(application.stdout().match(/WARN.*Cannot acquire lock "restricted": forbidden/g)?.length, 1)
}, Effect.scoped)

export const assertIntegrationsWork = Effect.fnUntraced(function*(directory: string, cluster: Cluster) {
  for (const recipe of ["Migration", "Payments", "Ledger"]) {
    const source = readFileSync(join(directory, `src/main/java/integrations/${recipe}.java`), "utf8")
    assert.ok(Boot.readme.includes(source.slice(source.indexOf("@"))), `the README has another ${recipe}`)
  }
  yield* Effect.all([runReadmeApplication(directory, cluster), runIntegrations(directory, cluster)], { concurrency: 2 })
})
