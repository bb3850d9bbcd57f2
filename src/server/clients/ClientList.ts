/**
 * Merges the connections of all nodes into clients, and serves filtered pages of them in the order of their labels.
 */
import { Effect, type Types } from "effect"
import {
  type Client,
  type ClientConnection,
  type ClientGroup,
  type ClientLoad,
  type ClientQuery,
  loadFields
} from "../../api/ClientEndpoints.ts"
import { OrderedIndex } from "../../data/OrderedIndex.ts"
import { searchable } from "../../data/SearchText.ts"
import { forEachInBatches } from "../../time/InBatches.ts"

interface Entry {
  readonly key: string
  /** The connection that was used last. */
  active: ClientConnection
  ageMs: number
  /** The totals of all connections. */
  load: ClientLoad
  readonly spareNodeIds: Array<string>
}

/** Clients choose their library and version, so the number of groups needs a limit. */
const groupsMax = 50
const clientsPerBatch = 1_000
const backlogClientsMax = 10

/** Adds up each count, and omits zeros. */
export const totalLoad = (...loads: ReadonlyArray<ClientLoad>): ClientLoad => {
  const total: Types.Mutable<ClientLoad> = {}
  for (const load of loads) {
    for (const field of loadFields) if (load[field]) total[field] = (total[field] ?? 0) + load[field]
  }
  return total
}

/** The client's current share of an overload. Rejections and failures are totals, which outlast the overload. */
const weightOf = ({ load: { heldBackAcquires = 0, queuedRequests = 0, requestsPerSecond = 0 } }: Entry): number =>
  queuedRequests + heldBackAcquires + requestsPerSecond

export class ClientList {
  readonly #entries = new Map<string, Entry>()
  readonly #order = new OrderedIndex<string, Entry>(({ key }) => key, (a, b) => a < b ? -1 : Number(a > b))

  get size(): number {
    return this.#entries.size
  }

  add(connection: ClientConnection): void {
    const { account = "", ageMs, clientId, label } = connection
    // With the account in the key, a client cannot hide another account's client. Clients without a label come last.
    const key = `${label || "\uffff"}\0${account}\0${clientId}`
    const known = this.#entries.get(key)
    if (known !== undefined) return merge(known, connection)
    const entry = { key, active: connection, ageMs, load: totalLoad(connection), spareNodeIds: [] }
    this.#entries.set(key, entry)
    this.#order.add(entry)
  }

  /** The total, the summary and the backlog cover all clients that match the filter. */
  readonly page = Effect.fnUntraced(function*(this: ClientList, query: ClientQuery) {
    const { cursor = "", limit } = query
    const matches = matcherFor(query)
    const groups = new Map<string, ClientGroup>()
    const found: Array<Entry> = []
    const loaded: Array<Entry> = []
    let total = 0
    yield* forEachInBatches(this.#order.from(""), { batchSize: clientsPerBatch }, (entry) => {
      if (!matches(entry.active)) return
      const { library, transport, version } = entry.active
      const group = `${library}\0${version}\0${transport}`
      groups.set(group, { library, version, transport, count: (groups.get(group)?.count ?? 0) + 1 })
      total += 1
      if (weightOf(entry) > 0) loaded.push(entry)
      if (found.length <= limit && entry.key > cursor) found.push(entry)
    })
    const backlog = loaded.toSorted((left, right) => weightOf(right) - weightOf(left)).slice(0, backlogClientsMax)
    return {
      total,
      summary: [...groups.values()].toSorted((left, right) => right.count - left.count).slice(0, groupsMax),
      clients: found.slice(0, limit).map(clientOf),
      cursor: found.length > limit ? found[limit - 1]!.key : null,
      ...backlog.length > 0 && { backlog: backlog.map(clientOf) }
    }
  })
}

const clientOf = ({ active, ageMs, load, spareNodeIds }: Entry): Client => ({ ...active, ageMs, spareNodeIds, ...load })

const merge = (entry: Entry, connection: ClientConnection): void => {
  const { active, spareNodeIds } = entry
  const isActive = connection.idleMs === active.idleMs
    ? connection.ageMs > active.ageMs
    : (connection.idleMs ?? Infinity) < (active.idleMs ?? Infinity)
  const other = isActive ? active : connection
  if (isActive) entry.active = connection
  entry.ageMs = Math.max(entry.ageMs, connection.ageMs)
  entry.load = totalLoad(entry.load, connection)
  if (other.transport !== "http" && !spareNodeIds.includes(other.nodeId)) spareNodeIds.push(other.nodeId)
}

const matcherFor = ({ nodeId, search = "", transport }: ClientQuery) => {
  const text = searchable(search)
  return (client: ClientConnection): boolean => {
    if ((nodeId && client.nodeId !== nodeId) || (transport && client.transport !== transport)) return false
    const { account = "", address, label, library, version } = client
    return text === "" || searchable(`${label}\n${account}\n${library} ${version}\n${address}`).includes(text)
  }
}
