/**
 * Tests that the layer check can fail. Forbidden imports for every rule are injected into a copy of the sources. The
 * check must report each of them, and nothing else.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { cpSync, globSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { type Cruise, cruiseSources } from "../scripts/layers/cruise.ts"
import { rules } from "../scripts/layers/rules.ts"

const root = join(import.meta.dirname, "..")

interface ForbiddenImport {
  readonly rule: string
  readonly from: string
  readonly source: string
}

const forbiddenImports: ReadonlyArray<ForbiddenImport> = [
  { rule: "layer-data", from: "src/data/Up.ts", source: `import type { Target } from "../lock/Target.ts"` },
  { rule: "layer-net", from: "src/net/Up.ts", source: `import { target } from "../node/Target.ts"` },
  { rule: "layer-raft", from: "src/raft/ByName.ts", source: `export { target } from "../lock/Target.ts"` },
  { rule: "layer-raft", from: "src/raft/ByType.ts", source: `import type { Target } from "../node/Target.ts"` },
  { rule: "layer-raft", from: "src/raft/Later.ts", source: `export const later = () => import("../api/Target.ts")` },
  { rule: "layer-lock", from: "src/lock/Up.ts", source: `import * as Target from "../raft/Target.ts"` },
  { rule: "layer-access", from: "src/access/Up.ts", source: `import type { Target } from "../node/Target.ts"` },
  { rule: "layer-spec", from: "src/spec/Up.ts", source: `import type { Target } from "../lock/Target.ts"` },
  { rule: "layer-node", from: "src/node/Up.ts", source: `import { target } from "../api/Target.ts"` },
  { rule: "layer-api", from: "src/api/Down.ts", source: `import { target } from "../node/Target.ts"` },
  { rule: "layer-client", from: "src/client/Down.ts", source: `import { target } from "../server/Target.ts"` },
  { rule: "layer-fencing", from: "src/fencing/Up.ts", source: `import { target } from "../client/Target.ts"` },
  { rule: "layer-testing", from: "src/testing/Up.ts", source: `import { target } from "../cli/Target.ts"` },
  { rule: "no-testing", from: "src/client/Testing.ts", source: `import { target } from "../testing/Target.ts"` },
  { rule: "layer-server", from: "src/server/Up.ts", source: `import "../cli/Target.ts"` },
  { rule: "layer-server", from: "src/server/Protocol.ts", source: `import "../ports/http/Target.ts"` },
  { rule: "layer-ports", from: "src/ports/Up.ts", source: `import "../client/Target.ts"` },
  { rule: "separate-ports", from: "src/ports/redis/Sibling.ts", source: `import "../http/Target.ts"` },
  { rule: "separate-ports", from: "src/ports/etcd/Bypass.ts", source: `import "../../node/RaftNode.ts"` },
  { rule: "layer-time", from: "src/time/Up.ts", source: `import "../node/Target.ts"` },
  { rule: "layer-limiters", from: "src/limiters/Up.ts", source: `import "../node/Target.ts"` },
  { rule: "layer-assembly", from: "src/assembly/Up.ts", source: `import "../cli/Target.ts"` },
  { rule: "layer-config", from: "src/config/Up.ts", source: `import "../node/Target.ts"` },
  { rule: "layer-storage", from: "src/storage/Up.ts", source: `import "../node/Target.ts"` },
  { rule: "layer-transport", from: "src/transport/Up.ts", source: `import "../node/Target.ts"` },
  { rule: "layer-dashboard", from: "src/dashboard/Up.ts", source: `import "../server/Target.ts"` },
  { rule: "layer-learn", from: "src/learn/Up.ts", source: `import "../server/Target.ts"` },
  { rule: "layer-cli", from: "src/cli/Inside.ts", source: `import { target } from "../server/Target.ts"` },
  { rule: "one-inbox", from: "src/node/Bypass.ts", source: `import { step } from "../raft/RaftCore.ts"` },
  { rule: "pure-core", from: "src/raft/Disk.ts", source: `import { readFileSync } from "node:fs"` },
  { rule: "pure-core", from: "src/lock/Net.ts", source: `import { Socket } from "effect/socket"` },
  { rule: "pure-core", from: "src/lock/Node.ts", source: `import { NodeSocket } from "@effect/platform-node"` },
  { rule: "entries", from: "src/entry.ts", source: `export { target } from "./node/Target.ts"` },
  { rule: "no-sim", from: "src/node/Sim.ts", source: `import { target } from "../sim/Target.ts"` },
  { rule: "no-spec", from: "src/lock/Judged.ts", source: `import type { Target } from "../spec/Target.ts"` },
  { rule: "no-sim", from: "src/cli/commands/Shown.ts", source: `import { target } from "../../sim/Target.ts"` },
  { rule: "no-tools", from: "src/node/Tool.ts", source: `import { rules } from "../../scripts/Target.ts"` },
  { rule: "no-dev-dependency", from: "src/node/Dev.ts", source: `import { it } from "vitest"` },
  { rule: "no-circle", from: "src/node/Circle.ts", source: `import { target } from "./CircleBack.ts"` },
  { rule: "no-engine-cycle", from: "src/client/engine/Up.ts", source: `import type { Back } from "../Back.ts"` },
  { rule: "no-unresolved", from: "src/node/Nowhere.ts", source: `import { target } from "./NotThere.ts"` }
]

const targets = ["raft", "lock", "node", "api", "client", "server", "cli", "sim", "spec", "testing", "ports/http"].map((
  name
) => `src/${name}/Target.ts`)

const cruiseWithViolations = async (): Promise<Cruise> => {
  const copy = mkdtempSync(join(tmpdir(), "holdfast-layers-"))
  try {
    for (const folder of ["bin", "src"]) cpSync(join(root, folder), join(copy, folder), { recursive: true })
    cpSync(join(root, "package.json"), join(copy, "package.json"))
    symlinkSync(join(root, "node_modules"), join(copy, "node_modules"))
    const write = (path: string, source: string) => {
      mkdirSync(dirname(join(copy, path)), { recursive: true })
      writeFileSync(join(copy, path), `${source}\n`)
    }
    for (const path of [...targets, "scripts/Target.ts"]) write(path, "export const target = 1")
    write("src/node/CircleBack.ts", `import { target } from "./Circle.ts"`)
    write("src/client/Back.ts", `import type { Up } from "./engine/Up.ts"`)
    // Elsewhere, a cycle of type imports is allowed, because two records may refer to each other.
    write("src/node/Lease.ts", `import type { Holder } from "./Holder.ts"`)
    write("src/node/Holder.ts", `import type { Lease } from "./Lease.ts"`)
    for (const { from, source } of forbiddenImports) write(from, source)
    return await cruiseSources(copy)
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}

describe("the layer check", () => {
  let result: Cruise
  beforeAll(async () => {
    result = await cruiseWithViolations()
  })

  it.each(forbiddenImports)("the layer check reports $rule in $from", ({ from, rule }) => {
    const found = result.violations.filter((violation) => violation.from === from).map((violation) => violation.rule)
    assert.include(found, rule)
  })

  it("every layer rule has an injected violation", () => {
    assert.sameMembers(
      [...new Set(forbiddenImports.map((forbidden) => forbidden.rule))],
      rules.map((rule) => rule.name ?? "")
    )
  })

  it("the layer check reads all real source files and finds no violation in them", () => {
    const injected = new Set(forbiddenImports.map((forbidden) => forbidden.from))
    assert.deepStrictEqual(result.violations.filter((violation) => !injected.has(violation.from)), [])
    assert.includeMembers([...result.modules], globSync("src/**/*.ts", { cwd: root }))
  })
})
