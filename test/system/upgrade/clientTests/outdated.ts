/**
 * The tests of the previous release that this release has outdated, as patterns for a part of their full titles. Add a
 * test only if it compares human-readable text, observes private code, or expects behavior that the changelog changes.
 */
export const outdatedTests: ReadonlyArray<string> = [
  // These spy on the release's own copy of a private class. The current tests include them unchanged.
  "client needs ten times the work for ten times the locks",
  // `close` renews the locks of running work, and work that returns keeps its minimum hold.
  "stops renewing, so the lock expires if the work never ends",
  "warns once for each lease that ends under running work",
  "withLock with atLeast until its work ends",
  "does not deadlock when awaited inside withLock with atLeast",
  "the minimum hold does not apply if the client is closed during the work",
  // The work ends as under `Effect.scoped`.
  "the child fibers end before the finalizers run"
]
