/**
 * The members of a Holdfast or etcd cluster behind one interface, so that both are measured in the same way.
 */
import { Effect, type Scope } from "effect"
import { randomUUID } from "node:crypto"
import * as Cluster from "../../test/support/Cluster.ts"
import { request } from "../../test/support/Http.ts"
import { startEtcdCluster } from "../../test/support/servers/EtcdServer.ts"
import { until } from "../../test/support/Until.ts"
import type { SystemKey } from "../gray/Systems.ts"

export interface Member {
  readonly pid: () => number
  /** Starts the member again after it was killed. */
  readonly restart: Effect.Effect<unknown, never, Scope.Scope>
  /** The member's term if it is leader; otherwise null. */
  readonly ledTerm: Effect.Effect<number | null>
  /** Returns whether the write was committed. */
  readonly write: Effect.Effect<boolean>
}

const post = (url: string, body: object) =>
  Effect.match(request("POST", url, body), { onFailure: () => false, onSuccess: ({ status }) => status === 200 })

type Start = (sites: ReadonlyArray<Cluster.Site>) => Effect.Effect<ReadonlyArray<Member>, never, Scope.Scope>

export const start: Readonly<Record<SystemKey, Start>> = {
  holdfast: (sites) =>
    Effect.map(Cluster.make(sites), (nodes) =>
      nodes.map((node) => ({
        pid: () => node.process().pid,
        restart: Effect.suspend(() => Effect.all([node.process().ended, node.start, node.ready])),
        ledTerm: Effect.map(Effect.orDie(node.status), ({ state, term }) => state === "LEADER" ? term : null),
        write: Effect.suspend(() =>
          post(`http://${node.host}:${node.httpPort}/v1/locks/${randomUUID()}/acquire`, { ttlMs: 2_000 })
        )
      }))),
  etcd: (sites) =>
    Effect.map(startEtcdCluster(sites), ({ members }) =>
      members.map(({ pid, restart, url }) => ({
        pid,
        restart,
        ledTerm: Effect.match(request("POST", `${url}/v3/maintenance/status`, {}), {
          onFailure: () => null,
          onSuccess: ({ body: { header, leader, raftTerm } }) =>
            header && leader === (header as { member_id: string }).member_id ? Number(raftTerm) : null
        }),
        write: post(`${url}/v3/kv/put`, { key: btoa("key") })
      })))
}

/** Waits until one of the members is leader. */
export const leaderOf = (members: ReadonlyArray<Member>) => {
  const poll = Effect.map(Effect.forEach(members, ({ ledTerm }) => ledTerm, { concurrency: "unbounded" }), (terms) => {
    const term = Math.max(...terms.map((led) => led ?? 0))
    return term === 0 ? null : { leader: members[terms.indexOf(term)]!, term }
  })
  return Effect.orDie(until("a member is leader", poll, 30_000))
}

/** Sends each member five writes per second until the scope closes, without waiting for the responses. */
export const load = (members: ReadonlyArray<Member>) => {
  const round = Effect.forEach(members, ({ write }) => Effect.delay(Effect.forkScoped(write), 200 / members.length))
  return Effect.forkScoped(Effect.forever(round))
}
