/**
 * The `TestClock` of `it.effect`, with a longer real-time limit. After waking a fiber, `TestClock` waits until the
 * fiber sleeps again or ends, but by default for only one second. On a busy machine, a test would then see events in a
 * different order. A fiber that never sleeps again still times out, with a warning.
 *
 * vitest.config.ts substitutes this module for `effect/testing/TestClock` where `@effect/vitest` imports it.
 */
import { TestClock } from "effect/testing"

export const layer = () => TestClock.layer({ warningDelay: "20 seconds" })
