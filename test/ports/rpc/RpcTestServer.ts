/**
 * A real RPC server on a free port, backed by fake services and a constant node status. It stops with its scope.
 */
import { Effect, Layer } from "effect"
import type { Status } from "../../../src/api/ClusterEndpoints.ts"
import type { NotAllowed } from "../../../src/api/Problems.ts"
import { EventLog } from "../../../src/node/EventLog.ts"
import { type Options as TcpOptions, RpcPort } from "../../../src/ports/rpc/RpcListener.ts"
import * as RpcServerLayer from "../../../src/ports/rpc/RpcServerLayer.ts"
import { ClusterAdmin } from "../../../src/server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { Events, makeEvents } from "../../../src/server/events/Events.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { type AdminRecorder, makeAdmin, makeAdminRecorder } from "../../server/FakeAdmin.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { makeLocks, makeRecorder, type Recorder } from "../http/FakeLocks.ts"
import { status } from "../http/HttpTestServer.ts"

export interface Options extends Partial<TcpOptions> {
  readonly recorder?: AdminRecorder
  readonly eventLog?: EventLog
  readonly locks?: Recorder
  readonly admin?: Partial<ClusterAdmin["Service"]>
  readonly says?: Partial<Status>
  readonly downgradeTarget?: string
  /** If set, every caller is rejected with this error. */
  readonly refuses?: NotAllowed
}

export const layer = (
  {
    admin = {},
    eventLog = new EventLog(100, 0),
    downgradeTarget,
    locks = makeRecorder(),
    recorder = makeAdminRecorder(),
    refuses,
    says = {},
    ...options
  }: Options = {}
) =>
  RpcServerLayer.layer({ host: "127.0.0.1", port: 0, ...options }).pipe(
    Layer.provide(Layer.sync(ClusterAdmin, () => ({ ...makeAdmin(recorder), ...admin }))),
    Layer.provide(Layer.effect(Events, makeEvents(eventLog))),
    Layer.provide(Layer.effect(Locks, makeLocks(locks, false))),
    Layer.provide([FakeGuard.layer(refuses), serverDefaults]),
    Layer.provide(
      Layer.succeed(ClusterStatus, {
        status: Effect.succeed({ ...status, ...says }),
        unready: Effect.succeed(null),
        age: Effect.succeed(0),
        downgradeTarget: Effect.succeed(downgradeTarget ?? null)
      })
    )
  )

export const port = Effect.map(RpcPort, ({ port }) => port)
