/**
 * The scripts that `holdfast --completions` prints, loaded by real shells.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { has } from "../support/Prerequisite.ts"
import { outputSync } from "../support/Process.ts"
import { holdfast } from "./support/running.ts"

/** The completions that bash offers at the end of `line`. */
const bashOffers = (script: string, line: string): ReadonlyArray<string> => {
  const words = line.split(" ")
  const program = `
    ${script}
    COMP_WORDS=(${words.map((word) => `'${word}'`).join(" ")})
    COMP_CWORD=${words.length - 1}
    COMP_LINE='${line}'
    COMP_POINT=${line.length}
    read -r _ _ function _ < <(complete -p holdfast | sed 's/.*-F/x -F/')
    "$function" holdfast "\${COMP_WORDS[COMP_CWORD]}" "\${COMP_WORDS[COMP_CWORD-1]}"
    printf '%s\\n' "\${COMPREPLY[@]}"
  `
  return outputSync("bash", ["--norc", "--noprofile", "-c", program]).trim().split("\n")
    .map((offer) => offer.trim())
}

describe("Shell completion", () => {
  it.effect("the bash script completes commands, subcommands and flags", () =>
    Effect.gen(function*() {
      const { code, stdout } = yield* holdfast("--completions", "bash")
      assert.strictEqual(code, 0)
      assert.deepStrictEqual(bashOffers(stdout, "holdfast tr"), ["transfer-leader"])
      assert.includeMembers([...bashOffers(stdout, "holdfast ")], ["run", "acquire", "release", "status"])
      assert.deepStrictEqual(bashOffers(stdout, "holdfast members re"), ["remove"])
      assert.deepStrictEqual(bashOffers(stdout, "holdfast run --per"), ["--permits"])
    }))

  it.effect.runIf(has("zsh"))("the zsh script registers a completion function", () =>
    Effect.gen(function*() {
      const { stdout } = yield* holdfast("--completions", "zsh")
      const program = `autoload -U compinit && compinit -u -D\n${stdout}\nprint -r -- $_comps[holdfast]`
      const taken = outputSync("zsh", ["-f", "-c", program])
      assert.match(taken, /holdfast/)
    }))
})
