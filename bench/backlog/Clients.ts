/**
 * The clients of the benchmark. To add one, write a load generator (see `Generator.ts`) and list it here.
 */
import { go, java, type Program, python, typescript } from "../lib/Programs.ts"
import { Etcd } from "../peers/etcd/Etcd.ts"
import type { Port } from "./Systems.ts"

export interface Client extends Program {
  readonly port: Port
}

const packages = {
  go: { ...go("backlog/go", "holdfast"), port: "http" },
  typescript: { ...typescript("backlog/typescript/main.ts"), port: "http" },
  python: { ...python("backlog/generator.py"), port: "http" },
  java: { ...java("backlog/Generator.java"), port: "http" }
} satisfies Record<string, Client>

const previous = (client: Client): Client => ({ ...client, build: () => client.build("previous") })

export const clients = {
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

export type ClientName = keyof typeof clients
