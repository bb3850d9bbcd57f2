/** The limits and permission checks of a node's record of clients and losses. */
import { expect, it } from "@effect/vitest"
import { Permissions } from "../../../src/access/Permissions.ts"
import { diagnosis } from "../../../src/node/health/Diagnosis.ts"
import type { NodeStatus } from "../../../src/node/NodeStatus.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { ClientRegistry, httpClientsMax, httpIdleMillisMax } from "../../../src/server/clients/ClientRegistry.ts"
import { lossesKeptMax } from "../../../src/server/clients/LossLog.ts"
import { denial } from "../access/ScriptedGuard.ts"

type Status = Pick<NodeStatus, "nodeId" | "leaderId" | "diagnoses">
const healthy: Status = { nodeId: NodeId.make("n1"), leaderId: NodeId.make("n2"), diagnoses: [] }
const overloaded: Status = { ...healthy, diagnoses: [diagnosis(healthy.nodeId, "overload", "overloaded")] }

/** A caller's key is its account's name. Every account may acquire `jobs/*`. */
const setUp = () => {
  const clock = { now: 0 }
  const registry = new ClientRegistry({
    now: () => clock.now,
    accountOf: ({ key }) => key,
    guard: {
      authorize: ({ key }) => key === null ? denial : null,
      permissionsOf: ({ key }) => new Permissions(key === null ? [] : ["acquire:jobs/*"])
    }
  })
  const idsAfter = (after: number): Array<string> => {
    const { connections, cursor } = registry.page(healthy, after)
    return [...connections.map(({ clientId }) => clientId), ...cursor === null ? [] : idsAfter(cursor)]
  }
  const diagnoses = (status = healthy) => registry.withReportedOverload(status).diagnoses.map(({ message }) => message)
  return { clock, registry, diagnoses, ids: () => idsAfter(0) }
}

const callerWith = (agent?: string, key: string | null = "app"): Caller => ({ ...noCredentials, key, agent })
const loss = { name: "jobs/a", token: 1, cause: "paused", detail: "", agoMs: 5 }

it.each([
  ["id=7&library=go&version=1&label=a+b%26%C3%A4&later=x", { clientId: "7", label: "a b&ä", library: "go" }],
  [`id=7&library=${"x".repeat(63)}%F0%9F%94%92`, { library: `${"x".repeat(63)}\ufffd`, label: "" }],
  ["curl/8.5.0 (linux)", { clientId: "n1/1", label: "session", library: "curl", version: "8.5.0" }],
  [`id=${"7".repeat(2_000)}`, { clientId: "n1/1", label: "session", library: "" }]
])("a connection is listed with its description, or with its session's label (%#)", (agent, expected) => {
  const { registry } = setUp()
  const registration = registry.add("rpc", { caller: callerWith() })
  registration.identify(agent)
  registration.touch("session")
  expect(registry.page(healthy).connections).toMatchObject([{ ...expected, account: "app" }])
})

it("a client is listed with the queued and rejected requests of its flow", () => {
  const { registry } = setUp()
  Object.assign(registry.recordHttpRequest(callerWith("id=a"))!, { queued: 3, rejected: 2 })
  expect(registry.page(healthy).connections).toMatchObject([{ queuedRequests: 3, rejectedRequests: 2 }])
})

it("a plain HTTP client's request rate is listed only while it is current and the node is overloaded", () => {
  const { clock, registry } = setUp()
  for (; clock.now <= 2_000; clock.now += 2) registry.recordHttpRequest(callerWith("id=a"))
  const rate = (status = overloaded) => registry.page(status).connections[0]!.requestsPerSecond
  expect([rate(), rate(healthy)]).toEqual([500, undefined])
  clock.now = 7_000
  expect(rate()).toBeUndefined()
})

it("held-back acquires are listed at once, are an overload after three seconds, and expire without a report", () => {
  const { clock, diagnoses, registry } = setUp()
  const client = registry.add("stream", { caller: callerWith() })
  const heldBack = () => registry.page(healthy).connections[0]!.heldBackAcquires
  for (clock.now of [0, 2_999]) client.reportBacklog({ heldBack: 900 })
  expect([heldBack(), diagnoses()]).toEqual([900, []])
  clock.now = 3_000
  client.reportBacklog({ heldBack: 800 })
  clock.now = 7_999
  expect(diagnoses()).toEqual(["n1: overloaded, 1 client reports 800 held-back acquires"])
  clock.now = 8_000
  expect([heldBack(), diagnoses()]).toEqual([undefined, []])
  client.reportBacklog({ heldBack: 700 })
  expect(diagnoses()).toEqual([])
})

it("failed acquires are added up, and are an overload for five seconds, even after the client has exited", () => {
  const { clock, diagnoses, registry } = setUp()
  const client = registry.add("rpc", { caller: callerWith() })
  for (const failed of [3, 4]) client.reportBacklog({ failed })
  expect(registry.page(healthy).connections).toMatchObject([{ failedAcquires: 7 }])
  client.close()
  clock.now = 4_999
  expect(diagnoses()).toEqual(["n1: overloaded, 1 client reports acquires that failed as overloaded"])
  clock.now = 5_000
  expect(diagnoses()).toEqual([])
})

it("a backlog report is no diagnosis without permission, without a leader, or on an overloaded node", () => {
  const { diagnoses, registry } = setUp()
  registry.add("rpc", { caller: callerWith("", null) }).reportBacklog({ failed: 1 })
  expect(diagnoses()).toEqual([])
  registry.add("rpc", { caller: callerWith() }).reportBacklog({ failed: 1 })
  expect(diagnoses()).toHaveLength(1)
  expect([diagnoses({ ...healthy, leaderId: null }), diagnoses(overloaded)]).toEqual([[], ["n1: overloaded"]])
})

it("a plain HTTP client is listed until five minutes after its last request, unless it has no permissions", () => {
  const { clock, ids, registry } = setUp()
  for (clock.now of [0, 2_000]) registry.recordHttpRequest(callerWith("id=a"))
  registry.recordHttpRequest(callerWith("id=b", null))
  clock.now += httpIdleMillisMax - 1
  expect(ids()).toEqual(["a"])
  clock.now += 1
  expect(ids()).toEqual([])
})

it("at the limit, a new plain HTTP client displaces the least recently used one", () => {
  const { clock, ids, registry } = setUp()
  for (let id = 0; id < httpClientsMax; id++) registry.recordHttpRequest(callerWith(`id=${id}`))
  clock.now = 1_000
  for (const id of ["0", "new"]) registry.recordHttpRequest(callerWith(`id=${id}`))
  const listed = ids()
  expect([listed.length, listed[0], listed[1], listed.at(-1)]).toEqual([httpClientsMax, "0", "2", "new"])
})

it("a loss counts once per account, and only if the caller may acquire the lock", () => {
  const { clock, registry } = setUp()
  expect(registry.report(callerWith("", null), "", [loss])).toBe(denial)
  registry.report(callerWith(), "first", [loss, loss, { ...loss, name: "other" }])
  clock.now = 10
  registry.report(callerWith("", "ops"), "second", [{ ...loss, cause: "any text" }])
  expect([...registry.losses.counts].filter(([, count]) => count > 0)).toEqual([["paused", 1], ["unknown", 1]])
  expect(registry.losses.list(20)).toEqual([
    { ...loss, label: "first", account: "app", agoMs: 25 },
    { ...loss, cause: "unknown", label: "second", account: "ops", agoMs: 15 }
  ])
})

it("at the limit, a new loss displaces the oldest one", () => {
  const { registry } = setUp()
  const losses = Array.from({ length: lossesKeptMax + 1 }, (_, at) => ({ ...loss, name: `jobs/${at}` }))
  registry.report(callerWith(), "", losses)
  expect(registry.losses.list(0).map(({ name }) => name)).toEqual(losses.slice(1).map(({ name }) => name))
})
