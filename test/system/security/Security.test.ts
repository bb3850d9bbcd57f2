/**
 * Sets up a secure cluster with the commands of the deployment guide. Three nodes run in their own network namespaces,
 * and a fourth host has one client's key. That client must be able to acquire only the locks that it has permission
 * for. Without a key, no port may reveal a lock name, label, address or member.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { copyFileSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Namespaces from "../../support/Namespaces.ts"
import { has } from "../../support/Prerequisite.ts"
import { until } from "../../support/Until.ts"
import { type Host, makeHosts } from "./Hosts.ts"
import { probeUnauthenticated } from "./unauthenticated.ts"

const guide = readFileSync(join(import.meta.dirname, "../../../docs/operate/deploy.md"), "utf8")
const section = guide.split("## On your own machines")[1]?.split("\n## ")[0] ?? ""

const untilSucceeds = (what: string, host: Host, script: string) =>
  until(what, Effect.filterOrFail(host.run(script), ({ code }) => code === 0, ({ output }) => output))

const followGuide = Effect.gen(function*() {
  const hosts = yield* makeHosts(4)
  const [operator, client] = [hosts[0]!, hosts[3]!]
  const net = operator.address.replace(/1$/, "")
  const blocks = section.replaceAll(/host(\d)\.internal/g, `${net}$1`).matchAll(/```sh\n([^]*?)```/g)
  const [makeClusterKey, startNode, makeKey, runReport] = Array.from(blocks, ([, commands]) => commands)
  assert(makeClusterKey && startNode && makeKey && runReport, "the section of the guide has four shell blocks")
  const { code, output } = yield* operator.run(makeClusterKey)
  assert.strictEqual(code, 0, output)
  for (const [at, host] of hosts.slice(0, 3).entries()) {
    if (host !== operator) copyFileSync(join(operator.folder, "cluster.pem"), join(host.folder, "cluster.pem"))
    yield* host.start(startNode.replace("node1 ", `node${at + 1} `))
  }
  const created = yield* operator.run(`set -e\n${makeKey}`)
  assert.strictEqual(created.code, 0, created.output)
  copyFileSync(join(operator.folder, "worker.key"), join(client.folder, "worker.key"))
  writeFileSync(join(client.folder, "report.sh"), "#!/bin/sh\necho reported\n", { mode: 0o755 })
  return { client, net, operator, operatorSettings: makeKey.split("\n")[0], runReport }
})

class Setup extends Context.Service<Setup, Effect.Success<typeof followGuide>>()("test/security/Setup") {}

describe.runIf(has(Namespaces.obstacle, "curl"))("The secure cluster of the deployment guide", () => {
  layer(Layer.effect(Setup, followGuide), { excludeTestServices: true })((it) => {
    it.effect("the client acquires a permitted lock", () =>
      Effect.gen(function*() {
        const { client, runReport } = yield* Setup
        const { code, output } = yield* client.run(runReport)
        assert.include(output, "reported")
        assert.strictEqual(code, 0)
      }))

    it.effect("the client is denied any other lock, with the reason", () =>
      Effect.gen(function*() {
        const { client, runReport } = yield* Setup
        const { code, output } = yield* client.run(runReport.replace("jobs/nightly", "deploy/prod"))
        assert.include(output, "worker may not acquire")
        assert.strictEqual(code, 77)
      }))

    it.effect("an operator sees the holder, and unauthenticated requests reveal nothing", () =>
      Effect.gen(function*() {
        const { client, net, operator, operatorSettings, runReport } = yield* Setup
        yield* client.start(runReport.replace("nightly -- ./report.sh", "nightly --label marked-label -- sleep 60"))
        yield* untilSucceeds(
          "the holder is listed",
          operator,
          `${operatorSettings}\nholdfast locks | grep marked-label`
        )
        rmSync(join(client.folder, "worker.key"))
        const secrets = ["jobs/nightly", "marked-label", "node2", "node3", `${net}2`, `${net}3`, "worker"]
        for (const { output, request } of yield* probeUnauthenticated(client, operator.address)) {
          // A response may echo parts of the request.
          const leaked = secrets.filter((secret) => output.includes(secret) && !request.includes(secret))
          assert.deepStrictEqual(leaked, [], `${request}: ${output}`)
        }
      }))
  })
})
