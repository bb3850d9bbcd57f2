/**
 * The client libraries that take part in `npm run chaos` through an adapter.
 */
import { Effect } from "effect"
import { ownerOf, sessionOf } from "../../../src/ports/etcd/LeaseIds.ts"
import {
  etcdAdapter,
  etcdClient,
  goAdapter,
  javaAdapter,
  pythonAdapter,
  typescriptAdapter
} from "../../support/adapters/Programs.ts"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import type { ExternalClient } from "./ExternalWorkers.ts"

const python = { protocol: "http", needs: [Toolchains.python] } as const

const etcd = {
  protocol: "etcd",
  needs: [Toolchains.go, etcdClient],
  ownerOf: (lease: string) => ownerOf(sessionOf(BigInt(lease), null))
} as const

export const externalClients: ReadonlyArray<ExternalClient> = [
  {
    kind: "typescript",
    protocol: "http",
    needs: [],
    outageErrors: ["no-leader", "outcome-unknown", "session-expired"],
    program: Effect.succeed(typescriptAdapter)
  },
  { kind: "python", ...python, program: pythonAdapter("threads") },
  { kind: "asyncio", ...python, program: pythonAdapter("tasks") },
  { kind: "go", protocol: "http", needs: [Toolchains.go], program: goAdapter(null) },
  { kind: "java", protocol: "http", needs: [Toolchains.java], program: javaAdapter },
  { kind: "etcd-mutex", ...etcd, program: etcdAdapter("mutex") },
  { kind: "etcd-election", ...etcd, program: etcdAdapter("election") }
]
