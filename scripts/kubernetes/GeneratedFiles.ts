/**
 * The generated files in deploy/: the plain manifests, which are rendered from the chart, the chart's README, and its
 * copy of the alert rules, because a chart cannot read files outside its directory.
 */
import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { chart, chartReadme, root } from "./ValuesTable.ts"

export const regenerate = "node scripts/kubernetes/manifests/main.ts"

/** The source of each file that is a verbatim copy. Paths are relative to the project. */
export const copies: Readonly<Record<string, string>> = {
  "deploy/kubernetes/node.sh": "deploy/helm/holdfast/files/node.sh",
  "deploy/helm/holdfast/files/alerts.yml": "deploy/prometheus/alerts.yml"
}

const templates = ["disruption", "init", "monitor", "network", "services", "statefulset"].map((name) => `${name}.yaml`)

/** These values keep the behavior of the released manifests. The kustomization replaces the image. */
const values = [
  "image.repository=holdfast",
  "image.tag=latest",
  "clusterKey.existingSecret=holdfast-cluster-key",
  "dashboardUrl=",
  "workloadIdentity.enabled=false",
  "metrics.enabled=true"
]

const render = (template: string): string => {
  const flags = ["--show-only", `templates/${template}`, "--set", values.join()]
  const rendered = execFileSync("helm", ["template", "holdfast", chart, ...flags], { encoding: "utf8" })
  // The kustomization sets the namespace.
  const documents = rendered.replace(/^ +namespace: .*\n/gm, "").split(/^---\n# Source: .*\n/m).slice(1).map((
    document
  ) => document.trim())
  return `# Generated from deploy/helm/holdfast by \`${regenerate}\`.\n${documents.join("\n---\n")}\n`
}

/** The path and the expected content of each generated file. */
export const generatedFiles = (): ReadonlyArray<readonly [string, string]> => [
  ...Object.entries(copies).map(([path, source]) => [path, readFileSync(join(root, source), "utf8")] as const),
  ["deploy/helm/holdfast/README.md", chartReadme(regenerate)],
  ...templates.map((name) => [`deploy/kubernetes/${name}`, render(name)] as const)
]
