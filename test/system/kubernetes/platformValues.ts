/** Checks the values that fit the chart into a platform: names, placement, Services, meshes and parent charts. */
import assert from "node:assert/strict"
import { cpSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseAllDocuments } from "yaml"
import { chart, run } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { fullValues, helm } from "./Release.ts"
import type { Step } from "./Step.ts"

const digest = `sha256:${"0".repeat(64)}`
const noSidecar = { "sidecar.istio.io/inject": "false" }
const zone = { topologyKey: "topology.kubernetes.io/zone", maxSkew: 1, whenUnsatisfiable: "DoNotSchedule" }
const nodeAffinity = {
  requiredDuringSchedulingIgnoredDuringExecution: {
    nodeSelectorTerms: [{ matchExpressions: [{ key: "disk", operator: "Exists" }] }]
  }
}

const values = {
  ...fullValues,
  fullnameOverride: "mutex",
  commonLabels: { team: "platform" },
  openshift: true,
  extraEnv: [{ name: "HOLDFAST_NODES", value: "mutex:7081" }],
  image: { repository: "holdfast", tag: "1", digest },
  service: { type: "NodePort", annotations: { internal: "true" }, ipFamilyPolicy: "PreferDualStack" },
  settings: {},
  ingress: { ...fullValues.ingress, className: "nginx", tlsSecret: "certificate", backendTls: true },
  affinity: { nodeAffinity },
  topologySpreadConstraints: [zone],
  podLabels: { ...noSidecar, role: "node" },
  podAnnotations: noSidecar,
  jobPodLabels: { kind: "job" },
  jobPodAnnotations: { kind: "job" }
}

const checkValues = async (): Promise<void> => {
  const rendered = await helm("template", values)
  assert.doesNotMatch(rendered, /value: "127\.0\.0\.1:7081/, "server-side apply rejects a duplicate variable")
  // The API server admits the test pod only if its service account exists.
  await run("kubectl", ["create", "serviceaccount", "mutex-test", "--namespace=locks"])
  await run("kubectl", ["apply", "--dry-run=server", "--validate=strict", "--filename=-"], rendered)
  const objects = parseAllDocuments(rendered).map((document) => document.toJS())
  for (const { metadata } of objects) {
    assert.match(metadata.name, /^mutex(-|$)/)
    assert.partialDeepStrictEqual(metadata, { namespace: "locks", labels: values.commonLabels })
  }
  const only = (wanted: string) => objects.find(({ kind }) => kind === wanted)
  const node = only("StatefulSet").spec.template
  const templates = objects.filter(({ kind }) => kind === "Job").map(({ spec }) => spec.template)
  const jobs = [...templates, only("CronJob").spec.jobTemplate.spec.template, only("Pod")]
  for (const { metadata, spec } of [node, ...jobs]) {
    assert.partialDeepStrictEqual(metadata, { labels: { ...noSidecar, team: "platform" }, annotations: noSidecar })
    assert.deepEqual(Object.keys(spec.securityContext), ["fsGroupChangePolicy", "runAsNonRoot", "seccompProfile"])
    assert.equal(spec.containers[0].image, `holdfast:1@${digest}`)
  }
  for (const { metadata: { annotations, labels } } of jobs) {
    assert.deepEqual([labels.kind, annotations.kind, labels.role], ["job", "job", undefined])
  }
  assert.deepEqual(Object.keys(node.spec.affinity), ["nodeAffinity", "podAntiAffinity"])
  assert.deepEqual(node.spec.topologySpreadConstraints, [{ ...zone, labelSelector: { matchLabels: { app: "mutex" } } }])
  const services = objects.filter(({ kind }) => kind === "Service")
  assert.deepEqual(services.map(({ spec }) => spec.type), [undefined, "NodePort", "NodePort", "NodePort"])
  assert.deepEqual(services[1].metadata.annotations, values.service.annotations)
  for (const { spec } of services) {
    assert.equal(spec.ipFamilyPolicy, "PreferDualStack")
    for (const { appProtocol } of spec.ports) assert.equal(appProtocol, "tcp")
  }
  assert.partialDeepStrictEqual(only("Ingress").spec, {
    ingressClassName: "nginx",
    tls: [{ secretName: "certificate" }]
  })
  assert.match(JSON.stringify(only("NetworkPolicy")), /metadata\.name":"ingress"/)
  assert.doesNotMatch(rendered, /HOLDFAST_PLAIN_HTTP/)
  assert.match(await helm("template", fullValues), /HOLDFAST_PLAIN_HTTP\s+value: "proxied"/)
}

const checkSubchart = async (parent: string): Promise<void> => {
  cpSync(chart, join(parent, "charts/holdfast"), { recursive: true })
  const dependencies = [{ name: "holdfast", version: ">0.0.0", condition: "holdfast.enabled" }]
  const description = { apiVersion: "v2", name: "platform", version: "1.0.0", dependencies }
  writeFileSync(join(parent, "Chart.yaml"), JSON.stringify(description))
  const render = (enabled: boolean) => {
    const holdfast = { enabled, openshift: true, image: { repository: "holdfast" } }
    return run("helm", ["template", "platform", parent, "--values=-"], JSON.stringify({ holdfast }))
  }
  const rendered = await render(true)
  assert.match(rendered, /serviceName: platform-holdfast/)
  assert.doesNotMatch(rendered, /runAsUser/)
  assert.equal((await render(false)).trim(), "")
}

export const checkPlatformValues = (step: Step<ControlPlane>): void => {
  step("the values for names, placement, Services, Ingress, meshes and OpenShift take effect", checkValues)
  step("the chart works as a conditional subchart", (cluster) => checkSubchart(join(cluster.directory, "parent")))
}
