/**
 * The client libraries of the benchmark. To add a package, write a fleet program (see `Fleet.ts`) and list it here.
 */
import { go, java, type Program, python, typescript } from "../lib/Programs.ts"
import { Etcd } from "../peers/etcd/Etcd.ts"
import type { SystemName } from "./Systems.ts"

export const clients = {
  minimal: { ...go("standing/fleet", "minimal"), system: "holdfast" },
  go: { ...go("standing/fleet", "holdfast"), system: "holdfast" },
  typescript: { ...typescript("standing/typescript/main.ts"), system: "holdfast" },
  python: { ...python("standing/fleet.py"), system: "holdfast" },
  java: { ...java("standing/Fleet.java"), system: "holdfast" },
  etcd: { ...go("standing/fleet", "etcd"), needs: Etcd.needs, hint: Etcd.hint, system: "etcd" }
} satisfies Record<string, Program & { readonly system: SystemName }>
