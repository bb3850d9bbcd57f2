/**
 * The variables of Holdfast as they were meant. If a shell reads them from a file that was saved on Windows, each value
 * ends with a carriage return, which no terminal shows, and the first name begins with a byte-order mark.
 */
type Variables = Record<string, string | undefined>

const carriageReturn = /\r+$/
const byteOrderMark = "\ufeff"

/** Changes the variables in place. A lock may have any name, so `HOLDFAST_LOCK` stays as it is. */
export const mend = (variables: Variables): void => {
  for (const [name, value = ""] of Object.entries(variables)) {
    const meant = name.startsWith(byteOrderMark) ? name.slice(1) : name
    if (!meant.startsWith("HOLDFAST_") || meant === "HOLDFAST_LOCK") continue
    if (meant !== name) delete variables[name]
    if (meant !== name || carriageReturn.test(value)) variables[meant] = value.replace(carriageReturn, "")
  }
}
