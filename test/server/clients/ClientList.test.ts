/** Merging, filtering and paging the connections of all nodes. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import type { ClientConnection, ClientQuery } from "../../../src/api/ClientEndpoints.ts"
import { ClientList } from "../../../src/server/clients/ClientList.ts"

const kind = { library: "go", version: "1", transport: "stream" } as const
const usual = { ...kind, clientId: "1", label: "a", address: "10.0.0.1", nodeId: "n1", ageMs: 5, idleMs: null }

const pageOf = (connections: ReadonlyArray<Partial<ClientConnection>>, query: Partial<ClientQuery> = {}) => {
  const list = new ClientList()
  for (const connection of connections) list.add({ ...usual, ...connection })
  return Effect.runSync(list.page({ limit: 10, ...query }))
}

it("the connections of one client merge in any order, and the one that was used last is active", () => {
  const connections = [
    {},
    { nodeId: "n2", idleMs: 1 },
    { transport: "http", nodeId: "n3", idleMs: 8, ageMs: 9 }
  ] as const
  for (const order of [connections, connections.toReversed()]) {
    expect(pageOf(order).clients).toEqual([{ ...usual, nodeId: "n2", idleMs: 1, ageMs: 9, spareNodeIds: ["n1"] }])
  }
})

it("clients of different accounts do not merge, even with the same ID", () => {
  expect(pageOf([{ account: "x" }, { account: "y" }]).total).toBe(2)
})

it("the backlog has the ten matching clients with the most queued requests on all their connections", () => {
  const queueing = Array.from({ length: 12 }, (_, at) => ({ label: `q${at}`, queuedRequests: 1 + at }))
  const spread = ["n1", "n2"].map((nodeId) => ({ label: "z", nodeId, queuedRequests: 7, rejectedRequests: 2 }))
  const connections = [{ label: "idle", rejectedRequests: 99 }, ...queueing, ...spread]
  const { backlog = [] } = pageOf(connections, { limit: 1 })
  expect(backlog.map(({ queuedRequests }) => queuedRequests)).toEqual([14, 12, 11, 10, 9, 8, 7, 6, 5, 4])
  expect(backlog[0]).toMatchObject({ label: "z", rejectedRequests: 4 })
  expect(pageOf(connections, { search: "idle" })).not.toHaveProperty("backlog")
})

it("the backlog also ranks held-back acquires and the rate of plain HTTP requests", () => {
  const { backlog = [] } = pageOf([
    { label: "queued", queuedRequests: 16 },
    { label: "held back", heldBackAcquires: 900 },
    ...["n1", "n2"].map((nodeId) => ({ label: "http", nodeId, requestsPerSecond: 500 })),
    { label: "recovered", failedAcquires: 5_000 }
  ])
  expect(backlog.map(({ label }) => label)).toEqual(["http", "held back", "queued"])
})

const clients = [
  { label: "" },
  { label: "c", nodeId: "n2" },
  { label: "b", transport: "rpc" },
  { version: "2" }
] as const

it("a cursor continues in a newer list, and the summary covers all pages", () => {
  const first = pageOf(clients, { limit: 2 })
  expect(first).toMatchObject({ total: 4, clients: [{ label: "a" }, { label: "b" }] })
  expect(first.summary[0]).toEqual({ ...kind, count: 2 })
  const second = pageOf(clients.slice(0, 3), { limit: 2, cursor: first.cursor! })
  expect(second).toMatchObject({ clients: [{ label: "c" }, { label: "" }], cursor: null })
})

it.each(
  [[{ search: "GO 2" }, "a"], [{ search: "gö 2" }, "a"], [{ transport: "rpc" }, "b"], [{ nodeId: "n2" }, "c"]] as const
)(
  "the filter %j selects only %s",
  (filter, label) => expect(pageOf(clients, filter)).toMatchObject({ total: 1, clients: [{ label }] })
)
