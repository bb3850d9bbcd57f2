/**
 * Rejections and outages leave no grant, waiter or session without an owner. The client stays open in these tests,
 * because closing it would remove the orphans.
 */
import { assert, describe, it } from "@effect/vitest"
import { Forbidden, InvalidRequest, Unauthenticated } from "../../src/api/Problems.ts"
import type { Problem } from "../../src/api/rpc/StreamProtocol.ts"
import { proxyRejection } from "../../src/client/ClientErrors.ts"
import { makeManualEngine } from "./ManualEngine.ts"

type Engine = ReturnType<typeof makeManualEngine>

const hour = 3_600_000

const forbidden = new Forbidden({ detail: "the permission was removed" })

const ignore = () => {}

const tagsOf = (sent: ReturnType<Engine["take"]>) => sent.map(({ operation }) => operation._tag)

const rejectAll = (client: Engine, problem: Problem = proxyRejection(404)) => {
  const sent = client.take()
  for (const one of sent) client.reject(one, problem)
  client.calls.failUnauthenticated()
  return sent.length
}

/** A client whose session stays in use, because it holds the lock "other". */
const busyClient = () => {
  const client = makeManualEngine()
  const other = client.acquire("other")
  client.settle()
  return { client, other: other.lock! }
}

describe("A rejection that says nothing about the outcome", () => {
  it.each([proxyRejection(404), new Unauthenticated({ detail: "expired" }), forbidden])(
    "an acquire that was granted and then fails with $_tag is withdrawn until the cluster responds",
    (problem) => {
      const { client, other } = busyClient()
      const attempt = client.acquire("a")
      client.take().forEach(client.perform)
      client.dropResponses()
      client.reconnect()
      rejectAll(client, problem)
      rejectAll(client, problem)
      assert.deepStrictEqual([attempt.error, client.holders("a").length], [problem._tag, 1])
      client.live(1_100)
      assert.deepStrictEqual([client.holders("a"), other.state], [[], "held"])
    }
  )

  it.each([new InvalidRequest({ field: "value", detail: "too long" }), forbidden])(
    "an acquire whose only request fails with a node's $_tag is not withdrawn",
    (problem) => {
      const { client } = busyClient()
      client.acquire("a")
      rejectAll(client, problem)
      assert.deepStrictEqual(client.take(), [])
    }
  )

  it("a wait that fails with Forbidden after more than one long poll is withdrawn", () => {
    const { client, other } = busyClient()
    client.acquire("a")
    const [waiting] = client.take()
    client.perform(waiting!)
    client.dropResponses()
    for (let second = 0; second < 45; second++) {
      client.wake()
      client.live(1_000)
    }
    assert.lengthOf(client.holders("a"), 1)
    client.reject(waiting!, forbidden)
    client.settle()
    assert.deepStrictEqual([client.holders("a"), other.state], [[], "held"])
  })

  it("an owner whose permission is restored gets the lock without waiting for the backoff of its withdrawal", () => {
    const { client } = busyClient()
    client.acquire("a", { owner: "me" })
    client.take()
    client.reconnect()
    rejectAll(client, forbidden)
    rejectAll(client, forbidden)
    const next = client.acquire("a", { owner: "me" })
    client.settle()
    assert.strictEqual(next.lock?.state, "held")
  })

  it("a grant whose response is lost before the permission is removed ends with its session", () => {
    const client = makeManualEngine()
    client.acquire("a")
    client.take().forEach(client.perform)
    client.deliver()
    client.take().forEach(client.perform)
    client.dropResponses()
    client.reconnect()
    rejectAll(client, forbidden)
    rejectAll(client, forbidden)
    assert.lengthOf(client.holders("a"), 1)
    client.pass(250)
    client.wake()
    client.settle()
    assert.deepStrictEqual([client.holders("a"), client.calls.isIdle], [[], true])
  })

  it("a forbidden withdrawal is retried while its expired session lingers, and not after the session has ended", () => {
    const { client, other } = busyClient()
    client.acquire("a")
    client.take()
    client.reconnect()
    rejectAll(client, forbidden)
    client.pass(13_600)
    assert.strictEqual(other.state, "lost")
    const retries = () => {
      client.pass(1_000)
      client.calls.tick()
      return rejectAll(client, forbidden)
    }
    assert.deepStrictEqual([retries(), retries()], [1, 1])
    other.release(ignore)
    client.settle()
    assert.deepStrictEqual([retries(), retries(), client.calls.isIdle], [1, 0, true])
  })

  it("a withdrawal does not revoke the holder's grant, even if the acquire would have", () => {
    const { client } = busyClient()
    client.acquire("other", { params: { takeBackMs: 1_000 } })
    rejectAll(client)
    assert.notProperty(client.take()[0]!.operation, "takeBackMs")
  })

  it("a withdrawal that is always rejected backs off, and the session ends once it has no other use", () => {
    const { client, other } = busyClient()
    client.acquire("a")
    client.take().forEach(client.perform)
    client.dropResponses()
    client.reconnect()
    let rejected = 0
    const runBehindProxy = (seconds: number) => {
      for (let step = 0; step < 4 * seconds; step++) {
        client.pass(250)
        client.wake()
        client.calls.tick()
        for (const sent of client.take()) {
          if (sent.operation._tag === "Acquire") {
            rejected += 1
            client.reject(sent, proxyRejection(403))
          } else client.perform(sent)
        }
        client.deliver()
      }
    }
    runBehindProxy(60)
    assert.isAtMost(rejected, 15)
    assert.deepStrictEqual([client.holders("a").length, other.state, client.warnings.length], [1, "held", 1])
    other.release(ignore)
    runBehindProxy(1)
    assert.deepStrictEqual([client.holders("a"), client.calls.isIdle], [[], true])
  })

  it("later acquires use another session while a withdrawal is rejected, so that retries do not accumulate", () => {
    const { client } = busyClient()
    client.acquire("a")
    rejectAll(client)
    rejectAll(client)
    client.acquire("a")
    assert.deepStrictEqual(tagsOf(client.take()), ["OpenSession"])
  })

  it("an acquire that waits behind its owner's rejected withdrawal fails with that rejection", () => {
    const { client } = busyClient()
    client.acquire("a", { owner: "me" })
    rejectAll(client)
    const next = client.acquire("a", { owner: "me" })
    rejectAll(client)
    assert.strictEqual(next.error, "InvalidRequest")
  })

  it("a minimum hold is retried after a proxy's rejection, also while the client closes", () => {
    const client = makeManualEngine()
    const job = client.acquire("a", { atLeastMillis: hour })
    client.settle()
    job.lock!.finish(ignore)
    let isClosed = false
    client.close(() => (isClosed = true))
    rejectAll(client)
    rejectAll(client)
    assert.isFalse(isClosed)
    client.live(1_100)
    client.pass(hour - 2_000)
    assert.deepStrictEqual([isClosed, client.holders("a").length], [true, 1])
  })
})

describe("An outage that outlasts the lease", () => {
  it.each([true, false])("a release and a withdrawal take effect afterward (session still in use: %s)", (isInUse) => {
    const { client, other } = busyClient()
    client.acquire("contended", { ttlMillis: hour })
    const held = client.acquire("a")
    client.settle()
    const waiter = client.acquire("contended", { owner: "me" })
    client.settle()
    waiter.acquisition.cancel()
    held.lock!.release(ignore)
    if (!isInUse) other.release(ignore)
    client.outage(120_000)
    client.live(100)
    assert.deepStrictEqual([client.holders("a"), client.queueLength("contended")], [[], 0])
    assert.lengthOf(client.holders("other"), isInUse ? 1 : 0)
  })

  it("a lock that its holder releases within the loss notification is freed afterward", () => {
    const { client } = busyClient()
    const held = client.acquire("a")
    client.settle()
    held.lock!.onLost(() => held.lock!.release(ignore))
    client.outage(20_000)
    client.live(100)
    assert.deepStrictEqual([client.holders("a"), client.holders("other").length], [[], 1])
  })

  it("the minimum hold of finished work takes effect afterward, and the caller does not wait for it", () => {
    const client = makeManualEngine()
    const job = client.acquire("a", { atLeastMillis: hour })
    client.settle()
    let isDone = false
    job.lock!.finish(() => (isDone = true))
    client.outage(20_000)
    assert.isTrue(isDone)
    client.settle()
    client.pass(hour - 20_000)
    assert.lengthOf(client.holders("a"), 1)
  })

  it("the client stops trying to end a session an hour after its TTL", () => {
    const { client, other } = busyClient()
    other.release(ignore)
    client.outage(hour)
    assert.isFalse(client.calls.isIdle)
    client.outage(31_000)
    assert.isTrue(client.calls.isIdle)
  })

  it("a shared grant outlasts a withdrawal and a release until its last lost handle is released", () => {
    const { client } = busyClient()
    const handles = [client.acquire("a", { owner: "me" }), client.acquire("a", { owner: "me" })]
    client.settle()
    const canceled = client.acquire("a", { owner: "me" })
    client.take()
    canceled.acquisition.cancel()
    client.outage(20_000)
    for (const { lock } of handles) {
      client.live(100)
      assert.lengthOf(client.holders("a"), 1)
      lock!.release(ignore)
    }
    client.live(100)
    assert.deepStrictEqual(client.holders("a"), [])
  })
})

describe("A retried OpenSession", () => {
  it("the session of the superseded attempt is ended, but a duplicated response ends nothing", () => {
    const client = makeManualEngine()
    const attempt = client.acquire("a")
    const [late] = client.take()
    client.reconnect()
    client.settle()
    client.calls.receive([{ _tag: "SessionOpened", id: 0, session: attempt.lock!.grant.session.id! }])
    client.perform(late!)
    client.deliver()
    const sent = client.take()
    sent.forEach(client.perform)
    assert.deepStrictEqual([tagsOf(sent), client.holders("a").length], [["EndSession"], 1])
  })
})

describe("A failover with many waiters", () => {
  it("a pooled connection gets 16 waiters at once and the others at 200 per second, but a release at once", () => {
    const { client, other } = busyClient()
    for (let count = 0; count < 500; count++) client.acquire("other")
    client.settle()
    other.release(ignore)
    client.take()
    client.reconnect(true)
    assert.deepStrictEqual(tagsOf(client.take()), ["Release", ...Array(16).fill("Acquire")])
    const perSecond = [1, 2, 3].map(() => {
      client.pass(1_000)
      client.calls.tick()
      return client.take().length
    })
    assert.deepStrictEqual(perSecond, [200, 200, 84])
  })
})
