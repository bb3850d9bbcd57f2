/**
 * A sequence is repeated if a server was unavailable. Too many repeats could hide a fault, so they fail the run.
 */

/** An election disturbs every sequence in progress, so the limit allows for two elections. */
export const repeatFailures = (
  repeats: number,
  { concurrency, sequences }: { readonly concurrency: number; readonly sequences: number }
): ReadonlyArray<string> => {
  const max = 2 * concurrency + Math.ceil(sequences / 10)
  return repeats > max ? [`${repeats} attempts were repeated, but at most ${max} are allowed`] : []
}
