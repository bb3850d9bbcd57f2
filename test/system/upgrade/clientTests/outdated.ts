/**
 * The tests of the previous release that this release has outdated, as patterns for a part of their full titles. Add a
 * test only if it compares human-readable text, observes private code, or expects behavior that the changelog changes.
 */
export const outdatedTests: ReadonlyArray<string> = [
  // These spy on the release's own copy of a private class. The current tests include them unchanged.
  "client needs ten times the work for ten times the locks",
  "an inner block leaves no loss listener on the outer lock"
]
