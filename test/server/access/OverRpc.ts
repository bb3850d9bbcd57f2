/** A request for each client RPC. A missing RPC is a type error. */
import { Cause, Effect, Exit, Stream } from "effect"
import { RpcClient, type RpcGroup } from "effect/rpc"
import { NodeRpcs } from "../../../src/api/rpc/NodeRpcs.ts"
import { protocolTo, type RpcNode } from "../../../src/client/RpcNodeConnection.ts"
import type { Operation } from "../../../src/server/access/RequiredPermissions.ts"
import { type Probes, proofsBy, type SecuredNode, toResult } from "./SecuredNode.ts"

type Call = RpcGroup.Rpcs<typeof NodeRpcs>["_tag"]

type Case = readonly [does: Operation, ask: (node: RpcNode["rpc"]) => Effect.Effect<unknown, { readonly _tag: string }>]

const absent = { nodeId: "absent" } as never
const lock = { name: "jobs/a", consistency: "linearizable" } as const
const page = { limit: 10, consistency: "linearizable" } as const

const calls: Readonly<Record<Call, Case>> = {
  status: ["status", (node) => node.status()],
  goesBackTo: ["downgradeTarget", (node) => node.goesBackTo()],
  init: ["init", (node) => node.init({ waitMs: 0 })],
  members: ["members", (node) => node.members()],
  addMember: ["addMember", (node) => node.addMember({ nodeId: "solo" as never, raft: "127.0.0.1:1" as never })],
  removeMember: ["removeMember", (node) => node.removeMember(absent)],
  transferLeadership: ["transferLeadership", (node) => node.transferLeadership({ to: "absent" as never })],
  forget: ["forget", (node) => node.forget({ name: lock.name })],
  takeSnapshot: ["takeSnapshot", (node) => node.takeSnapshot()],
  downloadSnapshot: ["downloadSnapshot", (node) => Stream.runDrain(node.downloadSnapshot())],
  explainLock: ["explain", (node) => node.explainLock(lock)],
  lockHistory: ["history", (node) => node.lockHistory(lock)],
  listLocks: ["list", (node) => node.listLocks({ prefix: "jobs/", ...page })],
  listSessions: ["sessions", (node) => node.listSessions(page)],
  listClients: ["clients", (node) => node.listClients({ limit: 10 })],
  lockLosses: ["losses", (node) => node.lockLosses({ name: lock.name })],
  listLosses: ["losses", (node) => node.listLosses({ prefix: "jobs/", periodMs: 1, limit: 10 })],
  watch: ["watch", (node) => Stream.runHead(node.watch({ prefix: "jobs/", after: "0.0" }))]
}

export const overRpc = (node: SecuredNode["Service"]): Probes =>
  Object.fromEntries(
    Object.entries(calls).map(([call, [does, ask]]) => {
      const asked = Effect.gen(function*() {
        const client = yield* RpcClient.make(NodeRpcs, { disableTracing: true })
        return yield* ask(client)
      }).pipe(Effect.provide(protocolTo(node.rpc)), Effect.scoped, Effect.exit)
      const answer = Effect.map(asked, (exit) => {
        const said = Exit.isSuccess(exit) ? exit.value : Cause.squash(exit.cause)
        return toResult([Object(said)._tag, JSON.stringify(said) ?? ""])
      })
      return [call, { does, ask: (key) => proofsBy(node, key)(answer) }]
    })
  )
