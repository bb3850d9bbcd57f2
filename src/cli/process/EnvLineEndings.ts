/**
 * Repairs `HOLDFAST_*` variables that a shell has read from a file saved on Windows: each value ends with an invisible
 * carriage return, and the first name starts with a byte order mark.
 */
type Variables = Record<string, string | undefined>

const carriageReturn = /\r+$/
const byteOrderMark = "\ufeff"

/** Repairs the variables in place. `HOLDFAST_LOCK` is left alone, because a lock name may contain any character. */
export const normalizeEnv = (variables: Variables): void => {
  for (const [name, value = ""] of Object.entries(variables)) {
    const normalized = name.startsWith(byteOrderMark) ? name.slice(1) : name
    if (!normalized.startsWith("HOLDFAST_") || normalized === "HOLDFAST_LOCK") continue
    if (normalized !== name) delete variables[name]
    if (normalized !== name || carriageReturn.test(value)) variables[normalized] = value.replace(carriageReturn, "")
  }
}
