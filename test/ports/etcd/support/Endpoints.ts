/**
 * A Holdfast node and a real etcd to compare it with. Each is a cluster of one, and stops with its scope.
 */
import { Effect } from "effect"
import * as RealNode from "../../../cli/support/RealNode.ts"
import { runProgram } from "../../../support/Process.ts"
import { startEtcd } from "../../../support/servers/EtcdServer.ts"
import { tempDir } from "../../../support/TempDir.ts"

export const holdfast = Effect.map(Effect.flatMap(tempDir, RealNode.start), ({ etcd, http }) => ({ at: etcd, http }))

export const realEtcd = Effect.map(startEtcd(), (at) => ({ at }))

export const ctl = (at: string, ...args: ReadonlyArray<string>) =>
  runProgram("etcdctl", ["--endpoints", at, ...args], "", {
    env: { ETCDCTL_API: "3", PATH: process.env["PATH"] ?? "" }
  })
