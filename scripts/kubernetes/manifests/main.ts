/** Writes the generated files in deploy/. Run it after changing the chart or the alert rules. It needs Helm. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../Commands.ts"
import { generatedFiles } from "../GeneratedFiles.ts"

for (const [path, content] of await generatedFiles()) writeFileSync(join(root, path), content)
