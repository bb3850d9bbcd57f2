/**
 * Generated request sequences against three nodes and a real etcd: the one on the PATH, and the current release, which
 * `.ci/install` builds from `server/go.mod`. What the previous release answered correctly must not be rejected.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { problemsOf, runConcurrently, summaryOf } from "../../ports/ConcurrentSequences.ts"
import { etcdProtocol } from "../../ports/etcd/differential/Concurrent.ts"
import { compareServers } from "../../ports/etcd/differential/Runner.ts"
import type { GrpcClient } from "../../ports/etcd/support/GrpcClient.ts"
import { open } from "../../ports/etcd/support/RawEtcd.ts"
import { has } from "../../support/Prerequisite.ts"
import { previousRelease } from "../../support/Release.ts"
import { startEtcd } from "../../support/servers/EtcdServer.ts"
import { oneNode, threeNodes } from "../Clusters.ts"
import * as Options from "../Options.ts"

const [sequences, seed] = [Options.integer("sequences", 10_000), Options.integer("seed", 1)]

/** The integration tests already compare a sample with the etcd on the PATH. */
const programs = Options.isShort ? ["etcd-current"] : ["etcd", "etcd-current"]

const connect = ({ etcdAddresses }: { readonly etcdAddresses: ReadonlyArray<string> }) =>
  Effect.forEach(etcdAddresses, (address) => Effect.map(open(address), ({ client }) => client))

const holdfast = Effect.flatMap(threeNodes("current"), connect)
const released = Effect.flatMap(oneNode("previous"), connect)

const assertLinearizable = (clients: ReadonlyArray<GrpcClient>) =>
  Effect.promise(async () => {
    const options = { seed, sequences: Math.ceil(sequences / 25), concurrency: 16 }
    const result = await runConcurrently(etcdProtocol(clients), options)
    console.log(summaryOf(result))
    assert.deepStrictEqual(problemsOf(result), [])
  })

describe("differential", () => {
  const share = Math.ceil(sequences / programs.length)

  for (const [at, program] of programs.entries()) {
    const etcd = Effect.flatMap(startEtcd(program), (address) => connect({ etcdAddresses: [address, address] }))

    it.live.runIf(has(program, previousRelease))(`generated sequences match ${program}`, () =>
      Effect.gen(function*() {
        const servers = yield* Effect.all({ etcd, holdfast, released }, { concurrency: "unbounded" })
        const options = { seed: seed + at * share, sequences: share, concurrency: 64 }
        const { failures, fields: _, ...counts } = yield* Effect.promise(() => compareServers(servers, options))
        console.log(counts)
        assert.deepStrictEqual(failures, [])
      }))

    it.live.runIf(has(program))(
      `concurrent sequences are linearizable on ${program}`,
      () => Effect.flatMap(etcd, assertLinearizable)
    )
  }

  it.live("concurrent sequences are linearizable on Holdfast", () => Effect.flatMap(holdfast, assertLinearizable))
})
