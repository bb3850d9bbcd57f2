/**
 * When a client without work leaves its node.
 */
import { describe, expect, it } from "vitest"
import { establish, scenario } from "./Scenario.ts"
import type { World } from "./World.ts"

describe("a client without work", () => {
  /** Takes two locks, so that the client keeps its stream to the leader. */
  const repeat = (world: World, idleMillis: number) => {
    world.acquire()
    world.acquire()
    world.run(idleMillis)
    return world.active!.node
  }

  it("closes its connection to a node that is not ready, and dials only for its next request", () =>
    scenario("idle-unready", {}, (world) => {
      const node = repeat(world, 25_000)
      world.change([node], { isReady: false })
      world.run(5_000)
      expect(world.actions).toMatchObject([{ type: "drain" }])
      world.request()
      world.run(20)
      expect([world.completed, world.connected.length, world.connected.includes(node)]).toEqual([3, 1, false])
    }))

  it.each(["active", "spare"])(
    "keeps only its other connection if its %s node is not ready",
    (which) =>
      scenario(`idle-unready-${which}`, {}, (world) => {
        const active = establish(world)
        const spare = world.connected.find((node) => node !== active)!
        const [unready, other] = which === "active" ? [active, spare] : [spare, active]
        world.release()
        world.run(1_000)
        world.change([unready], { isReady: false })
        world.run(0)
        expect([world.connected, world.active?.node, world.count("dial")]).toEqual([[other], other, 0])
      })
  )

  it("keeps its connection during an election", () =>
    scenario("idle-election", {}, (world) => {
      repeat(world, 25_000)
      world.leader = ""
      world.change(world.nodes, { isFailing: true })
      world.run(3_000)
      expect(world.actions).toEqual([])
    }))

  it("is still served if its only node is not ready", () =>
    scenario("idle-unready-single", { nodes: 1 }, (world) => {
      world.change([repeat(world, 1_000)], { isReady: false })
      world.run(0)
      world.request()
      world.run(5_000)
      expect([world.completed, world.connected]).toEqual([3, []])
      expect(world.count("dial")).toBeLessThanOrEqual(2)
    }))
})
