/**
 * The dials and pings of the connection manager while all nodes work.
 */
import { describe, expect, it } from "vitest"
import { establish, scenario } from "./Scenario.ts"
import { frozen, healthy, World } from "./World.ts"

describe("a healthy cluster", () => {
  it("a single request dials at once, and opens one connection", () =>
    scenario("short-lived", {}, (world) => {
      world.request()
      world.run(0)
      expect(world.actions).toMatchObject([{ type: "dial", kind: "stream" }])
      world.run(15_000)
      expect([world.completed, world.count("dial")]).toEqual([1, 0])
    }))

  it("a holder opens a spare to another node, and closes both when idle", () =>
    scenario("idle", {}, (world) => {
      establish(world)
      expect([world.count("dial"), new Set(world.connected).size]).toEqual([2, 2])
      world.release()
      for (const [millis, open] of [[19_000, 2], [2_000, 1], [38_000, 1], [2_000, 0]] as const) {
        world.run(millis)
        expect(world.connected).toHaveLength(open)
      }
    }))

  it("quiet clients spread over the nodes", () => {
    const nodes = Array.from({ length: 90 }, (_, at) => establish(new World({ seed: 1 + 104_729 * at })).id)
    for (const id of ["a", "b", "c"]) expect(nodes.filter((node) => node === id).length).toBeGreaterThan(18)
  })

  it("a holder with ordered addresses uses the first, keeps its spare at the second, and does not fail back", () =>
    scenario("ordered", { isOrdered: true }, (world) => {
      const first = establish(world)
      expect(world.connected.map(({ id }) => id)).toEqual(["a", "b"])
      world.change([first], frozen)
      world.run(12_000)
      world.change([first], healthy)
      world.run(12_000)
      expect(world.active?.node.id).toBe("b")
    }))

  it("an idle client with ordered addresses reconnects to the first, whichever side has closed the stream", () =>
    scenario("ordered-idle", { isOrdered: true }, (world) => {
      for (const disconnect of [() => world.run(61_000), () => world.cut(), () => {}]) {
        world.request()
        world.run(2_000)
        expect([world.active?.node.id, world.count("dial")]).toEqual(["a", 1])
        disconnect()
      }
    }))

  it("the search for a spare that does not exist backs off", () =>
    scenario("single-node", { nodes: 1 }, (world) => {
      world.hold(600_000)
      world.run(130_000)
      world.run(60_000)
      expect(world.count("dial")).toBeOneOf([1, 2])
      expect(world.connected).toHaveLength(1)
    }))

  it("a wait is confirmed by a renewal, and pings less as it ages", () =>
    scenario("long-wait", { nodes: 1 }, (world) => {
      establish(world, 600_000)
      world.wait()
      world.run(5_500)
      expect([world.count("renew"), world.count("ping")]).toEqual([1, expect.toBeOneOf([4, 5])])
      world.run(15_000)
      world.run(20_000)
      expect(world.count("ping")).toBe(4)
    }))

  it("a wait that is granted within a few ticks causes no ping, even on a quiet stream", () =>
    scenario("short-wait", { nodes: 1 }, (world) => {
      establish(world, 600_000)
      world.run(3_000)
      world.wait()
      world.run(400)
      expect(world.count("ping")).toBe(0)
    }))

  it.each([[250, 3], [900, 1]])(
    "if pongs take %d ms, a new waiter pings at most %d times",
    (millis, count) =>
      scenario(`pong-spacing-${millis}`, { nodes: 1 }, (world) => {
        establish(world, 600_000)
        world.change(world.nodes, { pongMillis: millis })
        world.wait()
        world.run(10_000)
        expect(world.count("ping")).toBeGreaterThan(count / 2)
        expect(world.count("ping")).toBeLessThanOrEqual(count)
      })
  )

  it("a pause of the process causes no switch", () =>
    scenario("pause", {}, (world) => {
      establish(world)
      world.request()
      world.pause(3_000)
      world.run(1_000)
      expect(world.count("switch")).toBe(0)
    }))

  it("a connection with outdated credentials is replaced first", () =>
    scenario("outdated", { nodes: 1 }, (world) => {
      establish(world)
      world.step({ type: "outdated", id: world.active!.id })
      world.run(400)
      expect(world.actions.map(({ type }) => type).slice(0, 3)).toEqual(["dial", "move", "drain"])
    }))

  it("a new list of addresses applies to the next dial", () =>
    scenario("addresses", {}, (world) => {
      const { id } = establish(world)
      const other = id === "a" ? "b" : "a"
      world.step({ type: "addresses", addresses: [other] })
      expect(world.active?.node.id).toBe(id)
      world.cut()
      world.run(100)
      expect(world.active?.node.id).toBe(other)
    }))
})
