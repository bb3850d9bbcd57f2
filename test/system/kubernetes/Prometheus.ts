/**
 * Runs a real Prometheus with a release's ServiceMonitor and PrometheusRule. This module translates them into a
 * configuration, as the Prometheus Operator would. It also lists the targets, because Debian's Prometheus
 * lacks Kubernetes service discovery.
 */
import { Effect, Scope } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { stringify } from "yaml"
import { freePorts } from "../../support/FreePorts.ts"
import { serve } from "../../support/Process.ts"
import type { Cluster } from "./Cluster.ts"
import { run } from "./Commands.ts"
import { type Endpoints, type List, readData, type ServiceMonitor } from "./Objects.ts"

type Labels = Readonly<Record<string, string>>

export interface Alert {
  readonly state: string
  readonly labels: Labels
  readonly annotations: Labels
}

/** The address of the server that was started last. */
let address = ""

/** One group of targets for each Service that the monitor selects. An Endpoints object has its Service's labels. */
const targetsOf = async (
  { api, forward }: Cluster,
  { metadata, spec }: ServiceMonitor
): Promise<ReadonlyArray<object>> => {
  const { namespace } = metadata
  const selector = Object.entries(spec.selector.matchLabels).map((pair) => pair.join("=")).join()
  const path = `/api/v1/namespaces/${namespace}/endpoints?labelSelector=${selector}`
  const { items } = await api.request<List<Endpoints>>("GET", path)
  return await Promise.all(items.map(async ({ metadata: { labels }, subsets = [] }) => {
    const targets = subsets.flatMap(({ addresses = [], ports }) =>
      ports.filter(({ name }) => name === spec.endpoints[0].port)
        .flatMap(({ port }) => addresses.map(async ({ ip }) => `127.0.0.1:${await forward(`${ip}:${port}`)}`))
    )
    return { labels: { job: labels?.[spec.jobLabel], namespace }, targets: await Promise.all(targets) }
  }))
}

const scrapeConfigOf = async (cluster: Cluster, monitor: ServiceMonitor): Promise<object> => {
  const { api, directory } = cluster
  const { namespace } = monitor.metadata
  const [{ authorization: { credentials }, interval, scheme, tlsConfig }] = monitor.spec.endpoints
  const { configMap } = tlsConfig.ca
  const caFile = join(directory, "prometheus-ca.crt")
  writeFileSync(caFile, (await readData(api, namespace, "configmaps", configMap.name))[configMap.key] ?? "")
  return {
    job_name: "monitor",
    scrape_interval: interval,
    scheme,
    authorization: { credentials: (await readData(api, namespace, "secrets", credentials.name))[credentials.key] },
    tls_config: { server_name: tlsConfig.serverName, ca_file: caFile },
    static_configs: await targetsOf(cluster, monitor)
  }
}

export const startPrometheus = async (cluster: Cluster, namespace: string, name: string): Promise<void> => {
  const { api, directory } = cluster
  const base = `/apis/monitoring.coreos.com/v1/namespaces/${namespace}`
  const monitor = await api.request<ServiceMonitor>("GET", `${base}/servicemonitors/${name}`)
  const { spec: rules } = await api.request<{ spec: object }>("GET", `${base}/prometheusrules/${name}`)
  const config = {
    global: { evaluation_interval: "2s" },
    rule_files: ["rules.yml"],
    scrape_configs: [await scrapeConfigOf(cluster, monitor)]
  }
  writeFileSync(join(directory, "rules.yml"), stringify(rules))
  writeFileSync(join(directory, "prometheus.yml"), stringify(config))
  await run("promtool", ["check", "config", join(directory, "prometheus.yml")])
  address = `127.0.0.1:${(await Effect.runPromise(freePorts(1)))[0]}`
  const flags = [
    `--config.file=${join(directory, "prometheus.yml")}`,
    `--storage.tsdb.path=${join(directory, "prometheus")}`,
    `--web.listen-address=${address}`,
    "--log.level=error"
  ]
  const isUp = Effect.as(Effect.tryPromise(targetHealth), true)
  await Effect.runPromise(Scope.provide(serve("prometheus", flags, isUp), cluster.scope))
}

const get = async <A>(path: string): Promise<A> => {
  const response = await fetch(`http://${address}/api/v1/${path}`)
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
  return (await response.json() as { data: A }).data
}

/** The value of each series. */
export const query = async (expression: string): Promise<ReadonlyArray<number>> => {
  const { result } = await get<{ result: Array<{ value: [number, string] }> }>(
    `query?${new URLSearchParams({ query: expression })}`
  )
  return result.map(({ value }) => Number(value[1]))
}

/** For each target, `up` or the error of its last scrape. */
export const targetHealth = async (): Promise<ReadonlyArray<string>> => {
  const { activeTargets } = await get<{ activeTargets: Array<{ health: string; lastError: string }> }>("targets")
  return activeTargets.map(({ health, lastError }) => lastError || health)
}

/** The firing alerts that have this label value. */
export const firing = async (label: string, value: string): Promise<ReadonlyArray<Alert>> => {
  const { alerts } = await get<{ alerts: Array<Alert> }>("alerts")
  return alerts.filter(({ labels, state }) => state === "firing" && labels[label] === value)
}
