/**
 * Generates the table of metrics. Names, types and labels come from the snapshot of the public names, and help
 * texts from the collectors. A running node would omit the metrics that do not apply to it.
 */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { codeList, type Table } from "./table.ts"

export const metricsTable = (root: string): Table => {
  const read = (path: string) => readFileSync(join(root, path), "utf8")
  const names = read("test/compatibility/surface/snapshot/telemetry.txt")
  const source = globSync("src/server/metrics/*.ts", { cwd: root }).map(read).join("\n")
  const rows = [...names.matchAll(/^metric (\w+): (\w+)$/gm)].map(([, name, type]) => {
    const labels = [...names.matchAll(new RegExp(`^metric ${name} label (\\w+)$`, "gm"))].map(([, one]) => one!)
    const help = new RegExp(`\\.${type}\\(\\s*"${name}",\\s*"([^"]+)",`).exec(source)?.[1]
    if (help === undefined) throw new Error(`the help text of the metric ${name} must be a string literal`)
    return [`\`${name}\``, type!, codeList(labels), help]
  })
  return { source: "src/server/metrics/", columns: ["metric", "type", "labels", "description"], rows }
}
