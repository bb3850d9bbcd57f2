/**
 * The Prometheus and Grafana files: a node's metrics pass promtool, alert rules fire when they should and not earlier,
 * and no query refers to a nonexistent metric. promtool is in Debian's `prometheus` package; without it, its checks are
 * skipped.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"
import * as RealNode from "../../cli/support/RealNode.ts"
import { post, send } from "../../ports/http/RawHttp.ts"
import { connect } from "../../ports/http/streaming/RawWebSocket.ts"
import { has } from "../../support/Prerequisite.ts"
import { runSync } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

const deploy = join(import.meta.dirname, "../../../deploy")

const read = (file: string) => readFileSync(join(deploy, file), "utf8")

const promtool = (args: ReadonlyArray<string>, input = "") => {
  const { status, stderr, stdout } = runSync("promtool", args, { input })
  return { said: `${stdout}${stderr}`.trim(), status }
}

/** The metric names in queries, with histograms under their base name. */
const namesIn = (text: string): ReadonlySet<string> =>
  new Set([...text.matchAll(/holdfast_\w+/g)].map(([name]) => name.replace(/_bucket$/, "")))

const node = Layer.effect(
  RealNode.RealNode,
  Effect.flatMap(tempDir, (dataDir) => RealNode.start(dataDir, { metricsPrefixes: "a,b/" }, 2 ** 28))
)

layer(node, { excludeTestServices: true, timeout: 60_000 })("The metrics of a node", (it) => {
  const ask = (request: Parameters<typeof send>[1]) =>
    Effect.flatMap(RealNode.RealNode, ({ http }) => send(Number(http.split(":")[1]), request))

  const scrape = Effect.gen(function*() {
    yield* ask(post("/v1/locks/a/acquire", { ttlMs: 5000 }))
    yield* ask(post("/v1/locks/a/acquire", { ttlMs: 5000 }))
    yield* ask(post("/v1/locks/a/check", { token: 99 }))
    yield* ask({ target: "/access/accounts" })
    const stream = yield* connect((yield* RealNode.RealNode).http)
    yield* stream.call({ op: "get", name: "a" })
    return yield* ask({ target: "/metrics" })
  })

  it.effect.runIf(has("promtool"))("a node's metrics pass promtool's checks", () =>
    Effect.gen(function*() {
      const { body, headers, status } = yield* scrape
      assert.strictEqual(status, 200)
      assert.strictEqual(headers["content-type"], "text/plain; version=0.0.4; charset=utf-8")
      assert.deepInclude(promtool(["check", "metrics"], body), { said: "", status: 0 })
    }))

  it.effect("the metrics count grants, fencing rejections, HTTP requests and commits", () =>
    Effect.gen(function*() {
      const before = valuesOf((yield* scrape).body)
      const after = valuesOf((yield* scrape).body)
      const rose = (series: string) => (after.get(series) ?? NaN) - (before.get(series) ?? NaN)
      assert.strictEqual(after.get("holdfast_locks_held"), 1)
      assert.strictEqual(after.get("holdfast_lock_grants_total"), 1)
      assert.strictEqual(rose("holdfast_fencing_rejections_total"), 1)
      const refused = `{method="POST",route="/v1/locks/:name/acquire",status="409"}`
      assert.strictEqual(rose(`holdfast_http_requests_total${refused}`), 2)
      assert.isAbove(rose("holdfast_log_append_duration_seconds_count"), 0)
      assert.isAbove(rose("holdfast_raft_commit_duration_seconds_count"), 0)
    }))

  it.effect("the metrics group locks by the configured prefixes and include the dashboard URL", () =>
    Effect.gen(function*() {
      const values = valuesOf((yield* scrape).body)
      const { http } = yield* RealNode.RealNode
      assert.strictEqual(values.get(`holdfast_lock_group_held{account="anonymous",prefix="a"}`), 1)
      assert.strictEqual(values.get(`holdfast_dashboard_info{url="http://${http}"}`), 1)
    }))

  it.effect("the metrics contain no lock name, session ID or client label", () =>
    Effect.gen(function*() {
      const acquired = yield* ask(post("/v1/locks/very-secret/acquire", { ttlMs: 5000, label: "very-secret" }))
      assert.strictEqual(acquired.status, 200)
      yield* ask({ target: "/v1/sessions/very-secret/renew", method: "POST" })
      yield* ask({ target: "/very-secret" })
      assert.notInclude((yield* scrape).body, "very-secret")
    }))

  it.effect("a node exports every metric that the alerts and the Grafana dashboard query", () =>
    Effect.gen(function*() {
      const { body } = yield* scrape
      const had = new Set([...body.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name))
      // Metrics that a node exports only with peers, as a separate process, with certificates, or after a backup.
      const elsewhere = [
        /^holdfast_raft_(peer_linked|follower_lag_entries)$/,
        /^holdfast_process_/,
        /^holdfast_issuer_keys_(max_)?age_seconds$/,
        /^holdfast_(expiry_timestamp_seconds|tls_files_refused|backup_timestamp_seconds)$/
      ]
      for (const file of ["prometheus/alerts.yml", "prometheus/alerts.test.yml", "grafana/holdfast.json"]) {
        const asked = [...namesIn(read(file))]
        assert.isAbove(asked.length, 3, file)
        const missing = asked.filter((name) => !had.has(name) && !elsewhere.some((pattern) => pattern.test(name)))
        assert.deepStrictEqual(missing, [], file)
      }
    }))
})

const valuesOf = (text: string): ReadonlyMap<string, number> =>
  new Map(
    text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).map((line) => {
      const space = line.lastIndexOf(" ")
      return [line.slice(0, space), Number(line.slice(space + 1))]
    })
  )

const testFiles = ["prometheus/alerts.test.yml", "prometheus/backups.test.yml"]

describe("Prometheus alerts", () => {
  const rules: ReadonlyArray<{ alert: string; annotations: { runbook: string } }> =
    parse(read("prometheus/alerts.yml")).groups[0].rules
  const names = rules.map(({ alert }) => alert)

  it("every alert has a promtool test in which it fires", () => {
    const cases: ReadonlyArray<{ alertname: string; exp_alerts?: unknown }> = testFiles
      .flatMap((file) => parse(read(file)).tests)
      .flatMap((test) => test.alert_rule_test ?? [])
    const fired = new Set(cases.filter((each) => each.exp_alerts !== undefined).map(({ alertname }) => alertname))
    assert.sameMembers([...fired], names)
  })

  it("every alert links to its own entry in the runbook", () => {
    assert.sameMembers([...read("../docs/operate/runbook.md").match(/(?<=^### ).+/gm) ?? []], names)
    for (const { alert, annotations } of rules) {
      assert.strictEqual(annotations.runbook, `docs/operate/runbook.md#${alert.toLowerCase()}`)
    }
  })
})

describe.runIf(has("promtool"))("The alert rules", () => {
  const rules = (...args: ReadonlyArray<string>) => promtool(args.map((arg) => arg.replace("deploy", deploy)))

  it("the alert rules and the Prometheus configuration pass promtool check", () => {
    assert.strictEqual(rules("check", "rules", "deploy/prometheus/alerts.yml").status, 0)
    assert.strictEqual(rules("check", "config", "deploy/prometheus/prometheus.yml").status, 0)
  })

  it("the alert rules fire at the times that their promtool tests expect", () => {
    const { said, status } = rules("test", "rules", ...testFiles.map((file) => `deploy/${file}`))
    assert.strictEqual(status, 0, said)
  })
})

describe("The Grafana dashboard", () => {
  it("the Grafana dashboard has unique panel IDs and defines the variables that its queries use", () => {
    const { panels, templating } = JSON.parse(read("grafana/holdfast.json"))
    const ids = panels.map(({ id }: { readonly id: number }) => id)
    assert.strictEqual(new Set(ids).size, ids.length)
    assert.deepStrictEqual(templating.list.map(({ name }: { readonly name: string }) => name), [
      "datasource",
      "job",
      "instance"
    ])
  })
})
