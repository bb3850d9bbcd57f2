/**
 * Escapes untrusted text, such as lock names, labels and peers' messages, for a terminal. Escaped text cannot move the
 * cursor, forge a line, reverse the text direction, or impersonate another name with invisible characters.
 */

/** Replaces control and format characters with escapes such as `\u001b`. */
export const escapeForTerminal = (text: string): string => text.replace(controls, escaped).replace(joiners, escaped)

const controls = /[\p{Cc}\u2028\u2029]|(?![\u200c\u200d])\p{Cf}/gu

/** Matches zero-width joiners after Latin, Greek or Cyrillic text. Only emoji and other scripts need joiners. */
const joiners = /(?<=^|[\0-\x7f\p{Script=Latin}\p{Script=Greek}\p{Script=Cyrillic}])[\u200c\u200d]/gu

/**
 * Like `JSON.stringify`, but also escapes the characters that JSON allows and a terminal could interpret. The output
 * parses to the same value.
 */
export const terminalSafeJson = (value: object, indent = 0): string =>
  JSON.stringify(value, null, indent).split("\n").map(escapeForTerminal).join("\n")

const escaped = (character: string): string =>
  character === "\n" ? String.raw`\n` : character.split("").map(unitOf).join("")

/** Escapes one UTF-16 code unit. As in JSON, a character above U+FFFF becomes two escapes. */
const unitOf = (unit: string): string => String.raw`\u` + unit.charCodeAt(0).toString(16).padStart(4, "0")
