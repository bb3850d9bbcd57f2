/** Tests which releases become the default version. */
import { assert, it } from "@effect/vitest"
import { channelOf } from "../../../scripts/release/channel.ts"

it.each([["0.10.0", "latest"], ["0.10.1", "latest"], ["0.9.1", "backport"], ["1.0.0-rc.2", "next"]])(
  "after 0.10.0 and a prerelease of 1.0.0, the channel of %s is %s",
  (version, channel) => assert.strictEqual(channelOf(version, ["v0.9.0", "v0.10.0", "v1.0.0-rc.1"]), channel)
)
