/** A request for each operation of the RPC stream protocol. A missing operation is a type error. */
import { Deferred, Effect, Redacted } from "effect"
import type { SessionId } from "../../../src/api/FieldSchemas.ts"
import type * as StreamProtocol from "../../../src/api/rpc/StreamProtocol.ts"
import { open } from "../../../src/client/transport/StreamProtocolClient.ts"
import type { Operation } from "../../../src/server/access/RequiredPermissions.ts"
import { type Probes, proofsBy, type SecuredNode, toResult } from "./SecuredNode.ts"

type Case<Tag> = readonly [
  does: Operation | null,
  Omit<Extract<StreamProtocol.Operation, { _tag: Tag }>, "_tag" | "id">
]

const lock = "jobs/a"
const inSession = { lock, owner: "", seq: 1 }

const operations: { readonly [Tag in StreamProtocol.Operation["_tag"]]: Case<Tag> } = {
  Ping: [null, {}],
  OpenSession: ["OpenSession", { ttlMs: 5_000, label: "" }],
  RenewSession: ["RenewSession", {}],
  EndSession: ["EndSession", {}],
  Acquire: ["Acquire", { ...inSession, waitMs: 0 }],
  Release: ["Release", { ...inSession, token: 1 }],
  Look: ["get", { lock }],
  Check: ["check", { lock, token: 1 }],
  Free: ["free", { lock, token: 999, withinMs: 0, label: "", scope: "lock" }]
}

export const overConversations = (node: SecuredNode["Service"]): Probes =>
  Object.fromEntries(
    Object.entries(operations).map(([tag, [does, fields]]) => {
      const operation = { _tag: tag, id: 1, ...fields } as StreamProtocol.Operation
      const asked = Effect.gen(function*() {
        const heard: Array<StreamProtocol.Outcome> = []
        const answered = yield* Deferred.make<StreamProtocol.Outcome>()
        const { ready, ended, send } = yield* open(node.rpc, (outcomes) => {
          heard.push(...outcomes)
          const answer = outcomes.find((outcome) => "id" in outcome)
          if (answer !== undefined) Deferred.doneUnsafe(answered, Effect.succeed(answer))
        })
        yield* ready
        yield* send([{ session: Redacted.make(node.session) as SessionId, operations: [operation] }])
        const answer = yield* Effect.raceFirst(Deferred.await(answered), ended)
        return toResult([answer._tag === "Failed" ? answer.problem._tag : answer._tag, JSON.stringify(heard)])
      })
      return [tag, { does, ask: (key) => Effect.orDie(Effect.scoped(proofsBy(node, key)(asked))) }]
    })
  )
