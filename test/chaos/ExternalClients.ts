/**
 * The client libraries in other languages that take part in `npm run chaos`.
 */
import { missingJava } from "../../scripts/clients/maven.ts"
import {
  etcdAdapter,
  goAdapter,
  javaAdapter,
  missingEtcdClient,
  pythonAdapter
} from "../../scripts/clients/programs.ts"
import { missingGo, missingPython } from "../../scripts/clients/tools.ts"
import { ownerOf, sessionOf } from "../../src/ports/etcd/LeaseIds.ts"
import type { ExternalClient } from "./ExternalWorkers.ts"

const python = { protocol: "http", missing: () => missingPython("wsproto") } as const

const etcd = {
  protocol: "etcd",
  missing: missingEtcdClient,
  ownerOf: (lease: string) => ownerOf(sessionOf(BigInt(lease), null))
} as const

export const externalClients: ReadonlyArray<ExternalClient> = [
  { kind: "python", ...python, program: pythonAdapter("threads") },
  { kind: "asyncio", ...python, program: pythonAdapter("tasks") },
  { kind: "go", protocol: "http", missing: missingGo, program: goAdapter() },
  { kind: "java", protocol: "http", missing: missingJava, program: javaAdapter },
  { kind: "etcd-mutex", ...etcd, program: etcdAdapter("mutex") },
  { kind: "etcd-election", ...etcd, program: etcdAdapter("election") }
]
