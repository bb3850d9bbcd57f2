/** What the connection manager avoids while responses are late, so that a fleet does not sustain an overload. */
import { describe, expect, it } from "vitest"
import { never } from "../../../src/client/manager/Constants.ts"
import { establish, scenario } from "./Scenario.ts"
import { frozen, healthy, type World } from "./World.ts"

describe("a late response", () => {
  it.each([["holder", 0], ["caller", 1]])(
    "if a node responds to pings, and to a request after 3.9 s, a %s switches %d times",
    (client, switches) =>
      scenario(`late-response-${client}`, {}, (world) => {
        world.change([establish(world, 600_000)], { responseMillis: 3_900, pongMillis: 300 })
        if (client === "caller") world.release()
        world.request()
        world.run(5_000)
        expect([world.count("switch"), world.count("resend"), world.count("dial")]).toEqual([switches, 0, 0])
      })
  )

  it("a holder without a spare sends no second copy of a request before a third of the TTL", () =>
    scenario("late-response-no-copy", { keepsSpare: false }, (world) => {
      establish(world, 9_000)
      const { completed } = world
      world.run(3_000, () => world.completed > completed)
      world.change(world.nodes, { responseMillis: 2_900 })
      world.request()
      world.run(2_950)
      expect([world.completed - completed, world.count("resend"), world.count("dial")]).toEqual([2, 0, 0])
    }))

  it.each([
    ["unready", "is not ready", { isReady: false, responseMillis: never }, 100],
    ["frozen", "does not respond to pings", frozen, 1_500],
    ["slow", "responds only to pings", { responseMillis: never }, 4_200]
  ])(
    "%s: a holder with a long lease leaves a node that %s",
    (name, _, change, millis) =>
      scenario(`late-response-${name}`, {}, (world) => {
        const node = establish(world, 600_000)
        world.request()
        world.run(10)
        world.change([node], change)
        world.request()
        world.run(millis)
        expect(world.active?.node).not.toBe(node)
      })
  )
})

describe("optional dials", () => {
  /** A holder acquires every 5 s, on a follower and without a spare. Returns the number of further dials. */
  const dialsWithin = (world: World, millis: number): number => {
    const { dials } = world
    world.beBusy(millis, 5_000)
    world.run(millis)
    return world.dials - dials
  }

  const start = (world: World, responseMillis: number): void => {
    world.change(world.nodes, { responseMillis })
    world.hold(15_000)
    world.run(50)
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
      world.leader = ""
      world.change(world.nodes, { responseMillis: 2_000 })
      world.hold(15_000)
      for (let count = 0; count < 40; count++) {
        world.request()
        world.run(1_000)
      }
      expect(world.dials).toBe(1)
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
