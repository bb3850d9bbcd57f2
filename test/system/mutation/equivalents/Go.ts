/** The mutants of the Go client that change no observable behavior. */
import type { Equivalent } from "../Area.ts"

export const equivalents: ReadonlyArray<Equivalent> = [
  {
    file: "clock.go",
    source: "if a < b",
    change: "a < b -> a <= b",
    reason: "Both branches return the same value if the arguments are equal."
  },
  {
    file: "clock.go",
    source: "if a > b",
    change: "a > b -> a >= b",
    reason: "Both branches return the same value if the arguments are equal."
  },
  {
    file: "renewer.go",
    source: "s.claim.ttl < r.shortestTTL",
    change: "s.claim.ttl < r.shortestTTL -> s.claim.ttl <= r.shortestTTL",
    reason: "The branch assigns the value that the field already has."
  },
  {
    file: "renewer.go",
    source: "if at < r.scanAt",
    change: "at < r.scanAt -> at <= r.scanAt",
    reason: "The goroutine wakes up, and finds the same time for its next scan."
  },
  {
    file: "client.go",
    source: "if claim.atLeast > 0",
    change: "claim.atLeast > 0 -> claim.atLeast >= 0",
    reason: "Release does not read keepUntil without a minimum hold."
  }
]
