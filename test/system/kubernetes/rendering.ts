/** Checks what the chart renders, and which values it rejects. These steps need no running pods. */
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { parseAllDocuments } from "yaml"
import { generatedFiles, regenerate } from "../../../scripts/kubernetes/GeneratedFiles.ts"
import { schemaErrors } from "../../scenarios/deploy/Schemas.ts"
import { chart, root, run } from "./Commands.ts"
import type { ControlPlane } from "./ControlPlane.ts"
import { basicValues, fullValues, helm } from "./Release.ts"
import type { Step } from "./Step.ts"

const withIdentity = (issuer: string, subject: string, field = "subject") => ({
  accounts: { billing: { permissions: ["see"], identities: [{ issuer, [field]: subject }] } }
})

const invalidValues: ReadonlyArray<readonly [object, RegExp]> = [
  [{ image: {} }, /set image\.repository/],
  [{ image: { repository: "registry.example.com:5000/holdfast:0.2.0" } }, /\/image\/repository/],
  [{ settings: { metricPrefixes: ["billing/"] } }, /metricPrefixes/],
  [withIdentity("kubernets", "worker"), /\/identities\/0\/issuer/],
  [withIdentity("kubernetes", "system:serviceaccount:billing:*"), /\/identities\/0\/subject/],
  [withIdentity("kubernetes", "system:serviceaccount:billing", "subjectPrefix"), /\/identities\/0\/subjectPrefix/],
  [{ workloadIdentity: { enabled: false } }, /requires workloadIdentity\.enabled/],
  [{ accounts: { billing: { permissions: ["acquire: x/*"] } } }, /\/accounts\/billing\/permissions\/0/],
  [{ persistence: { size: "2GB" } }, /\/persistence\/size/],
  [{ resources: { limit: { memory: "1Gi" } } }, /'limit' not allowed/],
  [{ replica: 5 }, /'replica' not allowed/],
  [{ replicas: 2 }, /\/replicas/],
  [{ settings: { httpPort: 80 } }, /httpPort/],
  [{ accounts: { billing: { permissions: ["aquire:*"] } } }, /\/accounts\/billing\/permissions\/0/],
  [{ accounts: { "holdfast-test": { permissions: ["admin"] } } }, /the chart manages this account/],
  [{ alerts: { enabled: true } }, /requires metrics\.enabled/],
  [{ ...fullValues, alerts: { enabled: true, disabled: ["Typo"] } }, /no alert named Typo/],
  [{ commonLabels: { app: "other" } }, /commonLabels|invalid propertyName/],
  [{ image: { repository: "holdfast", digest: "latest" } }, /\/image\/digest/],
  [{ ingress: { enabled: true, controllerNamespace: "ingress" } }, /requires ingress\.host/],
  [{ ingress: { enabled: true, host: "example.com", backendTls: true } }, /requires ingress\.controllerNamespace/],
  [{ ingress: fullValues.ingress }, /access keys to the nodes in plaintext/],
  [{ settings: { bootstrap: "auto" } }, /bootstrap/],
  [{ backup: { enabled: true } }, /requires backup\.existingClaim/]
]

/** Takes the branches of the templates that the installed release does not. */
const otherValues = {
  ...fullValues,
  image: { repository: "registry.example.com:5000/holdfast", pullPolicy: "Always", pullSecrets: ["registry"] },
  replicas: 5,
  settings: { snapshotBytesMin: 67_108_864 },
  clusterKey: { existingSecret: "own-key" },
  workloadIdentity: { enabled: false },
  accounts: { oncall: { permissions: ["see"] } },
  ingress: { ...fullValues.ingress, backendTls: true },
  alerts: {
    enabled: true,
    longHeldPrefixes: ["leaders/"],
    backupAgeSeconds: 7200,
    runbookUrl: "https://example.com/runbook",
    disabled: ["HoldfastQueueGrows"],
    overrides: { HoldfastLockStuck: { labels: { severity: "critical" } } }
  },
  networkPolicy: { extraIngress: [{ ports: [{ port: "http" }] }] },
  persistence: { storageClass: "fast" },
  antiAffinity: "required",
  nodeSelector: { disk: "ssd" },
  tolerations: [{ operator: "Exists" }],
  podLabels: { team: "platform" },
  extraEnv: [{ name: "OTEL_SERVICE_NAME", value: "locks" }],
  extraVolumes: [{ name: "extra", emptyDir: {} }],
  extraVolumeMounts: [{ name: "extra", mountPath: "/extra" }]
}

const checkOtherValues = async (): Promise<void> => {
  const rendered = await helm("template", otherValues)
  assert.equal(await helm("template", otherValues), rendered)
  assert.doesNotMatch(rendered, /cluster\.pem: |holdfast-cluster-key/)
  assert.match(rendered, /HOLDFAST_SNAPSHOT_BYTES_MIN\s+value: "67108864"/)
  // The API server admits the test pod only if its service account exists.
  await run("kubectl", ["create", "serviceaccount", "holdfast-test", "--namespace=billing"])
  const dryRun = ["--namespace=billing", "--dry-run=server", "--validate=strict"]
  await run("kubectl", ["apply", ...dryRun, "--filename=-"], rendered.replace(/^ {2}namespace: .*\n/gm, ""))
  const objects = parseAllDocuments(rendered).map((document) => document.toJS())
  const monitoring = objects.filter(({ apiVersion }) => apiVersion.startsWith("monitoring."))
  assert.deepEqual(await Promise.all(monitoring.map(schemaErrors)), [[], []])
  const { rules } = monitoring.find(({ kind }) => kind === "PrometheusRule").spec.groups[0]
  const rule = (name: string) => rules.find(({ alert }: { readonly alert: string }) => alert === name)
  assert.equal(rule("HoldfastQueueGrows"), undefined)
  assert.match(rule("HoldfastBackupStale").expr, /namespace="locks"}\[7200s]\)\) > 7200$/)
  assert.match(rule("HoldfastLockStuck").expr, /namespace="locks",prefix!="leaders\/"}/)
  assert.deepEqual(rule("HoldfastLockStuck").labels, { severity: "critical", namespace: "locks" })
  assert.equal(rule("HoldfastNodeDown").annotations.runbook_url, "https://example.com/runbook#holdfastnodedown")
}

export const checkRendering = (step: Step<ControlPlane>): void => {
  step("the chart passes helm lint", () => run("helm", ["lint", "--strict", chart, "--set=image.repository=x"]))
  step("the plain manifests and the README are generated from the current chart", async () => {
    for (const [path, content] of generatedFiles()) {
      assert.equal(readFileSync(join(root, path), "utf8"), content, `${path} is outdated: run ${regenerate}`)
    }
  })
  step("invalid values are rejected with their cause", () =>
    Promise.all(
      invalidValues.map(([values, cause]) => assert.rejects(helm("template", { ...basicValues, ...values }), cause))
    ))
  step("dashboardUrl may be null", async () => {
    assert.doesNotMatch(await helm("template", { ...basicValues, dashboardUrl: null }), /HOLDFAST_OWN_ORIGINS/)
  })
  step("the init Job is omitted only on request", async () => {
    const hasJob = async (init: unknown) =>
      /name: holdfast-init-/.test(await helm("template", { ...basicValues, init }))
    assert.deepEqual(await Promise.all([{}, { enabled: false }].map(hasJob)), [true, false])
  })
  step("with an existing Secret and other values, the output is valid and reproducible", checkOtherValues)
}
