/**
 * The proxy between the client of a random run and the nodes. Each node has a gateway, which applies faults to
 * requests, behind a relay, which applies faults to connections. Even without a fault, the proxy reorders and splits
 * responses by delaying some of them briefly.
 */
import { Effect } from "effect"
import { createServer } from "node:http"
import type { Rng } from "../../../../src/sim/Rng.ts"
import { nowMillis } from "../../../support/Now.ts"
import { relayTo } from "../../../support/Relay.ts"
import * as Gateway from "../Gateway.ts"
import { type Fields, fieldsOf, type Request, type Response } from "../GatewayRule.ts"
import type { History } from "./History.ts"
import type { Testbed } from "./Testbed.ts"

/** A fault applies to the requests and responses that reach the proxy while the fault is active. */
export interface RequestFault {
  readonly request?: (
    request: Request,
    forward: Effect.Effect<Response>,
    via: Gateway.Gateway
  ) => Effect.Effect<Response>
  readonly response?: (request: Request, response: Response) => Effect.Effect<Response>
}

export type FaultProxy = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function*({ nodes }: Testbed, history: History, rng: Rng) {
  const active = new Set<RequestFault>()
  const aborts = rng.chance(0.7)
  const nodeEvents = new Map<number, Fields>()
  let isLeaderHidden = true
  const gateways = yield* Effect.forEach([0, 1, 2], (index) => {
    const mapEvent = (event: Fields) => {
      if (event["event"] !== "node") return event
      // A single node appears as three, so that the client hedges and fails over.
      const mapped = nodes.length === 1 ? { ...event, nodeId: `node${index + 1}` } : event
      nodeEvents.set(index, mapped)
      return isLeaderHidden ? { ...mapped, leaderId: null } : mapped
    }
    return Gateway.serve(createServer(), nodes[index % nodes.length]!, { aborts, mapEvent })
  })
  let lastId = 0
  for (const [node, gateway] of gateways.entries()) {
    yield* gateway.use(Effect.fnUntraced(function*(request, forward) {
      const recordResponse = record(history, request, `#${++lastId} at node ${node + 1}`)
      let response = yield* [...active].reduce(
        (next, fault) => fault.request?.(request, next, gateway) ?? next,
        forward
      )
      for (const fault of Array.from(active)) if (fault.response) response = yield* fault.response(request, response)
      const { cancellation } = history.jobs.get(String(request.fields["value"])) ?? {}
      if (response.status === 200 && cancellation?.openUnsafe()) yield* Effect.sleep(150)
      if (rng.chance(0.3)) yield* Effect.sleep(rng.between(1, 30))
      recordResponse(response)
      return response
    }))
  }

  const isBalanced = rng.chance(0.3)
  const relays = yield* Effect.forEach(isBalanced ? gateways.slice(0, 1) : gateways, ({ port }) => relayTo(port))
  // The next connection to a load balancer can reach any node.
  if (isBalanced) relays[0]!.observe = () => (relays[0]!.target = rng.pick(gateways).port)
  /** Until this has run, the nodes name no leader, so that a client has no reason to move. */
  const revealLeader = Effect.suspend(() => {
    isLeaderHidden = false
    return Effect.forEach(nodeEvents, ([index, event]) => gateways[index]!.push(event))
  })
  return { active, relays, revealLeader, urls: relays.map(({ port }) => `http://127.0.0.1:${port}`) }
})

/** Returns the renewals of a batch, or else the request itself. */
export const itemsOf = (fields: Fields) => fields["sessions"] as ReadonlyArray<Fields> | undefined ?? [fields]

const loggedFields = ["session", "name", "seq", "seqDone", "token", "ttlMs", "waitMs", "leaves", "type"]
  .concat("expiresInMs", "holdEndsInMs", "notices", "endsInMs")

/** Records a request, and returns a function that records the response that the client is sent. */
const record = (history: History, { fields, op, transport }: Request, label: string) => {
  const items = itemsOf(fields)
  const job = history.jobs.get(String(fields["value"]))
  const subjectOf = ({ session }: Fields) => job?.options.value ?? String(session)
  if (transport === "http") history.httpAt = nowMillis()
  job?.sessions.add(String(fields["session"]))
  for (const item of items) {
    history.log(subjectOf(item), `> ${label}: ${transport} ${op} ${JSON.stringify(item, loggedFields)}`)
  }
  return ({ body, status }: Response): void => {
    const response = fieldsOf(body)
    if (op === "acquire" && status === 200) {
      history.sessionByToken.set(Number(response["token"]), String(fields["session"]))
    }
    for (const [index, item] of items.entries()) {
      if (status === 403 || (status === 404 && !response["type"])) {
        history.forbiddenAt.set(String(item["session"]), nowMillis())
      }
      const result = (response["results"] as ReadonlyArray<Fields> | undefined)?.[index] ?? response
      for (const { token } of Array.isArray(result["notices"]) ? result["notices"] as ReadonlyArray<Fields> : []) {
        history.sessionByNotice.set(Number(token), String(item["session"]))
      }
      history.log(subjectOf({ ...result, ...item }), `< ${label}: ${status} ${JSON.stringify(result, loggedFields)}`)
    }
  }
}
