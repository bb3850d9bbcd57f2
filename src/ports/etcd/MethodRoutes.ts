/**
 * Maps gRPC method paths to handlers for etcd's KV, Watch, Lease, Lock and Election services.
 */
import { Effect, Stream } from "effect"
import { failWhenDenied } from "../../server/access/AuthorizationGuard.ts"
import type { Client } from "./Backend.ts"
import { healthKey, probeHealth } from "./ClusterCalls.ts"
import { fromProblem, unsupported } from "./Errors.ts"
import type { GrpcError } from "./grpc/GrpcError.ts"
import { bidirectional, type Methods, serverStreaming, unary } from "./grpc/Method.ts"
import { holdUntilFirst } from "./HeldPredecessorRead.ts"
import * as Kv from "./Kv.ts"
import { grantLease, leaseTimeToLive, renewLease, revokeLease } from "./LeaseCalls.ts"
import * as Recipes from "./LockAndElectionServices.ts"
import * as Messages from "./Messages.ts"
import { type Fork, WaiterPermissionMonitor } from "./WaiterPermissionMonitor.ts"
import { serveWatches, type WatchContext } from "./Watch.ts"

export const lockCalls = (context: WatchContext, fork: Fork): Methods<Client> => {
  const supervisor = new WaiterPermissionMonitor(context, fork)
  return { ...kvCalls(context, supervisor), ...leaseCalls(context, supervisor), ...recipeCalls(context) }
}

/** Ends a stream when its client's key is revoked or expires. */
const whileAuthenticated = <A, R>(
  { guard }: WatchContext,
  { caller }: Client,
  effect: Effect.Effect<A, GrpcError, R>
) =>
  guard === null || guard.isExempt(caller)
    ? effect
    : Effect.raceFirst(effect, Effect.mapError(failWhenDenied(guard, caller, "whoAmI"), fromProblem))

const kvCalls = (context: WatchContext, supervisor: WaiterPermissionMonitor): Methods<Client> => ({
  "/etcdserverpb.KV/Range": unary(
    Messages.RangeRequest,
    Messages.RangeResponse,
    (request, client) => {
      const read = Kv.range(context, client, request, holdUntilFirst(context, client))
      return request.key.equals(healthKey) ? probeHealth(context, read) : read
    }
  ),
  "/etcdserverpb.KV/Txn": unary(
    Messages.TxnRequest,
    Messages.TxnResponse,
    (request, client) => Kv.txn(context, client, request, (...waiter) => supervisor.supervise(client, ...waiter))
  ),
  "/etcdserverpb.KV/DeleteRange": unary(
    Messages.DeleteRangeRequest,
    Messages.DeleteRangeResponse,
    (request, client) => Kv.deleteRange(context, client, request)
  ),
  "/etcdserverpb.Watch/Watch": {
    ...bidirectional(
      Messages.WatchRequest,
      Messages.WatchResponse,
      (requests, send, client: Client) =>
        whileAuthenticated(context, client, serveWatches(context, client, requests, send))
    ),
    kind: "waiting"
  }
})

/** A client renews all its leases on one stream, and each renewal may wait 50 ms for its batch. */
const concurrentRenewalsMax = 1_024

const leaseCalls = (context: WatchContext, supervisor: WaiterPermissionMonitor): Methods<Client> => ({
  "/etcdserverpb.Lease/LeaseGrant": unary(
    Messages.LeaseGrantRequest,
    Messages.LeaseGrantResponse,
    ({ id, ttl }, client) =>
      id === 0n
        ? grantLease(context, client, ttl)
        : Effect.fail(unsupported("Holdfast chooses lease IDs: omit the ID."))
  ),
  "/etcdserverpb.Lease/LeaseRevoke": unary(
    Messages.LeaseRequest,
    Messages.HeaderResponse,
    ({ id }, client) => revokeLease(context, client, id)
  ),
  "/etcdserverpb.Lease/LeaseTimeToLive": unary(
    Messages.LeaseTimeToLiveRequest,
    Messages.LeaseTimeToLiveResponse,
    (request, client) => leaseTimeToLive(context, client, request)
  ),
  "/etcdserverpb.Lease/LeaseKeepAlive": bidirectional(
    Messages.LeaseRequest,
    Messages.LeaseKeepAliveResponse,
    (requests, send, client) =>
      requests.pipe(
        Stream.mapEffect(({ id }) => {
          supervisor.adopt(client, id)
          return renewLease(context, client, id)
        }, { concurrency: concurrentRenewalsMax }),
        Stream.runForEach(send)
      )
  )
})

const noBytes = Buffer.alloc(0)

const recipeCalls = (context: WatchContext): Methods<Client> => ({
  "/v3lockpb.Lock/Lock": {
    ...unary(
      Messages.LockRequest,
      Messages.LockResponse,
      (request, client: Client) =>
        Effect.map(
          Recipes.acquire(context, client, request),
          ({ key, token }) => ({ header: { revision: token }, key })
        )
    ),
    kind: "waiting"
  },
  "/v3lockpb.Lock/Unlock": unary(
    Messages.UnlockRequest,
    Messages.HeaderResponse,
    ({ key }, client) => Kv.deleteRange(context, client, { key, rangeEnd: noBytes, prevKv: false })
  ),
  "/v3electionpb.Election/Campaign": {
    ...unary(
      Messages.CampaignRequest,
      Messages.CampaignResponse,
      (request, client: Client) =>
        Effect.map(Recipes.acquire(context, client, request), ({ createRevision, key, lease, token }) => ({
          header: { revision: token },
          leader: { name: request.name, key, rev: createRevision, lease }
        }))
    ),
    kind: "waiting"
  },
  "/v3electionpb.Election/Proclaim": unary(
    Messages.ProclaimRequest,
    Messages.HeaderResponse,
    ({ leader, value }, client) => Recipes.proclaim(context, client, leader, value)
  ),
  "/v3electionpb.Election/Resign": unary(
    Messages.ResignRequest,
    Messages.HeaderResponse,
    ({ leader }, client) => Recipes.resign(context, client, leader)
  ),
  "/v3electionpb.Election/Leader": unary(
    Messages.LeaderRequest,
    Messages.LeaderResponse,
    ({ name }, client) => Recipes.leader(context, client, name)
  ),
  "/v3electionpb.Election/Observe": serverStreaming(
    Messages.LeaderRequest,
    Messages.LeaderResponse,
    ({ name }, send, client) => whileAuthenticated(context, client, Recipes.observe(context, client, name, send))
  )
})
