/**
 * This node's client connections, its recent plain HTTP clients, and the losses and backlogs that they have reported.
 *
 * A connection costs one small record, whose text is parsed only when it is listed. The ports limit the number of
 * connections, and this registry limits the number of plain HTTP clients.
 */
import { Clock, Context, Effect, Layer } from "effect"
import type { ClientConnection, ConnectionPage, Transport } from "../../api/ClientEndpoints.ts"
import type { LossReport } from "../../api/LossReport.ts"
import type { NotAllowed } from "../../api/Problems.ts"
import type { BacklogReport } from "../../api/rpc/StreamProtocol.ts"
import { Flow } from "../../node/admission/Flow.ts"
import { diagnosis } from "../../node/health/Diagnosis.ts"
import type { NodeStatus } from "../../node/NodeStatus.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { Guard } from "../access/AuthorizationGuard.ts"
import { accountOf, type Caller, noCredentials } from "../access/Caller.ts"
import { boundedAgent, type ClientSource, parseIdentity } from "./ClientIdentity.ts"
import { totalLoad } from "./ClientList.ts"
import { describeOverload, ReportedBacklog, RequestRate } from "./ClientLoad.ts"
import { LossLog } from "./LossLog.ts"

export const httpClientsMax = 10_000
export const httpIdleMillisMax = 300_000

/** Building a page blocks the node for a few milliseconds. */
const pageLength = 250

interface Dependencies {
  /** The monotonic time in whole milliseconds. */
  readonly now: () => number
  readonly guard: Pick<Guard["Service"], "authorize" | "permissionsOf">
  readonly accountOf: (caller: Caller) => string | null
}

type Source = ClientSource & { readonly account?: string | null }

type OwnStatus = Pick<NodeStatus, "nodeId" | "leaderId" | "diagnoses">

const isOverloaded = ({ diagnoses, nodeId }: OwnStatus): boolean =>
  diagnoses.some((found) => found.nodeId === nodeId && found.cause === "overload")

/** The record of one connection, or of one plain HTTP client. */
export class Registration {
  readonly #registry: ClientRegistry
  readonly serial: number
  readonly transport: Transport
  readonly source: Source
  readonly connectedAt: number
  /** Only for a plain HTTP client. */
  readonly rate: RequestRate | null
  usedAt: number | null = null
  backlog: ReportedBacklog | null = null
  #agent: string | undefined = undefined
  #sessionLabel = ""

  constructor(registry: ClientRegistry, serial: number, transport: Transport, source: Source) {
    this.#registry = registry
    this.serial = serial
    this.transport = transport
    this.source = source
    this.connectedAt = registry.now()
    this.rate = transport === "http" ? new RequestRate(this.connectedAt) : null
  }

  get agent(): string | undefined {
    return this.#agent ?? this.source.caller.agent
  }

  /** A client without an ID is shown with the label of its latest session. */
  get identity() {
    const identity = parseIdentity(this.agent, this.source)
    return identity.id === "" && identity.label === "" ? { ...identity, label: this.#sessionLabel } : identity
  }

  identify(agent: string): void {
    this.#agent = boundedAgent(agent)
  }

  /** Records activity, which distinguishes a client's active connection from its spare. */
  touch(sessionLabel = this.#sessionLabel): void {
    this.usedAt = this.#registry.now()
    this.#sessionLabel = sessionLabel
  }

  report(losses: ReadonlyArray<LossReport>): NotAllowed | null {
    return this.#registry.report(this.source.caller, this.identity.label, losses)
  }

  reportBacklog(report: BacklogReport): void {
    this.#registry.reportBacklog(this, report)
  }

  close(): void {
    this.#registry.remove(this)
  }
}

export class ClientRegistry {
  readonly losses = new LossLog()
  readonly now: () => number
  readonly #dependencies: Dependencies
  /** In the order of their serial numbers. */
  readonly #registrations = new Set<Registration>()
  /** The least recently used client is first. */
  readonly #httpClients = new Map<string, Registration>()
  /** The current reports, oldest first. They outlive the connection of a program that exits after its failures. */
  readonly #backlogs = new Set<ReportedBacklog>()
  #lastSerial = 0

  constructor(dependencies: Dependencies) {
    this.now = dependencies.now
    this.#dependencies = dependencies
  }

  add(transport: Transport, source: Source): Registration {
    const registration = new Registration(this, ++this.#lastSerial, transport, source)
    this.#registrations.add(registration)
    return registration
  }

  remove(registration: Registration): void {
    this.#registrations.delete(registration)
  }

  /** Returns the client's flow. Ignores a caller without lock permissions, which could displace the real clients. */
  recordHttpRequest(caller: Caller): Flow | undefined {
    const { accountOf, guard } = this.#dependencies
    const { agent, from } = caller
    const account = accountOf(caller)
    const key = `${from} ${account} ${agent}`
    const known = this.#httpClients.get(key)
    const now = this.now()
    known?.rate?.record(now)
    // This runs for every request, so a known client is moved only once per second.
    if (known !== undefined && now - known.usedAt! < 1_000) return known.source.caller.flow
    if (guard.permissionsOf(caller)?.allowsSome("look") === false) return undefined
    // The record outlives the request, so it must not retain the credentials.
    const client = known ?? this.add("http", { caller: { ...noCredentials, agent, from, flow: new Flow() }, account })
    client.touch()
    this.#httpClients.delete(key)
    this.#httpClients.set(key, client)
    if (known === undefined) this.#evictHttpClients()
    return client.source.caller.flow
  }

  /** Records the losses of those locks that the caller may acquire. Returns the denial, if any. */
  report(caller: Caller, label: string, losses: ReadonlyArray<LossReport>): NotAllowed | null {
    const { accountOf, guard } = this.#dependencies
    const denial = guard.authorize(caller, "reportLosses")
    if (denial !== null) return denial
    const [account, permissions] = [accountOf(caller), guard.permissionsOf(caller)]
    for (const loss of losses) {
      if (permissions?.allows("acquire", loss.name) === false) continue
      this.losses.add({ ...loss, label, ...account && { account } }, this.now())
    }
    return null
  }

  /** Ignores the report of a caller that may not acquire any lock. */
  reportBacklog(client: Registration, report: BacklogReport): void {
    if (this.#dependencies.guard.permissionsOf(client.source.caller)?.allowsSome("acquire") === false) return
    client.backlog ??= new ReportedBacklog()
    client.backlog.record(report, this.now())
    this.#backlogs.delete(client.backlog)
    this.#backlogs.add(client.backlog)
    this.#evictBacklogs()
  }

  /** Adds the overload that clients report to the diagnoses, unless the node has diagnosed an overload itself. */
  withReportedOverload<Status extends OwnStatus>(status: Status): Status {
    const { diagnoses, leaderId, nodeId } = status
    this.#evictBacklogs()
    // Without a leader, acquires are held back under any load.
    if (leaderId === null || isOverloaded(status)) return status
    const text = describeOverload([...this.#backlogs], this.now())
    if (text === null) return status
    return { ...status, diagnoses: [...diagnoses, diagnosis(nodeId, "overload", `overloaded, ${text}`)] }
  }

  /** Returns the connections that follow a serial number. */
  page(status: OwnStatus, after = 0): ConnectionPage {
    this.#evictHttpClients()
    const connections: Array<ClientConnection> = []
    for (const registration of this.#registrations) {
      if (registration.serial <= after) continue
      connections.push(this.#describe(registration, status))
      if (connections.length === pageLength) return { connections, cursor: registration.serial }
    }
    return { connections, cursor: null }
  }

  #describe(registration: Registration, status: OwnStatus): ClientConnection {
    const { nodeId } = status
    const { connectedAt, identity: { id, label, library, version }, serial, source, transport, usedAt } = registration
    const account = source.account ?? this.#dependencies.accountOf(source.caller)
    const { flow, from: address } = source.caller
    const now = this.now()
    return {
      // The requests of a plain HTTP client may reach several nodes.
      clientId: id || (transport === "http" ? `${address}/${library}/${version}` : `${nodeId}/${serial}`),
      label,
      library,
      version,
      transport,
      address,
      nodeId,
      ageMs: now - connectedAt,
      idleMs: usedAt === null ? null : now - usedAt,
      ...totalLoad({
        queuedRequests: flow?.queued ?? 0,
        rejectedRequests: flow?.rejected ?? 0,
        heldBackAcquires: registration.backlog?.heldBack(now) ?? 0,
        failedAcquires: registration.backlog?.failed ?? 0,
        // On a node with spare capacity, a high rate is no backlog.
        requestsPerSecond: isOverloaded(status) ? registration.rate?.perSecond(now) ?? 0 : 0
      }),
      ...account && { account }
    }
  }

  #evictBacklogs(): void {
    const now = this.now()
    for (const backlog of this.#backlogs) {
      if (backlog.isCurrent(now)) return
      this.#backlogs.delete(backlog)
    }
  }

  #evictHttpClients(): void {
    const idleSince = this.now() - httpIdleMillisMax
    for (const [key, client] of this.#httpClients) {
      if (this.#httpClients.size <= httpClientsMax && client.usedAt! > idleSince) return
      this.#httpClients.delete(key)
      this.remove(client)
    }
  }
}

/** Null in an in-memory cluster, which lists no clients. */
export class CurrentClientRegistry
  extends Context.Service<CurrentClientRegistry, ClientRegistry | null>()("server/ClientRegistry")
{}

export const layerClientRegistry = Layer.effect(
  CurrentClientRegistry,
  Effect.gen(function*() {
    const [clock, guard, { access }] = [yield* Clock.Clock, yield* Guard, yield* RaftNode]
    return new ClientRegistry({
      now: () => Math.floor(Number(clock.monotonicTimeNanosUnsafe()) / 1e6),
      guard,
      accountOf: (caller) => accountOf(access(), caller)
    })
  })
)
