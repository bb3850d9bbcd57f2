/** Generates the chart's README, whose table lists each value with its default and the comment in values.yaml. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { isMap, isNode, isScalar, parseDocument, type YAMLMap } from "yaml"

export const root = join(import.meta.dirname, "../..")

export const chart = join(root, "deploy/helm/holdfast")

const code = (text: string): string => `\`${text}\``

/** Omits the file's header, which ends with an empty line, and examples, which are indented. */
const descriptionOf = (comment: string): string =>
  comment.split("\n\n").at(-1)!.split("\n").filter((line) => !line.startsWith("   ")).map((line) => line.trim()).join(
    " "
  )
    .replace(/ ?For example:$/, "").replace(/\.$/, "")

/** A key with a comment is a value. A key without one is a group of values. */
const rowsOf = (map: YAMLMap, path: ReadonlyArray<string>): ReadonlyArray<string> =>
  map.items.flatMap(({ key, value }, at) => {
    if (!isScalar(key) || !isNode(value)) throw new Error(`values.yaml: ${path.join(".")} has an unsupported key`)
    const name = [...path, String(key.value)]
    const comment = key.commentBefore ?? (at === 0 ? map.commentBefore : undefined)
    if (comment) {
      const shown = JSON.stringify(value.toJSON(), null, 1).replace(/\n */g, " ")
      return `| ${code(name.join("."))} | ${code(shown)} | ${descriptionOf(comment)} |`
    }
    if (isMap(value) && value.items.length > 0) return rowsOf(value, name)
    throw new Error(`values.yaml: ${name.join(".")} has no comment`)
  })

export const chartReadme = (command: string): string => {
  const { contents } = parseDocument(readFileSync(join(chart, "values.yaml"), "utf8"))
  if (!isMap(contents)) throw new Error("values.yaml is not a map")
  return `<!-- Generated from values.yaml by \`${command}\`. -->

# Holdfast Helm chart

Runs a cluster of Holdfast, a distributed lock service, on Kubernetes 1.27 or later. The
[guide](../../../docs/operate/kubernetes.md) explains how to connect pods and operate the cluster, and
[values.yaml](values.yaml) has examples.

\`\`\`sh
helm upgrade --install holdfast . --namespace locks --create-namespace \\
  --set image.repository=registry.example.com/holdfast --wait
\`\`\`

## Values

| value | default | description |
| --- | --- | --- |
${rowsOf(contents, []).join("\n")}
`
}
