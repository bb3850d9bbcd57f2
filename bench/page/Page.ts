/**
 * Measures the dashboard's overview page in a real browser under full load: main-thread time per lock cycle, click
 * latency, and the time until it shows a new leader after a kill.
 */
import { Effect } from "effect"
import type { Page } from "playwright-core"
import * as Browser from "../../test/e2e/harness/Browser.ts"
import * as BenchCluster from "../lib/BenchCluster.ts"
import { nowMillis } from "../lib/Now.ts"
import * as Workload from "../workload/Workload.ts"

export interface Options {
  readonly workers: number
  readonly seconds: number
}

export interface Results {
  readonly perSecond: number
  /** Main-thread time per acquire and release. */
  readonly cycleMillis: number
  readonly clickMillis: ReadonlyArray<number>
  readonly leaderMillis: number
}

export const measure = Effect.fnUntraced(function*({ seconds, workers }: Options) {
  const nodes = yield* BenchCluster.make([1, 2, 3].map(() => BenchCluster.loopback))
  const { followers: [witness], leader } = yield* BenchCluster.caughtUp(nodes)
  const { page } = yield* Browser.open(`http://127.0.0.1:${witness!.httpPort}/`, 1440)
  // The test harness keeps the browser open until the process exits, which would prevent this process from exiting.
  yield* Effect.addFinalizer(() => Effect.promise(async () => page.context().browser()?.close()))
  yield* Effect.promise(() => page.locator(".band.good").waitFor())
  const workload = yield* Workload.make(BenchCluster.addressesOf(nodes), () => BenchCluster.pidsOf(nodes))
  yield* Workload.warmUp(workload, 2)
  const load = { kind: "closed", workers, seconds, hot: false } as const
  const cpuMillis = yield* cpuOf(page)
  const before = yield* cpuMillis
  const { perSecond } = yield* workload.run(load)
  const cycleMillis = ((yield* cpuMillis) - before) / (perSecond * seconds)
  const [clickMillis] = yield* Effect.all([clicks(page, seconds), workload.run(load)], { concurrency: "unbounded" })
  yield* Effect.promise(() => page.getByRole("link", { name: "Cluster", exact: true }).click())
  const killed = nowMillis()
  yield* leader.kill("SIGKILL")
  yield* Effect.promise(() => page.locator(".node.leader", { hasNotText: leader.nodeId }).waitFor())
  return { perSecond, cycleMillis, clickMillis, leaderMillis: nowMillis() - killed } satisfies Results as Results
}, Effect.scoped)

const cpuOf = (page: Page) =>
  Effect.map(
    Effect.promise(async () => {
      const session = await page.context().newCDPSession(page)
      await session.send("Performance.enable", { timeDomain: "threadTicks" })
      return session
    }),
    (session) =>
      Effect.promise(async () => {
        const { metrics } = await session.send("Performance.getMetrics")
        return metrics.find(({ name }) => name === "TaskDuration")!.value * 1000
      })
  )

/** Switches between two pages for the duration of the load. */
const clicks = Effect.fnUntraced(function*(page: Page, seconds: number) {
  const answered = async (name: string, shown: string): Promise<number> => {
    const clicked = nowMillis()
    await page.getByRole("link", { name, exact: true }).click()
    await page.locator(shown).first().waitFor()
    return nowMillis() - clicked
  }
  const times: Array<number> = []
  for (let turn = 0; turn < seconds; turn++) {
    times.push(yield* Effect.promise(() => answered("Locks", "form[role=search]")))
    times.push(yield* Effect.promise(() => answered("Cluster", ".band")))
    yield* Effect.sleep(500)
  }
  return times
})
