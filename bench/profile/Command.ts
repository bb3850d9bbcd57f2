/**
 * `npm run bench -- profile` reports CPU time per cycle by component, for the leader, a follower and the client. The
 * profiles are saved in `--directory`, for Chrome DevTools or another flame graph viewer.
 */
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as Flags from "../lib/Flags.ts"
import { printResults } from "../lib/Output.ts"
import { loads, measure } from "./Profile.ts"
import { textOf } from "./Text.ts"

const flags = {
  load: Flag.Literals("load", loads).pipe(
    Flag.withDescription("Run only this load; repeatable (default all)"),
    Flag.atLeast(0)
  ),
  directory: Flag.String("directory").pipe(
    Flag.withDescription("Directory for the CPU profiles (default .bench-profiles)"),
    Flag.withDefault(".bench-profiles")
  ),
  seconds: Flags.seconds(3),
  json: Flags.json
}

export const profile = Command.make("profile", flags, ({ directory, json, load, seconds }) =>
  Effect.gen(function*() {
    const profiles = yield* measure({ directory, loads: load.length === 0 ? loads : load, seconds })
    yield* printResults(json, textOf(profiles), { profiles })
  })).pipe(Command.withDescription("Report CPU time per cycle by component"))
