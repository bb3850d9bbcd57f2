/**
 * Enforces the manual's table of delays in every situation in which a quorum works. `delays.txt` records the results,
 * so that the diff of a change shows what it trades. `npx vitest run test/client/manager --update` rewrites it.
 */
import { readFileSync } from "node:fs"
import { beforeAll, expect, it } from "vitest"
import {
  clients,
  keysOf,
  limitMillis,
  placements,
  proxies,
  simulate,
  type Situation,
  topologies
} from "./Situations.ts"

/** The worst outcome of one kind of client, over all placements of the faults. */
interface Cell {
  readonly client: Situation["client"]
  readonly worst: Situation
  readonly delayMillis: number
  readonly dials: number
  readonly losses: number
}

interface Row extends Pick<Situation, "proxy" | "topology"> {
  readonly faulty: number
  readonly cells: ReadonlyArray<Cell>
}

/** With one seed, the placements cover every order in which a client meets the faults. More seeds vary the jitter. */
const situationsOf = (faulty: number) =>
  [3, 5].filter((nodes) => 2 * faulty < nodes).flatMap((nodes) => placements(nodes, faulty)).flatMap((placement) =>
    Array.from({ length: [12, 2, 1][faulty]! }, (_, at) => ({ placement, seed: 1_235 + 104_729 * at }))
  )

const measure = (proxy: Row["proxy"], topology: Row["topology"], faulty: number): Row => {
  const cells = keysOf(clients).map((client): Cell => {
    const outcomes = situationsOf(faulty).map((each) => {
      const situation = { ...each, client, proxy, topology }
      return { ...simulate(situation), situation }
    })
    const { delayMillis, situation } = outcomes.reduce((a, b) => b.delayMillis > a.delayMillis ? b : a)
    const dials = Math.max(...outcomes.map((outcome) => outcome.dials))
    return { client, worst: situation, delayMillis, dials, losses: outcomes.filter(({ isLost }) => isLost).length }
  })
  return { proxy, topology, faulty, cells }
}

const titles: Record<Situation["client"], string> = {
  "first call": "A first call",
  "short wait": "A first call",
  "after idling": "A call after an idle period",
  "after freezes": "A call after the process was frozen and lost its connections",
  "holder": "A holder's renewal",
  "waiter": "A waiter's grant",
  "busy": "A busy client's call"
}

/** The manual's bound, or null where the manual states that none holds. */
const boundMillisOf = (page: string, { faulty, proxy, topology }: Row, { client }: Cell): number | null => {
  if (topology === "one dual-stack name" || (proxy === "ignores" && faulty > 0)) return null
  const line = page.split("\n").find((each) => each.startsWith(`| ${titles[client]} |`))!
  return 1_000 * Number(line.split("|")[2 + (proxy === "ignores" ? 3 : faulty)])
}

let rows: ReadonlyArray<Row>

beforeAll(() => {
  rows = keysOf(proxies).flatMap((proxy) =>
    keysOf(topologies).flatMap((topology) => [0, 1, 2].map((faulty) => measure(proxy, topology, faulty)))
  )
}, 600_000)

it("while a quorum works, no client is delayed beyond the manual's table or loses its lock", () => {
  const page = readFileSync(new URL("../../../docs/internals/connection-manager.md", import.meta.url), "utf8")
  const violations = rows.flatMap((row) =>
    row.cells.filter((cell) => {
      const boundMillis = boundMillisOf(page, row, cell)
      return boundMillis !== null && !(cell.delayMillis <= boundMillis && cell.losses === 0)
    })
  )
  expect(violations).toEqual([])
})

it("the worst delays and the counts of dials equal their record", async () => {
  const format = ({ delayMillis, dials, losses }: Cell) =>
    `${delayMillis >= limitMillis ? "-" : (delayMillis / 1_000).toFixed(1)}/${dials}${losses > 0 ? "!" : ""}`
  const line = (head: string, cells: ReadonlyArray<string>) =>
    `${head.padEnd(32)}${cells.map((cell) => cell.padStart(15)).join("")}\n`
  const text = [
    "The worst delay in seconds / the most dials. A dash is a minute or more, and ! marks a lost lock.\n\n",
    line("proxy, addresses, faulty nodes", keysOf(clients)),
    ...rows.map(({ cells, faulty, proxy, topology }) => line(`${proxy}, ${topology}, ${faulty}`, cells.map(format)))
  ]
  await expect(text.join("")).toMatchFileSnapshot("delays.txt")
})
