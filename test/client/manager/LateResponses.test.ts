/** What the connection manager avoids while responses are late, so that a fleet does not sustain an overload. */
import { describe, expect, it } from "vitest"
import { never } from "../../../src/client/manager/Constants.ts"
import { establish, scenario } from "./Scenario.ts"
import { frozen, healthy, type World } from "./World.ts"

describe("a late response", () => {
  /** A holder loses its node, and has a spare again after this time. Returns the new active node. */
  const failOver = (world: World, millis = 13_000) => {
    world.change([establish(world, 600_000)], { isUp: false })
    world.run(millis)
    return world.active!.node
  }

  it.each([
    ["holder", 13, 0],
    ["holder", 60, 1],
    ["caller", 13, 1]
  ])(
    "a %s that failed over %d s ago switches %d times if a response takes 3.9 s",
    (name, seconds, switches) =>
      scenario(`late-response-${name}-${seconds}`, {}, (world) => {
        world.change([failOver(world, 1_000 * seconds)], { responseMillis: 3_900, pongMillis: 300 })
        if (name === "caller") world.release()
        world.request()
        world.run(5_000)
        expect([world.count("switch"), world.count("resend"), world.count("dial")]).toEqual([switches, 0, 0])
      })
  )

  it("if all nodes are late, a holder switches only once in a minute, and resends nothing", () =>
    scenario("late-response-everywhere", {}, (world) => {
      establish(world, 9_000)
      world.change(world.nodes, { responseMillis: 2_000 })
      world.beBusy(55_000, 3_000)
      world.run(55_000)
      expect([world.isLost, world.count("switch"), world.count("resend")]).toEqual([false, 1, 0])
    }))

  it("a holder that has just failed over does not switch, dial or resend while renewals take a third of its TTL", () =>
    scenario("late-response-renewals", {}, (world) => {
      establish(world, 15_000)
      world.cut()
      world.run(100)
      world.change(world.nodes, { responseMillis: 5_000, pongMillis: 300 })
      world.run(10_000)
      expect(world.count("switch")).toBe(0)
      world.run(30_000)
      expect([world.isLost, world.count("switch"), world.count("dial")]).toEqual([false, 0, 0])
      expect(world.count("resend")).toBe(0)
    }))

  it("a holder that has just failed over sends no ping if a response takes 2 s", () =>
    scenario("late-response-pings", {}, (world) => {
      establish(world)
      world.cut()
      world.run(100)
      world.change(world.nodes, { responseMillis: 2_000 })
      world.request()
      world.run(3_000)
      expect(world.count("ping")).toBe(0)
    }))

  it.each([5, 10, 15])(
    "a holder with a TTL of %d s keeps its lock if a restarted load balancer selects a slow node five times in a row",
    (seconds) =>
      scenario(`late-response-misrouted-${seconds}`, { isBalanced: true }, (world) => {
        const node = establish(world, 1_000 * seconds)
        world.change([node], { responseMillis: never })
        world.routes.push(...Array.from({ length: 5 }, () => node))
        world.cut()
        world.run(1_000 * seconds)
        expect([world.isLost, world.active?.node === node]).toEqual([false, false])
      })
  )

  it("without node IDs, a holder keeps its lock if a restarted load balancer selects a slow node twice in a row", () =>
    scenario("late-response-misrouted-rpc", { isBalanced: true, hasNodeIds: false }, (world) => {
      const node = establish(world)
      world.run(1_900) // The next renewal is almost due.
      world.change([node], { responseMillis: never })
      world.routes.push(node, node)
      world.cut()
      world.run(15_000)
      expect([world.isLost, world.active?.node === node]).toEqual([false, false])
    }))

  it.each([
    ["unready", "is not ready", { isReady: false, responseMillis: never }, 100],
    ["frozen", "does not respond to pings", frozen, 5_200],
    ["slow", "responds only to pings", { responseMillis: never }, 6_200]
  ])(
    "%s: a holder with a long lease that has just failed over leaves a node that %s",
    (name, _, change, millis) =>
      scenario(`late-response-${name}`, {}, (world) => {
        const node = failOver(world)
        world.change([node], change)
        world.request()
        world.run(millis)
        expect(world.active?.node).not.toBe(node)
      })
  )
})

describe("optional dials", () => {
  /** Acquires every 5 s, and returns the number of dials. */
  const dialsWithin = (world: World, millis: number): number => {
    const { dials } = world
    world.beBusy(millis, 5_000)
    world.run(millis)
    return world.dials - dials
  }

  /** Connects a holder to a follower, after a failover. */
  const start = (world: World, responseMillis: number): void => {
    world.hold(15_000)
    world.run(200)
    world.change(world.nodes, { responseMillis })
    world.cut()
    world.run(500)
    world.leader = world.active!.node.id === "a" ? "b" : "a"
    world.change([], {})
  }

  it("with prompt responses, a holder dials the leader within 6 s", () =>
    scenario("optional-dials-prompt", {}, (world) => {
      start(world, 400)
      dialsWithin(world, 6_000)
      expect(world.active?.node.id).toBe(world.leader)
    }))

  it("while responses are late, a holder does not dial the leader, and does so afterward", () =>
    scenario("optional-dials-leader", { keepsSpare: false }, (world) => {
      start(world, 800)
      expect(dialsWithin(world, 40_000)).toBe(0)
      world.change(world.nodes, healthy)
      dialsWithin(world, 15_000)
      expect(world.active?.node.id).toBe(world.leader)
    }))

  it("late responses restart the delay of the search for a spare", () =>
    scenario("optional-dials-spare", {}, (world) => {
      start(world, 2_000)
      const { dials } = world
      for (let count = 0; count < 40; count++) {
        world.request()
        world.run(1_000)
      }
      expect(world.dials).toBe(dials)
      world.change(world.nodes, healthy)
      world.run(14_000)
      expect(world.connected).toHaveLength(2)
    }))

  it("if responses are always late, a holder reaches the leader and has a spare after a minute", () =>
    scenario("optional-dials-distant", {}, (world) => {
      start(world, 800)
      dialsWithin(world, 75_000)
      expect([world.active?.node.id, world.connected.length]).toEqual([world.leader, 2])
    }))
})
