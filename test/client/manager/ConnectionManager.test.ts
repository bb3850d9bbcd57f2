/**
 * The reactions of the connection manager to faults, each in one scenario.
 */
import { describe, expect, it } from "vitest"
import { constants, never } from "../../../src/client/manager/Constants.ts"
import { establish, scenario } from "./Scenario.ts"
import { frozen, healthy, World } from "./World.ts"

describe("a faulty node", () => {
  it.each([[400, 900], [5_000, 5_500]])(
    "with an allowance of %d ms, a slow node is left after %d ms",
    (millis, delay) =>
      scenario(`allowance-${millis}`, {}, (world) => {
        establish(world, 600_000)
        world.allowanceMillis = millis
        world.change([world.active!.node], { responseMillis: never })
        world.request()
        world.run(delay)
        expect(world.count("switch")).toBe(0)
        world.run(200)
        expect(world.count("switch")).toBe(1)
      })
  )

  it("a holder with a congested window keeps its lock if its node and its spare's node are slow", () =>
    scenario("allowance-lease", { nodes: 5 }, (world) => {
      establish(world)
      world.allowanceMillis = 5_000
      world.change(world.connected, { responseMillis: never })
      world.run(30_000)
      expect(world.isLost).toBe(false)
    }))

  it("a holder switches from a dead connection to a spare whose pongs are slow", () =>
    scenario("slow-pongs", {}, (world) => {
      establish(world)
      world.change(world.nodes, { pongMillis: 1_100, handshakeMillis: never })
      world.active!.isDead = true
      world.run(12_000)
      expect([world.isLost, world.count("switch")]).toEqual([false, 1])
    }))

  it("a closed connection is replaced by the spare without a timer or a dial", () =>
    scenario("killed", {}, (world) => {
      world.change([establish(world)], { isUp: false })
      world.run(0)
      expect(world.actions).toMatchObject([{ type: "switch" }])
      world.run(13_000)
      expect([world.count("dial"), world.connected.length]).toEqual([1, 2])
    }))

  const faults = { frozen, slow: { responseMillis: never }, failing: { isFailing: true }, unready: { isReady: false } }
  const setups = {
    direct: {},
    balanced: { isBalanced: true },
    alone: { keepsSpare: false },
    http: { canStream: false }
  }
  for (const [fault, change] of Object.entries(faults)) {
    for (const [name, setup] of Object.entries(setups)) {
      if (fault === "unready" && name === "http") continue
      it(`a holder leaves a node that is ${fault} (${name})`, () =>
        scenario(`${fault}-${name}`, setup, (world) => {
          const node = establish(world, 3_000)
          world.change([node], change)
          world.run(5_000)
          expect([world.isLost, world.active?.node === node, world.count("switch")]).toEqual([false, false, 1])
          expect(world.count("dial")).toBeLessThanOrEqual(1)
        }))
    }
  }

  it("a waiter leaves a frozen node, and later closes the connection", () =>
    scenario("frozen-wait", {}, (world) => {
      const node = establish(world, 600_000)
      world.wait()
      world.run(1_000)
      world.change([node], frozen)
      world.run(2_500)
      expect(world.active?.node).not.toBe(node)
      world.run(12_000)
      expect(world.connected).not.toContain(node)
    }))

  it("a busy client returns to a slow leader less and less often", () =>
    scenario("slow-leader", {}, (world) => {
      world.beBusy(20_000)
      world.run(2_000)
      world.change([world.active!.node], { responseMillis: 5_000 })
      world.run(18_000)
      expect(world.count("move")).toBeLessThanOrEqual(4)
      expect(world.active?.node.id).not.toBe("a")
    }))

  it.each([[1, 100, 100], [1_500, 0, 5]])(
    "if the leader's responses take 1.5 s and its pongs %d ms, a busy client uses it for %d to %d of 100 s",
    (pongMillis, secondsMin, secondsMax) => {
      const world = new World({})
      world.beBusy(150_000)
      world.run(2_000)
      const leader = world.active!.node
      world.change([leader], { responseMillis: 1_500, pongMillis })
      world.run(30_000)
      let secondsOnLeader = 0
      for (let second = 0; second < 100; second++) {
        world.run(1_000)
        if (world.active?.node === leader) secondsOnLeader += 1
      }
      expect(secondsOnLeader).toBeGreaterThanOrEqual(secondsMin)
      expect(secondsOnLeader).toBeLessThanOrEqual(secondsMax)
    }
  )

  it("a client whose connections are all silent dials once", () =>
    scenario("dead-connections", {}, (world) => {
      establish(world)
      world.dropConnections()
      const { completed } = world
      world.request()
      world.run(1_600)
      expect(world.completed).toBeGreaterThan(completed)
      expect(world.count("dial")).toBe(1)
    }))

  it("a holder whose two nodes have no quorum finds a third", () =>
    scenario("minority", { nodes: 5 }, (world) => {
      establish(world)
      world.change(world.connected, { isFailing: true })
      world.run(15_000)
      expect([world.isLost, world.count("dial")]).toEqual([false, 1])
    }))

  it("without node IDs, a spare at the active address is replaced when the other nodes return", () =>
    scenario("spare-at-active-address", { hasNodeIds: false, canFallBack: false }, (world) => {
      const node = establish(world)
      world.wait()
      world.change(world.nodes.filter((other) => other !== node), { isUp: false })
      world.change([node], { isFailing: true })
      world.run(30_000, () => world.connected.length === 2)
      expect(world.connected).toEqual([node, node])
      world.change(world.nodes, healthy)
      world.run(15_000)
      expect(new Set(world.connected).size).toBe(2)
    }))
})

describe("a client without a spare", () => {
  /** Holds a lock for too short a time to search for a spare, and returns the active node. */
  const connect = (world: World, ttlMillis: number) => {
    world.hold(ttlMillis)
    world.run(world.nodes[0]!.handshakeMillis + 100)
    return world.active!.node
  }

  for (const [fault, change] of Object.entries({ frozen, slow: { responseMillis: never } })) {
    it(`a holder keeps its lock if a load balancer selects the ${fault} node five times in a row`, () =>
      scenario(`misrouted-holder-${fault}`, { isBalanced: true }, (world) => {
        const node = connect(world, 5_000)
        world.change([node], change)
        world.routes.push(...Array.from({ length: 5 }, () => node))
        world.run(5_000)
        expect([world.isLost, world.active?.node === node]).toEqual([false, false])
      }))

    it(`a request completes within 2 s if a load balancer selects the ${fault} node four times in a row`, () =>
      scenario(`misrouted-request-${fault}`, { isBalanced: true }, (world) => {
        const node = connect(world, 5_000)
        world.change([node], change)
        world.routes.push(...Array.from({ length: 4 }, () => node))
        world.request()
        world.run(2_000)
        expect([world.completed > 1, world.active?.node === node]).toEqual([true, false])
      }))
  }

  const overloads = [
    ["balanced", "all nodes behind a load balancer freeze", { isBalanced: true }, {}, frozen, [6, 7]],
    ["two-addresses", "both of its addresses freeze", { nodes: 2 }, {}, frozen, [6, 7]],
    ["three-addresses", "all three of its addresses freeze", {}, {}, frozen, [2]],
    ["pongs", "its node still responds to pings", { isBalanced: true }, {}, { ...frozen, pongMillis: 1 }, [2]],
    ["unready", "its only node is not ready", { nodes: 1 }, {}, { isReady: false }, [4]],
    ["slow-start", "its first handshake was slow", { isBalanced: true }, { handshakeMillis: 3_000 }, frozen, [2]]
  ] as const
  for (const [name, condition, setup, before, change, dials] of overloads) {
    it(`a client dials ${dials.join(" or ")} times in the first 4 s if ${condition}`, () =>
      scenario(`no-spare-${name}`, setup, (world) => {
        world.change(world.nodes, before)
        connect(world, 12_000)
        world.change(world.nodes, change)
        world.request()
        world.run(4_000)
        expect(world.count("dial")).toBeOneOf([...dials])
      }))
  }

  it("extra dials that hang do not block the dials at the end of a lease", () =>
    scenario("extra-dials-hang", { isBalanced: true }, (world) => {
      connect(world, 10_000)
      world.change(world.nodes, frozen)
      world.request()
      world.run(7_000)
      world.change(world.nodes.slice(1), healthy)
      world.run(3_000)
      expect(world.isLost).toBe(false)
    }))

  it("extra dials do not delay the fallback to HTTP beyond the lease", () =>
    scenario("extra-dials-fallback", { isBalanced: true }, (world) => {
      connect(world, 10_000)
      world.active!.isDead = true
      world.change(world.nodes, { upgrades: "hang" })
      world.run(10_000)
      expect([world.isLost, world.active?.kind]).toEqual([false, "http"])
    }))

  it("repeated stalls of a single node cause extra dials only once", () =>
    scenario("single-node-stalls", { nodes: 1 }, (world) => {
      connect(world, 12_000)
      const [first, second] = [1, 2].map(() => {
        world.change(world.nodes, { responseMillis: 5_000 })
        world.request()
        world.run(5_000)
        const dials = world.count("dial")
        world.change(world.nodes, healthy)
        world.run(20_000)
        return dials
      })
      expect(first).toBeGreaterThanOrEqual(8)
      expect(second).toBeLessThanOrEqual(5)
    }))
})

describe("a faulty cluster", () => {
  it("a holder that reconnects through a restarted load balancer waits for one slow handshake", () =>
    scenario("balancer-restart", { isBalanced: true }, (world) => {
      establish(world)
      world.change(world.nodes, { handshakeMillis: 3_500 })
      world.cut()
      world.run(3_600)
      expect([world.count("dial"), world.connected.length]).toEqual([1, 1])
    }))

  it("a new client whose handshakes take 13 s dials three times", () =>
    scenario("saturated-start", {}, (world) => {
      world.change(world.nodes, { handshakeMillis: 13_000 })
      world.request()
      world.run(13_500)
      expect([world.count("dial"), world.completed]).toEqual([3, 1])
    }))

  it("a wait does not cause duplicates of many slow renewals", () =>
    scenario("bulk-renewals", {}, (world) => {
      establish(world, 60_000)
      world.wait()
      for (let count = 1; count <= constants.bulkRenewals; count += 1) {
        world.active!.node.responseMillis = 300 * count
        world.request({ isRenewal: true })
      }
      world.run(5_500)
      expect(world.count("switch") + world.count("resend")).toBe(0)
    }))

  it("a busy client that has found two nodes slow tolerates slower responses, until the leader changes", () =>
    scenario("loaded-cluster", {}, (world) => {
      world.leader = ""
      world.beBusy(6_000)
      world.run(100)
      world.leader = world.active!.node.id === "a" ? "b" : "a"
      // The client measures its first node while it dials the leader.
      world.change(world.nodes, { responseMillis: 90, handshakeMillis: 400 })
      world.run(3_000)
      world.change(world.nodes, { responseMillis: 250 })
      world.run(1_500)
      expect([world.active?.node.id, world.count("switch")]).toEqual([world.leader, 0])
      world.leader = ""
      world.change([], {})
      world.run(200)
      expect(world.count("switch")).toBe(1)
    }))

  it("a busy client stays with a leader whose commits slow down, until its spare names another leader", () =>
    scenario("slow-commits", {}, (world) => {
      world.beBusy(16_000)
      world.run(13_000)
      world.change(world.nodes, { responseMillis: 300 })
      world.run(2_000)
      expect([world.active?.node.id, world.count("switch")]).toEqual([world.leader, 0])
      world.leader = ""
      world.change([], {})
      world.run(200)
      expect(world.count("switch")).toBe(1)
    }))

  it.each([["prompt-pongs", false], ["late-pongs", true], ["short-lease", true]])(
    "if a leader completes requests ever later, a client with %s switches: %s",
    (variant, switches) =>
      scenario(`loaded-leader-${variant}`, {}, (world) => {
        world.hold(variant === "short-lease" ? 3_000 : 60_000)
        world.beBusy(23_000, 100)
        world.run(13_000)
        const leader = world.active!.node
        let count = 0
        for (let responseMillis = 100; responseMillis <= 2_000; responseMillis += 100) {
          world.change([leader], { responseMillis, pongMillis: variant === "late-pongs" ? responseMillis : 1 })
          world.run(500)
          count += world.count("switch")
        }
        expect([leader.id, count > 0]).toEqual([world.leader, switches])
      })
  )

  it("a busy client leaves a node that has stayed slow after the others have recovered", () =>
    scenario("recovered-spare", {}, (world) => {
      world.leader = ""
      world.change(world.nodes, { responseMillis: 300 })
      world.beBusy(68_000, 250)
      world.run(6_000)
      world.change(world.nodes.filter((node) => node !== world.active!.node), healthy)
      world.run(50_000)
      world.run(12_000)
      expect(world.count("switch")).toBeGreaterThan(0)
    }))

  it("a slow renewal moves a new waiter, but not a long one", () =>
    scenario("slow-renewal-of-waiter", {}, (world) => {
      establish(world)
      world.wait()
      world.run(20_000)
      world.change(world.nodes, { responseMillis: 1_500 })
      world.run(6_000)
      expect(world.count("switch")).toBe(0)
      world.wait()
      world.run(1_400)
      expect(world.count("switch")).toBe(1)
    }))

  it("a long waiter keeps its ping interval after a switch", () =>
    scenario("resent-wait", {}, (world) => {
      const node = establish(world)
      world.wait()
      world.run(20_000)
      world.change(world.nodes, { responseMillis: 200 })
      world.change([node], { isReady: false })
      world.run(4_000)
      expect(world.count("switch")).toBe(1)
      expect(world.count("ping")).toBeLessThanOrEqual(1)
    }))

  it("while no node completes a request, each stream gets one ping per quarter of the TTL", () =>
    scenario("repeated-pings", { nodes: 2 }, (world) => {
      establish(world)
      world.change(world.nodes, { responseMillis: never, handshakeMillis: never })
      world.request()
      world.run(7_000)
      expect(world.count("ping")).toBe(4)
    }))

  it("slow renewals of a long lease are not duplicated", () =>
    scenario("slow-renewals", {}, (world) => {
      establish(world, 60_000)
      world.change(world.nodes, { responseMillis: 10_000 })
      world.run(20_000)
      expect([world.completed, world.count("switch"), world.count("resend")]).toEqual([2, 0, 0])
    }))

  it("an earlier outage does not delay the dial that a short lease depends on", () =>
    scenario("second-outage", { nodes: 5 }, (world) => {
      establish(world, 3_000)
      world.change(world.nodes, { isFailing: true })
      world.run(14_000)
      world.change(world.nodes, healthy)
      world.run(2_000)
      world.isLost = false
      world.change(world.connected, { isFailing: true })
      world.run(4_000)
      expect(world.isLost).toBe(false)
    }))

  it("a waiter reconnects within the grace period after a brief outage", () =>
    scenario("grace-period", { isBalanced: true }, (world) => {
      establish(world)
      world.wait()
      world.run(1_000)
      world.change(world.nodes, { isUp: false })
      world.run(1_500)
      world.change(world.nodes, healthy)
      world.run(400)
      expect(world.active).not.toBeNull()
    }))

  it("a holder neither switches nor dials during an election", () =>
    scenario("election", {}, (world) => {
      establish(world)
      world.run(1_900)
      world.change(world.nodes, { isFailing: true })
      world.run(1_500)
      expect(world.count("dial") + world.count("switch")).toBe(0)
    }))

  it("a holder keeps its lock without a dial while all nodes are slow", () =>
    scenario("all-slow", {}, (world) => {
      establish(world)
      world.change(world.nodes, { responseMillis: 3_500, pongMillis: 1_000 })
      world.run(20_000)
      expect([world.isLost, world.count("dial")]).toEqual([false, 0])
    }))

  it("a slow handshake is not abandoned, and causes no fallback", () =>
    scenario("slow-handshakes", {}, (world) => {
      world.change(world.nodes, { handshakeMillis: 7_000, responseMillis: 2_000 })
      world.request()
      world.run(10_000)
      expect([world.completed, world.active?.id, world.count("dial"), world.count("fallback")]).toEqual([1, 1, 3, 0])
    }))

  const outages = [["down", { isUp: false }, 33], ["frozen", frozen, 8], ["failing", { isFailing: true }, 3]] as const
  for (const [name, change, dialsMax] of outages) {
    it(`while all nodes are ${name}, dials and resends are limited`, () =>
      scenario(`all-${name}`, {}, (world) => {
        establish(world, 600_000)
        world.change(world.nodes, change)
        world.request()
        world.run(20_000)
        expect(world.count("dial")).toBeLessThanOrEqual(dialsMax)
        expect(world.count("switch") + world.count("resend")).toBeLessThanOrEqual(12)
        const { completed } = world
        world.change(world.nodes, healthy)
        world.run(6_500)
        expect(world.completed).toBeGreaterThan(completed)
        expect(world.active?.kind).toBe("stream")
      }))
  }

  it("a client recovers from any sequence of faults", () =>
    scenario("random", { nodes: 3 }, (world, seed) => {
      let state = seed
      const pick = <A>(items: ReadonlyArray<A>): A => items[(state = state * 16_807 % 2_147_483_647) % items.length]!
      const upgrades = (["hang", "drop", "refused", "failed", "unauthenticated"] as const).map((each) => ({
        upgrades: each
      }))
      const changes = [healthy, healthy, frozen, { isUp: false }, { isReady: false }, { isFailing: true }, ...upgrades]
      world.hold(15_000)
      for (let round = 0; round < 60; round += 1) {
        world.leader = pick(["a", "a", "b", ""])
        world.change(pick([world.nodes, world.connected, [pick(world.nodes)]]), { ...healthy, ...pick(changes) })
        pick([() => world.cut(), () => world.wait(), () => world.beBusy(1_200), () => world.pause(700), () => {}])()
        world.run(pick([30, 400, 1_500, 4_000]))
        expect(world.connected.length).toBeLessThanOrEqual(2)
      }
      world.change(world.nodes, healthy)
      world.run(80_000)
      const { completed } = world
      world.request()
      world.run(10)
      expect([world.completed > completed, world.active?.kind]).toEqual([true, "stream"])
    }))
})

describe("plain HTTP", () => {
  it("while all nodes are slow, a short lease does not keep replacing the sockets", () =>
    scenario("http-all-slow", { canStream: false }, (world) => {
      establish(world, 1_000)
      world.change(world.nodes, { responseMillis: 5_000 })
      world.run(3_000)
      world.run(10_000)
      expect(world.count("switch") + world.count("resend")).toBeLessThanOrEqual(5)
    }))

  it("a holder keeps its lock if its proxy begins to ignore upgrades", () =>
    scenario("upgrades-hang-later", { isBalanced: true }, (world) => {
      establish(world)
      world.run(1_500)
      world.change(world.nodes, { upgrades: "hang" })
      world.cut()
      world.run(10_000)
      expect([world.isLost, world.active?.kind]).toEqual([false, "http"])
    }))

  it("a new client whose only address ignores upgrades uses HTTP within 1.6 s", () =>
    scenario("upgrades-hang-balanced", { isBalanced: true }, (world) => {
      world.change(world.nodes, { upgrades: "hang" })
      world.request()
      world.run(1_600)
      expect(world.completed).toBe(1)
    }))

  it("a probe from an earlier stall is no evidence against a slow handshake", () =>
    scenario("old-probe", {}, (world) => {
      world.change(world.nodes, { handshakeMillis: 4_300 })
      world.request()
      world.hold(600_000)
      world.run(1_000)
      world.change(world.nodes, { handshakeMillis: 200, upgrades: "hang" })
      world.run(10_000)
      world.change(world.nodes, { ...healthy, handshakeMillis: 6_000 })
      world.cut()
      world.run(7_000)
      expect(world.actions).not.toContainEqual(expect.objectContaining({ kind: "http" }))
    }))

  it("overlapping HTTP dials to one address cause a single switch", () =>
    scenario("http-overlapping-dials", { nodes: 1, canStream: false }, (world) => {
      world.change(world.nodes, { httpDialMillis: 3_000, responseMillis: 2_000 })
      world.request()
      world.run(6_000)
      world.change(world.nodes, { responseMillis: 20_000 })
      world.request()
      world.run(8_000)
      expect([world.count("dial"), world.count("switch")]).toEqual([2, 1])
    }))

  it("a waiter that has switched to a frozen address switches again", () =>
    scenario("http-wait", { canStream: false }, (world) => {
      establish(world, 600_000)
      world.wait()
      world.run(1_000)
      world.change([world.nodes[1]!], frozen)
      world.cut()
      world.run(1_500)
      expect(world.active?.node.id).toBe("c")
    }))

  const cases = [["refused", 50], ["unauthenticated", 50], ["failed", 300], ["drop", 4_500], ["hang", 7_750]] as const
  for (const [upgrades, millis] of cases) {
    it(`a client uses HTTP only while upgrades fail (${upgrades})`, () =>
      scenario(`upgrades-${upgrades}`, {}, (world) => {
        world.change(world.nodes, { upgrades })
        world.request()
        world.hold(60_000)
        world.run(millis)
        expect([world.completed > 0, world.active?.kind]).toEqual([true, "http"])
        expect(world.count("fallback")).toBe(upgrades === "unauthenticated" ? 0 : 1)
        expect(world.active?.node.id).toMatch(upgrades === "refused" ? /a/ : /[abc]/)
        world.change(world.nodes, healthy)
        world.run(upgrades === "hang" ? 1.5 * constants.laterDialMillis + 1_000 : 7_000)
        expect(world.active?.kind).toBe("stream")
      }))
  }

  it("an address that has streamed falls back only if rejections last", () =>
    scenario("brief-refusal", { nodes: 1 }, (world) => {
      establish(world)
      for (const [millis, kind] of [[1_000, undefined], [3_500, "http"]] as const) {
        world.change(world.nodes, { upgrades: "refused" })
        world.cut()
        world.run(millis)
        expect(world.active?.kind).toBe(kind)
        world.change(world.nodes, healthy)
        world.run(20_000)
        expect(world.active?.kind).toBe("stream")
      }
    }))

  it("a client without streams uses the addresses in order", () =>
    scenario("http-order", { canStream: false }, (world) => {
      for (const node of world.nodes) {
        world.request()
        world.run(10)
        expect(world.active?.node).toBe(node)
        node.isUp = false
      }
    }))

  it("a transport without HTTP dials only streams", () =>
    scenario("no-fallback", { canFallBack: false }, (world) => {
      world.change(world.nodes, { upgrades: "refused" })
      world.request()
      world.run(3_000)
      expect(new Set(world.actions.map((action) => "kind" in action && action.kind))).toEqual(new Set(["stream"]))
    }))
})
