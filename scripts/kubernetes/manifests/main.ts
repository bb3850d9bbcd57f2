/** Writes the generated files in deploy/. Run it after changing the chart or the alert rules. It needs Helm. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { generatedFiles } from "../GeneratedFiles.ts"
import { root } from "../ValuesTable.ts"

for (const [path, content] of generatedFiles()) writeFileSync(join(root, path), content)
