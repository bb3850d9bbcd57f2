/**
 * The clients of the benchmark. To add one, write a load generator (see `Generator.ts`) and list it here.
 */
import { go, java, type Program, python, typescript } from "../lib/Programs.ts"
import { Etcd } from "../peers/etcd/Etcd.ts"
import type { Port } from "./Systems.ts"

export interface Client extends Program {
  readonly port: Port
  /** Whether this is one of Holdfast's client packages, and of which version. */
  readonly version?: "current" | "released"
}

const current = { port: "http", version: "current" } as const

const packages = {
  go: { ...go("backlog/go", "holdfast"), ...current },
  typescript: { ...typescript("backlog/typescript/main.ts"), ...current },
  python: { ...python("backlog/generator.py"), ...current },
  java: { ...java("backlog/Generator.java"), ...current }
} satisfies Record<string, Client>

const previous = (client: Client): Client => ({ ...client, version: "released", build: () => client.build("previous") })

const all = {
  ...packages,
  "rpc": { ...packages.typescript, port: "rpc" },
  "previous-go": previous(packages.go),
  "previous-typescript": previous(packages.typescript),
  "previous-python": previous(packages.python),
  "previous-java": previous(packages.java),
  "http": { ...go("backlog/go", "http"), port: "http" },
  "redis-port": { ...go("backlog/go", "redis"), port: "redis" },
  "etcd-port": { ...go("backlog/go", "etcd"), port: "etcd" },
  /** Only this client runs against etcd itself. */
  "etcd": { ...go("backlog/go", "etcd"), needs: Etcd.needs, hint: Etcd.hint, port: "etcd" }
} satisfies Record<string, Client>

export type ClientName = keyof typeof all

export const clients: Readonly<Record<ClientName, Client>> = all
