/**
 * The commands that acquire, release and inspect locks, against a real node: their text and JSON output, and the exit
 * code of each failure.
 */
import { assert, layer } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import type { ClientRequest } from "node:http"
import { request } from "../support/Http.ts"
import { outputSync } from "../support/Process.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfast } from "./support/running.ts"

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("Lock commands", (it) => {
  const call = (...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => holdfast(...args, `--nodes=${rpc}`))
  const json = (...args: ReadonlyArray<string>) =>
    Effect.map(call(...args, "--json"), ({ code, stderr, stdout }) => {
      assert.strictEqual(code, 0, stderr)
      return JSON.parse(stdout)
    })
  const codeOf = (...args: ReadonlyArray<string>) => Effect.map(call(...args), ({ code }) => code)

  it.effect("acquire, check, renew and release work in sequence", () =>
    Effect.gen(function*() {
      const grant = yield* json("acquire", "kept", "--ttl=1m", "--label=me")
      assert.deepInclude(grant, { name: "kept", mode: "exclusive", ttlMs: 60_000 })
      const { session, token } = grant
      assert.deepStrictEqual(yield* json("check", "kept", `${token}`), { valid: true })
      assert.deepInclude(yield* json("renew", `--session=${session}`), { ttlMs: 60_000 })
      const release = ["release", "kept", `--session=${session}`, `--token=${token}`]
      assert.deepStrictEqual(yield* json(...release), { released: true })
      const { code, stdout } = yield* call("check", "kept", `${token}`)
      assert.deepStrictEqual([code, stdout], [74, `Token ${token} does not belong to a current holder of "kept".`])
    }))

  it.effect("no request has the session ID in its URL", () =>
    Effect.gen(function*() {
      const urls: Array<string> = []
      const note = (message: unknown) => urls.push((message as { readonly request: ClientRequest }).request.path)
      yield* Effect.acquireRelease(
        Effect.sync(() => subscribe("http.client.request.start", note)),
        () => Effect.sync(() => unsubscribe("http.client.request.start", note))
      )
      const { session, token } = yield* json("acquire", "noted", "--ttl=1m")
      yield* json("renew", `--session=${session}`)
      yield* json("release", "noted", `--session=${session}`, `--token=${token}`)
      yield* call("acquire", "kept", "--ttl=1m", "--wait=0")
      assert.isAbove(urls.filter((url) => url.includes("/v1/sessions/renew")).length, 1)
      assert.deepStrictEqual(urls.filter((url) => url.includes(session)), [])
    }))

  it.effect("acquire and release work in a session whose sequence numbers came from a clock running ahead", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const later = (yield* Clock.currentTimeMillis) + 3_600_000
      const { session } = yield* json("acquire", "far", "--ttl=1m")
      const old = { session, owner: "old", seq: later * 1000, seqDone: (later - 600_000) * 1000 }
      const { body: { token } } = yield* request("POST", `http://${http}/v1/locks/near/acquire`, old)
      assert.isNumber(token)
      assert.isNumber((yield* json("acquire", "next", `--session=${session}`)).token)
      assert.strictEqual(yield* codeOf("release", "near", `--session=${session}`, `--token=${token}`), 0)
    }))

  it.effect("acquire --shell quotes the variables for a POSIX shell", () =>
    Effect.gen(function*() {
      const name = `it's "a" $HOME \`x\``
      const { stdout } = yield* call("acquire", name, "--ttl=1m", "--shell")
      const echo = `${stdout}\nprintf '%s|%s|%s' "$HOLDFAST_LOCK" "$HOLDFAST_TOKEN" "$HOLDFAST_SESSION"`
      const [lock, token, session] = outputSync("/bin/sh", ["-c", echo]).split("|")
      assert.strictEqual(lock, name)
      assert.strictEqual(yield* codeOf("release", name, `--session=${session}`, `--token=${token}`), 0)
    }))

  it.effect("a failed acquire --shell prints commands that unset the variables and fail", () =>
    Effect.gen(function*() {
      yield* json("acquire", "evaluated", "--ttl=1m")
      const cases = [[75, "--wait=0"], [74, "--session=unknown"], [64, "--no-such-flag"]] as const
      for (const [code, flag] of cases) {
        const { stdout } = yield* call("acquire", "evaluated", "--ttl=1m", "--shell", flag)
        const script = `HOLDFAST_LOCK=old; HOLDFAST_TOKEN=1; HOLDFAST_SESSION=old; eval "$1"
          echo "$?\${HOLDFAST_LOCK-}\${HOLDFAST_TOKEN-}\${HOLDFAST_SESSION-}"`
        assert.strictEqual(outputSync("/bin/sh", ["-c", script, "sh", stdout]), `${code}\n`)
      }
    }))

  it.effect("acquire requires --ttl for a new session, and acquires nothing without it", () =>
    Effect.gen(function*() {
      assert.deepInclude(yield* call("acquire", "no-ttl"), {
        code: 64,
        stderr:
          "a new session needs --ttl, such as --ttl 10m: nothing renews the lock, so the TTL must outlast the work"
      })
      assert.isEmpty((yield* json("history", "no-ttl")).history)
    }))

  it.effect("a missing session or token is a usage error", () =>
    Effect.gen(function*() {
      for (
        const [what, ...command] of [
          ["session", "release", "kept", "--token=1"],
          ["session", "release", "kept"],
          ["token", "release", "kept", "--session=mine"],
          ["session", "renew"]
        ]
      ) {
        const { code, stderr } = yield* call(...command)
        const variable = `HOLDFAST_${what?.toUpperCase()}`
        const expected = `no ${what} given: use --${what} or set ${variable}, as \`holdfast acquire --shell\` does`
        assert.deepStrictEqual([code, stderr], [64, expected])
      }
    }))

  it.effect("two acquires in one session exclude each other, unless they have the same --owner", () =>
    Effect.gen(function*() {
      const { session } = yield* json("acquire", "steps", "--ttl=1m")
      const inSession = [`--session=${session}`, "--wait=0"]
      assert.strictEqual(yield* codeOf("acquire", "steps", ...inSession), 75)
      const owned = json("acquire", "owned", "--owner=me", ...inSession)
      assert.strictEqual((yield* owned).token, (yield* owned).token)
      // A failure does not release the grant that the owner already had.
      assert.strictEqual(yield* codeOf("acquire", "owned", "--owner=me", "--ttl=2d", ...inSession), 64)
      assert.strictEqual(yield* codeOf("acquire", "owned", ...inSession), 75)
    }))

  it.effect("--ttl extends the TTL of an existing session, and never shortens it", () =>
    Effect.gen(function*() {
      const { session } = yield* json("acquire", "mine", "--ttl=1m")
      const acquire = (name: string, ttl: string) => ["acquire", name, `--session=${session}`, `--ttl=${ttl}`]
      assert.deepInclude(yield* json(...acquire("shorter", "5s")), { ttlMs: 60_000 })
      assert.deepInclude(yield* json(...acquire("longer", "10m")), { ttlMs: 600_000 })
      assert.strictEqual(yield* codeOf(...acquire("invalid", "2d")), 64)
      assert.isEmpty((yield* json("explain", "invalid")).holders)
    }))

  it.effect("a session ID may start with a dash", () =>
    Effect.gen(function*() {
      const gone = [74, "the session has ended, and all its locks are lost"]
      for (const command of [["renew"], ["acquire", "kept", "--wait", "0"]]) {
        const { code, stderr } = yield* call(...command, "--session", "-v1sGq-h")
        assert.deepStrictEqual([code, stderr], gone)
      }
      assert.match((yield* call("renew", "--session", "--help")).stdout, /Restart a session's TTL/)
      assert.match((yield* call("renew", "--session", "--json")).stderr, /Missing value for flag --session/)
    }))

  it.effect("each kind of failure has its own exit code", () =>
    Effect.gen(function*() {
      const { session, token } = yield* json("acquire", "taken", "--ttl=1m", "--label=the other", "--owner=")
      const now = yield* call("acquire", "taken", "--ttl=1m", "--wait=0")
      assert.deepStrictEqual([now.code, now.stderr], [75, `"taken" is held by the other (token ${token})`])
      const late = yield* call("acquire", "taken", "--ttl=1m", "--wait=100ms")
      const who = `holdfast: "taken" is held by the other (token ${token})`
      assert.deepStrictEqual([late.code, late.stderr], [75, `${who}\n"taken" was not granted in time`])
      assert.strictEqual(yield* codeOf("acquire", "taken", "--wait=0", "--session=unknown"), 74)
      assert.strictEqual(yield* codeOf("acquire", "free", "--wait=0", "--session="), 74)
      assert.strictEqual(yield* codeOf("acquire", "taken", "--shared", "--owner=", `--session=${session}`), 1)
      assert.strictEqual(yield* codeOf("release", "taken", `--session=${session}`, `--token=${token + 1}`), 74)
      assert.strictEqual(yield* codeOf("renew", "--session=unknown"), 74)
      for (
        const invalid of [
          ["acquire", "", "--ttl=1m"],
          ["acquire", "a", "--ttl=1ms"],
          ["acquire", "a", "--ttl=15"],
          ["check", "a", "x"]
        ]
      ) {
        assert.strictEqual(yield* codeOf(...invalid), 64, invalid.join(" "))
      }
      const span = "--ttl must be a duration from 1s to 1d, such as 15s"
      assert.strictEqual((yield* call("acquire", "a", "--ttl=10ms")).stderr, span)
      const { rpc } = yield* RealNode.RealNode
      const stderrFor = (ttl: string) =>
        Effect.map(holdfast("run", `--nodes=${rpc}`, "a", `--ttl=${ttl}`, "--", "true"), ({ stderr }) => stderr)
      assert.strictEqual(yield* stderrFor("2d"), span)
      assert.strictEqual(yield* stderrFor("0"), "--ttl must be a duration above 0, such as 15s")
      assert.match((yield* call("acquire", "a", "--permits=x")).stderr, /"x"\. Expected: a number\n/)
      assert.match((yield* call("acquire", "a", "--permits=1.5")).stderr, /"1\.5"\. Expected: a whole number\n/)
      // An invalid request is rejected immediately, not reported as an unknown outcome.
      const rejectionOf = (...args: ReadonlyArray<string>) =>
        Effect.map(call(...args), ({ code, stderr }) => [code, stderr.split(" must be ")[0]])
      assert.deepStrictEqual(yield* rejectionOf("acquire", "a", "--ttl=1m", "--permits=10001"), [64, "`permits`"])
      assert.match(
        (yield* call("acquire", "a", "--permits=0")).stderr,
        /--permits: "0"\. Expected: a whole number above 0/
      )
      assert.deepStrictEqual(yield* rejectionOf("free", "taken", "--within=100d"), [64, "--within"])
      assert.deepStrictEqual(yield* rejectionOf("free", "taken", `--reason=${"x".repeat(513)}`), [64, "`reason`"])
      // The sessions of the failed acquires have ended.
      const { locks } = yield* json("locks", "taken")
      assert.deepInclude(locks[0], { name: "taken", queueLength: 0 })
    }))

  it.effect("free --now needs no --yes without a terminal, and lists the other locks that the holder loses", () =>
    Effect.gen(function*() {
      const { session } = yield* json("acquire", "forced/a", "--ttl=1m")
      yield* json("acquire", "forced/b", `--session=${session}`)
      assert.strictEqual(yield* codeOf("free", "forced/a", "--now", "--session"), 64)
      const { code, stdout } = yield* call("free", "forced/a", "--now")
      assert.strictEqual(code, 0)
      assert.include(stdout, `The holder also loses these locks: "forced/b".`)
    }))

  it.effect("`locks` filters by prefix, honors --limit and prints a table", () =>
    Effect.gen(function*() {
      for (const name of ["list/a", "list/b", "list/c"]) {
        yield* json("acquire", name, "--ttl=1m", "--label=lister", "--owner=")
      }
      const namesOf = ({ locks }: { readonly locks: ReadonlyArray<{ readonly name: string }> }) =>
        locks.map(({ name }) => name)
      const all = yield* json("locks", "list/")
      assert.deepStrictEqual([namesOf(all), all.more], [["list/a", "list/b", "list/c"], false])
      const some = yield* json("locks", "list/", "--limit=2")
      assert.deepStrictEqual([namesOf(some), some.more], [["list/a", "list/b"], true])
      const { stdout } = yield* call("locks", "list/")
      const [header = "", first = ""] = stdout.split("\n")
      assert.match(header, /^lock +mode +holder +token +held +expires in +waiting$/)
      assert.match(first, /^list\/a +exclusive +lister +\d+ +\S+ +\d+s +0$/)
      assert.include((yield* call("locks", "none/")).stdout, "No lock with the prefix none/")
    }))

  it.effect("control characters in names, labels and owners are escaped", () =>
    Effect.gen(function*() {
      const name = "odd\u001b[2J\nforged"
      yield* json("acquire", name, "--ttl=1m", "--label=\u009b2Jann\rx", "--owner=\u202ey")
      const shown = String.raw`odd\u001b[2J\nforged`
      const who = String.raw`\u009b2Jann\u000dx/\u202ey`
      for (const args of [["locks", "odd"], ["explain", name], ["history", name]]) {
        const { stdout } = yield* call(...args)
        assert.include(stdout, args[0] === "history" ? who : shown)
        assert.notMatch(stdout, /^forged|[\r\u009b\u202e]/m)
      }
      assert.include((yield* call("explain", name)).stdout, who)
      const script = yield* call("locks", "odd", "--json")
      assert.notMatch(script.stdout, /[\u007f-\u009f\u202e]/)
      const { holders: [holder], name: reported } = JSON.parse(script.stdout).locks[0]
      assert.deepInclude({ ...holder, reported }, { label: "\u009b2Jann\rx", owner: "\u202ey", reported: name })
      const { rpc } = yield* RealNode.RealNode
      const ran = yield* holdfast("run", `--nodes=${rpc}`, name, "--wait=0", "--", "true")
      assert.strictEqual(ran.code, 75)
      assert.include(ran.stderr, String.raw`is held by \u009b2Jann\u000dx (token`)
    }))

  it.effect("`explain` counts the permits taken, not the holders", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      yield* request("POST", `http://${http}/v1/locks/gpus/acquire`, { ttlMs: 60_000, permits: 8, take: 6 })
      assert.match((yield* call("explain", "gpus")).stdout, /^gpus: 6 of 8 permits are taken; no waiters$/m)
    }))

  it.effect("a prefix with * is taken literally, and gets a hint if nothing matches", () =>
    Effect.gen(function*() {
      const stderr = "holdfast: * is not a wildcard in a prefix. Did you mean starred/?"
      for (const command of ["locks", "losses"]) {
        assert.deepInclude(yield* call(command, "starred/*"), { code: 0, stderr })
      }
      yield* json("acquire", "starred/*", "--ttl=1m")
      assert.deepInclude(yield* call("locks", "starred/*"), { code: 0, stderr: "" })
    }))

  it.effect("`explain` shows holders, waiters and revocation notices", () =>
    Effect.gen(function*() {
      assert.strictEqual((yield* call("explain", "unused")).stdout, "unused: free")
      yield* json("acquire", "wanted", "--ttl=1m", "--label=holder", "--owner=")
      const waits = yield* Effect.forkChild(call("acquire", "wanted", "--ttl=1m", "--label=waiter", "--owner="))
      let explained = yield* json("explain", "wanted")
      while (explained.queueLength === 0) explained = yield* json("explain", "wanted")
      assert.deepInclude(explained.queue[0], { position: 1, label: "waiter" })
      const { stdout } = yield* call("explain", "wanted")
      assert.match(stdout, /^wanted: held, exclusive; 1 waiting$/m)
      assert.match(stdout, /^holder +exclusive/m)
      assert.match(stdout, /^waiting +position +mode +waited +times out in +estimated wait$/m)
      assert.match(stdout, /^waiter +1 +exclusive/m)
      yield* call("free", "wanted", "--reason=it hangs")
      assert.match((yield* call("explain", "wanted")).stdout, /^\S+ is force-releasing token \d+ in 1m.*: it hangs$/m)
      waits.interruptUnsafe()
    }))
})
