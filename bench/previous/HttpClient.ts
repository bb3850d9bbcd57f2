/**
 * A hand-written HTTP client that renews 300 sessions in one loop. Like the manual's clients, it renews after a third
 * of the TTL, and counts a lease as lost after 90% of it.
 */
import { Effect } from "effect"
import { request } from "../../test/support/Http.ts"
import { relayTo } from "../../test/support/Relay.ts"
import { Tally } from "./Tally.ts"

const sessionCount = 300
const ttlMs = 30_000

export const renewInTurn = Effect.fnUntraced(function*(port: number) {
  const [relay, tally] = [yield* relayTo(port), new Tally()]
  const post = (path: string, body: object) =>
    Effect.orDie(request("POST", `http://127.0.0.1:${relay.port}/v1/${path}`, body))
  const open = Effect.gen(function*() {
    const openedAt = performance.now()
    return { openedAt, session: (yield* post("sessions", { ttlMs })).body["session"] }
  })
  for (const { openedAt, session } of yield* Effect.replicateEffect(open, sessionCount)) {
    yield* Effect.sleep(Math.max(0, openedAt + ttlMs / 3 - performance.now()))
    const renewal = post("sessions/renew", { session })
    yield* tally.call(Effect.map(renewal, ({ status }) => status === 200 ? null : `status ${status}`))
    if (performance.now() - openedAt > 0.9 * ttlMs) tally.losses.push("the lease ended before its renewal")
  }
  return tally.figures(relay.connections().accepted)
})
