/** The limits and permission checks of a node's record of clients and losses. */
import { expect, it } from "@effect/vitest"
import { Permissions } from "../../../src/access/Permissions.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { ClientRegistry, httpClientsMax, httpIdleMillisMax } from "../../../src/server/clients/ClientRegistry.ts"
import { lossesKeptMax } from "../../../src/server/clients/LossLog.ts"
import { denial } from "../access/ScriptedGuard.ts"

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
    const { connections, cursor } = registry.page("n1", after)
    return [...connections.map(({ clientId }) => clientId), ...cursor === null ? [] : idsAfter(cursor)]
  }
  return { clock, registry, ids: () => idsAfter(0) }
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
  expect(registry.page("n1").connections).toMatchObject([{ ...expected, account: "app" }])
})

it("a client is listed with the queued and rejected requests of its flow", () => {
  const { registry } = setUp()
  Object.assign(registry.recordHttpRequest(callerWith("id=a"))!, { queued: 3, rejected: 2 })
  expect(registry.page("n1").connections).toMatchObject([{ queuedRequests: 3, rejectedRequests: 2 }])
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
