/**
 * `holdfast` in real shell scripts: pipes, `eval`, `nohup` and inherited file descriptors.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { request } from "../support/Http.ts"
import { runProgram } from "../support/Process.ts"
import { compileCache, launcher, sourceLauncher } from "../support/Program.ts"
import { tempDir } from "../support/TempDir.ts"
import { blocksOf } from "../system/manual/Pages.ts"
import { asNumber, canBeNumbered, hasProcFs } from "./support/Processes.ts"
import * as RealNode from "./support/RealNode.ts"

const root = join(import.meta.dirname, "../..")

/** A generous timeout, for processes on a busy machine. */
const slow = 90_000

/** Runs a script in a temporary directory, with `holdfast` on the PATH. */
const bash = Effect.fnUntraced(function*(script: string) {
  const { rpc } = yield* RealNode.RealNode
  const cwd = yield* tempDir
  symlinkSync(launcher, join(cwd, "holdfast"))
  const path = `${cwd}:${join(root, "node_modules/.bin")}:${process.env["PATH"]}`
  const env = { PATH: path, HOLDFAST_NODES: rpc, LAUNCHER: sourceLauncher, NODE_COMPILE_CACHE: compileCache }
  const { code, stderr, stdout } = yield* runProgram("bash", ["--norc", "-c", script], "", { cwd, env })
  return { cwd, code, out: stdout + stderr }
})

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast in shell scripts", (it) => {
  it.effect("a long output is not truncated if its reader is slow", () =>
    Effect.gen(function*() {
      const { http } = yield* RealNode.RealNode
      const { body: { session } } = yield* request("POST", `http://${http}/v1/sessions`, { ttlMs: 60_000 })
      const acquire = (n: number) =>
        request("POST", `http://${http}/v1/locks/long-${n}/acquire`, { session, value: "x".repeat(4_000) })
      yield* Effect.forEach(Array.from({ length: 60 }, (_, n) => n), acquire, { concurrency: 20, discard: true })
      const { cwd } = yield* bash("holdfast locks long- --json | (sleep 2; cat) > all")
      assert.lengthOf(JSON.parse(readFileSync(join(cwd, "all"), "utf8")).locks, 60)
    }), slow)

  it.effect("a command exits with 1 if its output cannot be written", () =>
    Effect.gen(function*() {
      const { code, out } = yield* bash("holdfast locks > /dev/full")
      assert.deepStrictEqual([code, out.split(":", 2).join()], [1, "holdfast, cannot write the output"])
    }), slow)

  it.effect(
    "`run` needs no --, and passes its own flags after the command to the command",
    () =>
      Effect.gen(function*() {
        const { out } = yield* bash(`
        exec 2>&1
        holdfast run bare --wait 0 sh -c 'echo "$@"' sh -la --quiet
        holdfast run bare echo a --shared; echo $?`)
        assert.strictEqual(out, "-la --quiet\na --shared\n0\n")
      }),
    slow
  )

  it.effect(
    "an unset lock name, or one that ends with a carriage return, is a usage error",
    () =>
      Effect.gen(function*() {
        const { out } = yield* bash(String.raw`
        exec 2>&1
        holdfast run $UNSET -- nice echo ran; echo $?
        holdfast run $'a\r' -- echo ran; echo $?
        holdfast run -l b -l $'a\r' -- echo ran; echo $?
        holdfast acquire $'a\r'; echo $?`)
        assert.deepStrictEqual(out.match(/^(\d+|ran)$/gm), ["64", "64", "64", "64"])
        assert.lengthOf(out.match(/does not end with a carriage return/g) ?? [], 3)
        assert.notInclude(out, "\r")
      }),
    slow
  )

  it.effect("`run` names the missing interpreter of a script with CRLF line endings", () =>
    Effect.gen(function*() {
      const { out } = yield* bash(String.raw`
        printf '#!/bin/sh\r\necho ran\r\n' > job; chmod +x job
        holdfast run crlf -- ./job; echo $?
        trap '' HUP; holdfast run -l crlf -- job; echo $?`)
      const problem = String.raw`job: its interpreter "/bin/sh\r" was not found. The script has CRLF line endings`
      assert.match(out, /^127\n127\n/)
      for (const path of ["./", ""]) assert.include(out, `holdfast: ${path}${problem}`)
    }), slow)

  it.effect.runIf(hasProcFs && canBeNumbered)(
    "`run` names a process that it cannot kill, and keeps the lock until that process has ended",
    () =>
      Effect.gen(function*() {
        const { out } = yield* bash(`
        job='echo $$ > pid; exec setpriv --reuid 12345 sleep 80'
        setpriv --bounding-set=-kill holdfast run survived --ttl 3s -- sh -c "setsid sh -c '$job'" 2> errors &
        until grep -qs '^Name:.sleep' /proc/$(cat pid 2> /dev/null)/status; do sleep 0.05; done
        kill $!
        until grep -q 'cannot stop' errors; do sleep 0.05; done
        holdfast run survived --wait 0 --quiet -- true; echo $?
        kill -9 $(cat pid); wait $!; echo $?
        holdfast run survived --wait 0 --quiet -- true; echo $?; cat errors`)
        assert.match(out, /^75\n143\n0\n[^]*holdfast: cannot stop sleep \(PID \d+\)\. The lock is kept/)
      }),
    slow
  )

  it.effect("commands connect to the nodes directly even if HTTP_PROXY is set", () =>
    Effect.gen(function*() {
      const proxy = "NODE_USE_ENV_PROXY=1 HTTP_PROXY=http://127.0.0.1:9 http_proxy=http://127.0.0.1:9"
      const { code, out } = yield* bash(`${proxy} holdfast acquire direct --ttl 1m --wait 0`)
      assert.strictEqual(code, 0, out)
    }), slow)

  it.effect.runIf(canBeNumbered)(
    "a user without a passwd entry can force-release a lock",
    () =>
      Effect.gen(function*() {
        const { code, out } = yield* bash(`
        holdfast acquire numbered --ttl 1m > /dev/null
        ${asNumber} holdfast free numbered --now`)
        assert.strictEqual(code, 0, out)
      }),
    slow
  )

  it.effect(
    "`watch` exits with 141 when its pipe is closed, even without further events",
    () =>
      Effect.gen(function*() {
        const { out } = yield* bash(`holdfast watch quiet --json | head -1; echo "\${PIPESTATUS[0]}"`)
        assert.match(out, /^\{.*"event":"at"\}\n141\n$/)
      }),
    slow
  )

  it.effect(
    "a failed acquire ends a script under `set -e`, and keeps HOLDFAST_SESSION",
    () =>
      Effect.gen(function*() {
        const { code, out } = yield* bash(`
          export HOLDFAST_SESSION=of-others HOLDFAST_TOKEN=1 HOLDFAST_NODES=127.0.0.1:9
          trap 'echo "$HOLDFAST_SESSION \${HOLDFAST_TOKEN-}"' EXIT
          set -e; eval "$(holdfast acquire taken --ttl 1m --wait 0 --shell 2> /dev/null)"
          echo "goes on"`)
        assert.deepStrictEqual([code, out], [69, "of-others \n"])
      }),
    slow
  )

  it.effect(
    "in the manual's form, a step whose acquire fails or is killed does not release its parent's lock",
    () =>
      Effect.gen(function*() {
        const lines = blocksOf("reference/cli").find((block) => block.includes("--shell"))!
        const { out } = yield* bash(`
        cat > step <<'EOF'\n${lines.replace("--wait 1m", "--wait 0")}EOF
        mkdir killed; printf '#!/bin/sh\n[ $1 != acquire ] || kill -9 $$\nexec ./holdfast "$@"' > killed/holdfast
        printf '%s\n' '#!/bin/sh' 'sh step; echo $?; PATH=killed:$PATH sh step; echo $?' \\
          'holdfast check deploy $HOLDFAST_TOKEN > /dev/null; echo $?' > deploy.sh
        chmod +x deploy.sh killed/holdfast
        sh step 2> /dev/null`)
        assert.match(out, /^75\n137\n0\nReleased "deploy"/m)
      }),
    slow
  )

  it.effect.runIf(hasProcFs)(
    "a signal that was ignored at startup stays ignored in both `run` and its command",
    () =>
      Effect.gen(function*() {
        const job = `sh -c 'touch up; until [ -e go ]; do sleep 0.05; done; grep SigIgn /proc/self/status'`
        const sendHangup = "until [ -e up ]; do sleep 0.05; done; kill -HUP $!; sleep 0.5; touch go; wait $!; echo $?"
        const [ignoring, underNohup, plain] = yield* Effect.all([
          bash(`trap '' HUP; holdfast run ignoring -- ${job} & ${sendHangup}`),
          // Simulates `nohup` in a terminal, where stdin is the only evidence.
          bash(`node "$LAUNCHER" run nohup -- ${job} 0> /dev/null & ${sendHangup}`),
          bash(`holdfast run plain -- ${job} & ${sendHangup}`)
        ], { concurrency: 3 })
        assert.match(ignoring.out, /^SigIgn:\s*0*[13579bdf]\n0\n$/)
        assert.match(underNohup.out, /^SigIgn:\s*0*1\n0\n$/)
        assert.strictEqual(plain.out, "129\n")
      }),
    slow
  )

  it.effect.runIf(hasProcFs)(
    "the command inherits exactly the descriptors that the script opened",
    () =>
      Effect.gen(function*() {
        // A pipe with both ends open, like the `make` jobserver's.
        const { cwd, out } = yield* bash(`
        exec 3> three 7> seven 8<> <(:) 9>&8
        list='echo hello >&7; echo token >&9; read token <&8; echo $token; echo /proc/self/fd/*'
        sh -c "$list"; holdfast run files -- sh -c "$list"; exit`)
        const [, plain, , underLock] = out.split("\n")
        assert.strictEqual(underLock, plain)
        assert.include(out, "token\n")
        assert.strictEqual(readFileSync(join(cwd, "seven"), "utf8"), "hello\nhello\n")
      }),
    slow
  )

  it.effect.runIf(hasProcFs)(
    "the command inherits descriptors below, between and above those of Node",
    () =>
      Effect.gen(function*() {
        const sets = ["16 17", "3 18", "21", "3 22", "$(seq 3 15) 17", "$(seq 3 30) 49", "$(seq 3 2 41) 200"]
        // Without `node`, dash would add the descriptor of the launcher if the numbers up to 15 are taken.
        const { out } = yield* bash(`
        list='cd /proc/$$/fd; echo *'
        for set in ${sets.map((set) => `"${set}"`).join(" ")}; do (
          for fd in $set; do eval "exec $fd> file-$fd"; done
          sh -c "$list" >> plain; node holdfast run numbers -- sh -c "$list" >> under-lock
        ) done
        wc -l < plain; diff plain under-lock`)
        assert.strictEqual(out, `${sets.length}\n`)
      }),
    slow
  )

  // Node reads NODE_EXTRA_CA_CERTS in another thread, so the number of such a file can be reused at any time.
  it.effect.runIf(hasProcFs)(
    "the command does not inherit a file that Node has opened after its start",
    () =>
      Effect.gen(function*() {
        const { out } = yield* bash(`
        echo 'require("node:fs").openSync(__filename)' > preload.cjs
        NODE_OPTIONS="--require ./preload.cjs" holdfast run preloaded -- ls -l /proc/self/fd`)
        assert.include(out, " 0 -> ")
        assert.notInclude(out, "preload.cjs")
      }),
    slow
  )
})
