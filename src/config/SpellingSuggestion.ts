/**
 * Suggests the closest known name for a misspelled name.
 */
import { distance } from "fastest-levenshtein"

export const nearestOf = (name: string, known: ReadonlyArray<string>): string | undefined => {
  const distanceTo = (key: string) => bare(key) === bare(name) ? 0 : distance(key, name)
  return known.filter((key) => distanceTo(key) <= 2).toSorted((a, b) => distanceTo(a) - distanceTo(b))[0]
}

const bare = (name: string): string => name.toLowerCase().replaceAll(/[^a-z0-9]/g, "")
