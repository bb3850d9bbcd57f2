/**
 * Programs that make one call at a time: cron jobs, CI steps and serverless functions.
 */
import { describe, expect, it } from "vitest"
import { scenario } from "./Scenario.ts"
import { frozen, healthy, World } from "./World.ts"

describe("a first call", () => {
  it("completes within 1 s if the first two of five addresses are silent", () =>
    scenario("two-silent-nodes", { nodes: 5 }, (world) => {
      world.change(world.nodes, frozen)
      world.request()
      world.run(450)
      const dialed = [...world.sockets.values()].map(({ node }) => node)
      expect(dialed).toHaveLength(2)
      world.change(world.nodes.filter((node) => !dialed.includes(node)), healthy)
      world.run(450)
      expect(world.completed).toBe(1)
    }))

  it("with a wait of 1 s, fails in 1 of 27 cases behind a load balancer with one frozen node of three", () => {
    const routes = Array.from({ length: 3 ** 4 }, (_, at) => [1, 3, 9, 27].map((unit) => Math.floor(at / unit) % 3))
    const failed = routes.filter((route, at) => {
      const world = new World({ isBalanced: true, seed: 1 + 7_919 * at })
      world.change([world.nodes[0]!], frozen)
      world.routes.push(...route.map((index) => world.nodes[index]!))
      world.request({ deadlineMillis: 1_000 })
      world.run(1_000)
      return world.completed === 0
    })
    expect(failed).toHaveLength(routes.length / 27)
  })

  const cases = [
    ["addresses", {}, 1_000, 3],
    ["balanced", { isBalanced: true }, 1_000, 4],
    ["long-deadline", {}, 10_000, 2]
  ] as const
  for (const [name, setup, deadlineMillis, dials] of cases) {
    it(`with a deadline of ${deadlineMillis} ms, dials ${dials} times in 4 s to frozen nodes (${name})`, () =>
      scenario(`early-dial-${name}`, setup, (world) => {
        world.change(world.nodes, frozen)
        world.request({ deadlineMillis })
        world.run(4_000)
        expect(world.count("dial")).toBe(dials)
        world.run(6_000)
        expect(world.count("dial")).toBe(1)
      }))
  }

  it("backs off between early dials that fail at once", () =>
    scenario("early-dial-refused", {}, (world) => {
      world.change(world.nodes, frozen)
      world.request({ deadlineMillis: 3_000 })
      world.run(450)
      world.change(world.nodes, { isUp: false })
      world.run(2_500)
      expect(world.count("dial")).toBeLessThanOrEqual(6)
    }))
})

describe("a function whose connection is dropped during each freeze", () => {
  for (const [name, setup, pauseMillis] of [["stream", {}, 1_000], ["http", { canStream: false }, 15_000]] as const) {
    it(`completes every call within 700 ms (${name}, frozen for ${pauseMillis} ms)`, () =>
      scenario(`thaws-${name}`, setup, (world) => {
        for (let calls = 1; calls <= 6; calls += 1) {
          world.request()
          world.run(700, () => world.completed === calls)
          expect(world.completed).toBe(calls)
          world.dropConnections()
          world.pause(pauseMillis)
        }
      }))
  }
})
