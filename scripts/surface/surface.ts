/**
 * Generates the public surface from the current source. Human-readable text is not part of it.
 */
import { join } from "node:path"
import { API } from "typescript/sync"
import { chartEntries } from "./chart.ts"
import { commandEntries } from "./commands.ts"
import { exportEntries } from "./exports.ts"
import { openApiEntries } from "./openApi.ts"
import * as Product from "./product.ts"
import type { Surface } from "./Snapshot.ts"
import { scanSource } from "./source.ts"

const root = join(import.meta.dirname, "../..")

/** Generates the current surface. `recorded` is the snapshot for comparison, which `exportEntries` needs. */
export const currentSurface = async (recorded: Surface): Promise<Surface> => {
  const api = new API({ cwd: root })
  try {
    const config = join(root, "tsconfig.json")
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config)!
    const scanned = scanSource(project, root)
    return {
      chart: chartEntries(root),
      exports: exportEntries(project, root, recorded["exports"] ?? []),
      http: [...openApiEntries(Product.openApi()), ...Product.problemTypes(), ...scanned.routes],
      cli: [...await commandEntries(root), ...Product.exitCodes(), ...scanned.jsonOutput],
      settings: [...Product.settings(), ...Product.tracingVariables(), ...scanned.variables],
      telemetry: [...scanned.telemetry, ...Product.publicNames(), ...await Product.logLineKeys()]
    }
  } finally {
    api.close()
  }
}
