/**
 * Fleets of thousands of clients on nodes that are short of CPU time. `fleets.txt` records the results, and
 * `npx vitest run test/client/manager --update` rewrites it. Each control removes one rule from a copy of the manager.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expect, it, onTestFinished } from "vitest"
import { ConnectionManager } from "../../../src/client/manager/ConnectionManager.ts"
import { type Arrival, Fleet } from "./Fleet.ts"
import { frozen } from "./World.ts"

type Manager = typeof ConnectionManager

const count = 2_000

/** Clients arrive at twice the rate at which the nodes complete handshakes. */
const overload = (nodes: number, arrival: Partial<Arrival> = {}) => (Manager: Manager) => {
  const fleet = new Fleet(nodes, Manager)
  fleet.arrive({ count, millis: 3_000, ...arrival })
  fleet.run(60_000, () => fleet.served === count)
  return fleet
}

const scenarios = {
  "overload, three addresses": overload(3),
  "overload, five addresses": overload(5),
  "overload, one balancer": overload(3, { isBalanced: true }),
  "overload, three addresses, deadline of 3 s": overload(3, { deadlineMillis: 3_000 }),
  "overload, one balancer, deadline of 3 s": overload(3, { isBalanced: true, deadlineMillis: 3_000 }),
  "a balancer restarts": (Manager: Manager) => {
    const fleet = new Fleet(3, Manager)
    fleet.arrive({ count, millis: 5_000, isBalanced: true })
    fleet.run(20_000)
    fleet.disconnect(3_000)
    fleet.run(18_000, () => fleet.hasCollapsed)
    return fleet
  },
  // This speed corresponds to 3,600 clients on a whole core.
  "the nodes stall for 2 s": (Manager: Manager) => {
    const fleet = new Fleet(3, Manager)
    fleet.arrive({ count: 0.33 * count, millis: 5_000 })
    fleet.arrive({ count: 0.67 * count, millis: 5_000, areWaiters: true })
    fleet.run(25_000)
    fleet.core.speed = 0
    fleet.run(2_000)
    fleet.core.speed = count / 3_600
    fleet.run(15_000, () => fleet.hasCollapsed)
    return fleet
  }
}

const managerWith = async (replacements: Readonly<Record<string, string>>): Promise<Manager> => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-manager-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync(new URL("../../../src/client/manager", import.meta.url), folder, { recursive: true })
  const file = join(folder, "ConnectionManager.ts")
  for (const [original, replacement] of Object.entries(replacements)) {
    const source = readFileSync(file, "utf8")
    expect(source).toContain(original)
    writeFileSync(file, source.replace(original, replacement))
  }
  return (await import(file) as { readonly ConnectionManager: Manager }).ConnectionManager
}

it("under load, every client is served and keeps its lock, at the recorded cost", async () => {
  const lines = Object.entries(scenarios).map(([name, run]) => {
    const { dialsPerClient, lost, served, servedAt } = run(ConnectionManager)
    expect({ name, served, lost }).toEqual({ name, served: count, lost: 0 })
    return `${name}: all served after ${(servedAt / 1_000).toFixed(1)} s, ${dialsPerClient.toFixed(1)} dials each\n`
  })
  await expect(lines.join("")).toMatchFileSnapshot("fleets.txt")
}, 600_000)

it.each([
  { name: "killed", fault: { isUp: false }, electionMillis: 200 },
  { name: "frozen", fault: frozen, electionMillis: 1_000 }
])("3,000 holders that acquire every 10 s keep their locks if the leader is $name", ({ electionMillis, fault }) => {
  const fleet = new Fleet(3, ConnectionManager)
  const countAt = (id: string) => fleet.clients.filter(({ active }) => active?.node.id === id).length
  fleet.arrive({ count: 3_000, millis: 30_000, cycleMillis: 10_000 })
  fleet.run(45_000)
  expect(countAt("a")).toBe(3_000)
  for (const world of fleet.clients) world.resetDelay()
  fleet.failLeader(fault, electionMillis)
  fleet.run(35_000)
  expect(fleet.lost).toBe(0)
  // The others have found the new leader slow, and stay away for a while.
  expect(countAt("b")).toBeGreaterThan(2_500)
  expect(fleet.delayMillis).toBeLessThan(5_000)
}, 600_000)

it("without the spacing of dials, the fleet collapses when its balancer restarts", async () => {
  const Manager = await managerWith({ "(dueMillis > 0 && !isEarly)": "now - dialer.lastDialAt < 250" })
  expect(scenarios["a balancer restarts"](Manager).hasCollapsed).toBe(true)
})

it("without the limits on pings, the fleet collapses after a stall", async () => {
  const Manager = await managerWith({
    ">= this.#timeouts.repeatedPingMillis": ">= constants.pingMillis",
    "constants.pingSpacing": "0"
  })
  expect(scenarios["the nodes stall for 2 s"](Manager).hasCollapsed).toBe(true)
})
