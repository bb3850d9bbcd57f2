/**
 * When a client moves to the leader. The leader is node `a`, unless a scenario changes it.
 */
import { describe, expect, it } from "vitest"
import { constants } from "../../../src/client/manager/Constants.ts"
import { scenario } from "./Scenario.ts"
import { frozen, healthy, type World } from "./World.ts"

const elect = (world: World, leader: string): void => {
  world.leader = leader
  world.change([], {})
}

/** Makes the first acquire, and elects a node other than the active one. */
const startAtFollower = (world: World) => {
  world.acquire()
  world.run(1_000)
  const leader = world.nodes.findLast((node) => node !== world.active!.node)!
  elect(world, leader.id)
  return leader
}

/** Acquires at an interval, and returns the number of actions of one type. */
const repeat = (world: World, times: number, intervalMillis: number, type: "dial" | "move"): number => {
  let count = 0
  for (let done = 0; done < times; done += 1) {
    world.acquire()
    world.run(intervalMillis)
    count += world.count(type)
  }
  return count
}

describe("a client that takes locks repeatedly", () => {
  for (const [name, setup] of Object.entries({ five: { nodes: 5 }, alone: { keepsSpare: false } })) {
    it(`reaches the leader after its second acquire, which does not wait for the move (${name})`, () =>
      scenario(`follow-${name}`, setup, (world) => {
        const leader = startAtFollower(world)
        world.run(10_000)
        expect(world.count("dial")).toBe(0)
        world.resetDelay()
        world.acquire()
        world.run(200)
        expect([world.active?.node, world.count("move"), world.delayMillis]).toEqual([leader, 1, 5])
      }))
  }

  it("counts two acquires in one tick as repeated", () =>
    scenario("follow-at-once", {}, (world) => {
      world.acquire()
      world.acquire()
      world.run(200)
      expect(world.active?.node.id).toBe("a")
    }))

  it("uses its spare to reach the leader behind a load balancer, and does not dial for it", () =>
    scenario("follow-balanced", { isBalanced: true }, (world) => {
      const leader = startAtFollower(world)
      expect(repeat(world, 2, 6_000, "dial")).toBe(0)
      world.routes.push(leader)
      world.hold(15_000)
      world.run(12_000)
      expect(repeat(world, 1, 200, "move")).toBe(1)
      expect(world.active?.node).toBe(leader)
    }))

  it("follows a new leader only at its next acquire", () =>
    scenario("follow-election", {}, (world) => {
      world.hold(15_000)
      repeat(world, 2, 1_000, "move")
      elect(world, "b")
      world.run(15_000)
      expect([world.active?.node.id, world.count("move")]).toEqual(["a", 0])
      repeat(world, 1, 200, "move")
      expect(world.active?.node.id).toBe("b")
    }))

  for (const keepsSpare of [true, false]) {
    const file = keepsSpare ? "busy" : "busy-without-spare"
    it(`moves to each new leader while it is busy (spare: ${keepsSpare})`, () =>
      scenario(file, { keepsSpare }, (world) => {
        world.beBusy(6_000)
        for (const leader of ["a", "b", "c"]) {
          world.leader = leader
          world.change([], {})
          world.run(2_000)
          expect(world.active?.node.id).toBe(leader)
        }
        expect(world.connected).toHaveLength(keepsSpare ? 2 : 1)
      }))
  }

  it("keeps its stream for five minutes after the last acquire, without a spare", () =>
    scenario("follow-idle", {}, (world) => {
      repeat(world, 2, 1_000, "dial")
      world.run(constants.repeatMillis - 2_000)
      expect([world.connected.map(({ id }) => id), world.count("dial")]).toEqual([["a"], 0])
      world.run(2_000)
      expect(world.connected).toEqual([])
      expect(repeat(world, 1, 1_000, "dial")).toBe(1)
    }))

  it("closes an idle HTTP connection after a minute, and dials no leader", () =>
    scenario("follow-http", { canStream: false }, (world) => {
      expect(repeat(world, 2, 1_000, "dial")).toBe(1)
      world.run(constants.idleMillis)
      expect(world.connected).toEqual([])
    }))

  it("with ordered addresses, opens its next spare at the first address", () =>
    scenario("follow-ordered", { isOrdered: true }, (world) => {
      elect(world, "c")
      repeat(world, 2, 1_000, "move")
      world.run(constants.spareIdleMillis)
      world.hold(15_000)
      world.run(12_000)
      expect(world.connected.map(({ id }) => id)).toEqual(["c", "a"])
    }))

  it("dials a leader that rejects connections less and less often, and keeps its stream", () =>
    scenario("follow-rejected", { nodes: 2 }, (world) => {
      const leader = startAtFollower(world)
      world.change([leader], { upgrades: "failed" })
      expect(repeat(world, 3, 10_000, "dial")).toBeOneOf([2, 3])
      expect(repeat(world, 9, 10_000, "dial")).toBeLessThanOrEqual(3)
      expect([world.active?.id, world.completed]).toEqual([1, 13])
      world.change([leader], healthy)
      expect(repeat(world, 7, 10_000, "move")).toBe(1)
    }))

  it("returns to a slow leader less and less often", () =>
    scenario("follow-slow", { nodes: 2 }, (world) => {
      repeat(world, 2, 1_000, "move")
      world.change([world.active!.node], { responseMillis: 4_500 })
      expect(repeat(world, 12, 10_000, "move")).toBeLessThanOrEqual(4)
    }))

  it("finds the leader at a later acquire if another address is frozen", () =>
    scenario("follow-frozen-address", {}, (world) => {
      const leader = startAtFollower(world)
      world.change(world.nodes.filter((node) => node !== leader && node !== world.active!.node), frozen)
      repeat(world, 2, 10_000, "move")
      expect(world.active?.node).toBe(leader)
    }))
})

describe("a client that has acquired once", () => {
  it("stays at its node while it renews, waits and sends many other requests", () =>
    scenario("follow-never", {}, (world) => {
      startAtFollower(world)
      world.hold(3_000)
      world.wait()
      for (let count = 0; count < 60; count += 1) {
        world.request()
        world.run(100)
        expect(world.count("move")).toBe(0)
      }
    }))

  it("does not move if its second acquire comes after five minutes", () =>
    scenario("follow-late", {}, (world) => {
      startAtFollower(world)
      world.run(constants.repeatMillis)
      expect(repeat(world, 1, 2_000, "dial")).toBe(1)
    }))
})
