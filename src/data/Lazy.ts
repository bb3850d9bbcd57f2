/**
 * Defers an expensive value until its first use, so that a short-lived process does not pay for values it never needs.
 */

/** Returns a function that calls `make` once, and then always returns that result. */
export const lazy = <A extends object>(make: () => A): () => A => {
  let value: A | undefined
  return () => value ??= make()
}
