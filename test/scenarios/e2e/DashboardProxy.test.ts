/**
 * The dashboard in a real browser, under a path prefix of a real proxy whose upstream node restarts.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer, Scope } from "effect"
import { FencingToken, LockName } from "../../../src/lock/Identifiers.ts"
import { EventLog } from "../../../src/node/EventLog.ts"
import * as HttpTestServer from "../../ports/http/HttpTestServer.ts"
import * as Browser from "../../support/Browser.ts"
import { waitForText } from "../../support/Browser.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { has } from "../../support/Prerequisite.ts"
import * as Nginx from "../../support/servers/Nginx.ts"

/** A node that keeps its port across restarts. */
const makeNode = Effect.gen(function*() {
  const [port = 0] = yield* freePorts(1)
  const eventLog = new EventLog(100, 9)
  const grant = (index: number, name: string) => {
    eventLog.add(index, [{
      kind: "granted",
      lock: LockName.make(name),
      label: "ann",
      owner: "",
      mode: "exclusive",
      token: FencingToken.make(index),
      reason: null,
      millis: 0,
      queueLength: 0,
      wallMillis: Date.UTC(2026, 0, 31)
    }])
    eventLog.wake()
  }
  const start = Effect.gen(function*() {
    const scope = yield* Effect.acquireRelease(Scope.make(), (scope) => Scope.close(scope, Exit.void))
    yield* Layer.buildWithScope(HttpTestServer.layer({ eventLog, port, ready: true }), scope)
    return Scope.close(scope, Exit.void)
  })
  return { address: `127.0.0.1:${port}`, grant, start }
})

describe.runIf(has("nginx", Browser.program))("The dashboard behind nginx", () => {
  it.live("the dashboard works under a path prefix, including the API reference and its request form", () =>
    Effect.gen(function*() {
      const node = yield* makeNode
      yield* Effect.asVoid(node.start)
      const nginx = yield* Nginx.start({ upstreams: [node.address], location: "/holdfast/" })
      const { errors, page } = yield* Browser.open(`http://${nginx}/holdfast/`)
      yield* waitForText(page, "#nodes", /node1/)
      yield* Effect.promise(() => page.getByRole("link", { name: "Locks", exact: true }).click())
      yield* waitForText(page, "main", /any part|Name/)

      yield* Effect.promise(() => page.getByRole("link", { name: "HTTP API" }).click())
      yield* waitForText(page, "body", /\/v1\/sessions\/renew/)
      const sent = page.waitForRequest((request) => request.url().endsWith("/cluster/status"))
      yield* Effect.promise(() => page.goto(`http://${nginx}/holdfast/docs#cluster.status`))
      // Changing only the fragment does not reload the page.
      yield* Effect.promise(() => page.reload())
      yield* Effect.promise(() => page.getByRole("button", { name: "Send" }).click())
      assert.strictEqual((yield* Effect.promise(() => sent)).url(), `http://${nginx}/holdfast/cluster/status`)
      yield* Effect.promise(() => page.getByRole("link", { name: "Cluster" }).click())
      yield* waitForText(page, "#nodes", /node1/)
      yield* Effect.promise(() => page.goto(`http://${nginx}/holdfast/problems/lock-held`))
      yield* waitForText(page, "body", /waitMs/)
      assert.deepStrictEqual(errors, [])
    }).pipe(Effect.scoped))

  it.live("the dashboard resumes its event stream after the proxy has returned 502", () =>
    Effect.gen(function*() {
      const node = yield* makeNode
      const stop = yield* node.start
      const more = "proxy_buffering off;"
      const nginx = yield* Nginx.start({ upstreams: [node.address], location: "/holdfast/", more })
      const { subscribed, page } = yield* Browser.open(`http://${nginx}/holdfast/`)
      yield* subscribed
      node.grant(10, "before")
      yield* waitForText(page, "#feed", /granted before/)

      const badGateway = page.waitForResponse((response) =>
        response.url().includes("/v1/events") && response.status() === 502
      )
      yield* stop
      yield* Effect.promise(() => badGateway)
      node.grant(11, "meanwhile")
      yield* Effect.asVoid(node.start)
      yield* waitForText(page, "#feed", /granted meanwhile.*granted before/s)
      node.grant(12, "after")
      yield* waitForText(page, "#feed", /granted after.*granted meanwhile.*granted before/s)
      assert.strictEqual(yield* Effect.promise(() => page.locator("#feed li", { hasText: "granted" }).count()), 3)
    }).pipe(Effect.scoped))
})
