/**
 * Makes text of others safe for a terminal, such as the name of a lock, a label, or a peer's message: it cannot move
 * the cursor, fake a line, reverse the direction of the text beside it, or look like another name by what is invisible
 * in it.
 */

/** Shows such a character as `\u001b` instead of sending it to the terminal. */
export const harmless = (text: string): string => text.replace(commands, escaped).replace(joiners, escaped)

const commands = /[\p{Cc}\u2028\u2029]|(?![\u200c\u200d])\p{Cf}/gu

/** Emoji and some scripts have them within. Behind other letters they are nothing but invisible. */
const joiners = /(?<=^|[\0-\x7f\p{Script=Latin}\p{Script=Greek}\p{Script=Cyrillic}])[\u200c\u200d]/gu

/**
 * JSON in one line or several, with the same meaning. Characters that JSON leaves as they are could be commands to a
 * terminal, so they are escaped too.
 */
export const harmlessJson = (value: object, indent = 0): string =>
  JSON.stringify(value, null, indent).split("\n").map(harmless).join("\n")

const escaped = (character: string): string =>
  character === "\n" ? String.raw`\n` : character.split("").map(unitOf).join("")

/** As JSON has it: two of them for a character beyond U+FFFF. */
const unitOf = (unit: string): string => String.raw`\u` + unit.charCodeAt(0).toString(16).padStart(4, "0")
