/**
 * The contract that every `Transport` must meet, over any medium. A harness opens nodes that can reach each other,
 * injects faults, and controls time.
 */
import { describe, type Vitest } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { ourVersions } from "../../../src/transport/ProtocolVersions.ts"
import { congestion } from "./transport/Congestion.ts"
import { faults } from "./transport/Faults.ts"
import { type Harness, n1, type VersionsOf } from "./transport/Harness.ts"
import { joiners } from "./transport/Joiners.ts"
import { links } from "./transport/Links.ts"
import { messages } from "./transport/Messages.ts"
import { peers } from "./transport/Peers.ts"
import { refusals } from "./transport/Refusals.ts"

/** The protocol versions of n1, which takes part in most tests, and of the other nodes. */
const ofNextRelease = { oldest: ourVersions.newest, newest: ourVersions.newest + 1 }
const mixtures = {
  "the current versions": { ours: ourVersions, theirs: ourVersions, agreed: ourVersions.newest },
  "mixed with a later release": { ours: ourVersions, theirs: ofNextRelease, agreed: ourVersions.newest }
} as const

interface Options {
  readonly concurrent: boolean
  readonly versions: keyof typeof mixtures
}

/** Runs the contract with one of the testers of `it`. */
export const transportContract = (
  name: string,
  test: Vitest.Tester<Scope.Scope>,
  makeHarnessOf: (versionsOf: VersionsOf) => Effect.Effect<Harness, never, Scope.Scope>,
  { concurrent, versions }: Options
): void => {
  const { agreed, ours, theirs } = mixtures[versions]
  const makeHarness = makeHarnessOf((id) => id === n1 ? ours : theirs)
  const on = <E>(run: (harness: Harness) => Effect.Effect<void, E, Scope.Scope>) => () =>
    Effect.flatMap(makeHarness, run)
  // These tests do not measure time, so the timeout allows for a busy machine.
  describe(`${name}, ${versions}`, { timeout: 120_000, concurrent }, () => {
    describe("links", () => links(test, on, agreed))
    describe("messages", () => messages(test, on, makeHarness))
    describe("peers", () => peers(test, on))
    describe("joiners", () => joiners(test, on))
    describe("rejected handshakes", () => refusals(test, on))
    describe("faults", () => faults(test, on))
    describe("congestion", () => congestion(test, on))
  })
}
