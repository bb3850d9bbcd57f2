/**
 * Suggests the closest known name for a misspelled name.
 */
export const nearestOf = (name: string, known: ReadonlyArray<string>): string | undefined => {
  const distanceTo = (key: string) => bare(key) === bare(name) ? 0 : distance(key, name)
  return known.filter((key) => distanceTo(key) <= 2).toSorted((a, b) => distanceTo(a) - distanceTo(b))[0]
}

const bare = (name: string): string => name.toLowerCase().replaceAll(/[^a-z0-9]/g, "")

/** The Levenshtein distance. */
const distance = (a: string, b: string): number => {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (const [i, letter] of [...a].entries()) {
    const next = [i + 1]
    for (let j = 1; j <= b.length; j++) {
      const change = (row[j - 1] ?? 0) + (letter === b[j - 1] ? 0 : 1)
      next.push(Math.min(change, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1))
    }
    row = next
  }
  return row[b.length] ?? 0
}
