/**
 * Parses a configuration file as editors and other programs save it: in UTF-8 or UTF-16, with or without a byte order
 * mark, and with any line endings. Comments and trailing commas are allowed. An error states the cause.
 */
import { Result } from "effect"
import { Buffer } from "node:buffer"

/** Parses a configuration file. On failure, returns an error message to append to the file name. */
export const parse = (bytes: Uint8Array): Result.Result<unknown, string> =>
  Result.flatMap(textOf(bytes), (text) => {
    if (text.trim() === "") {
      return Result.fail("is empty: it must contain a JSON object, such as {\"nodeId\": \"node1\"}")
    }
    return Result.try({
      try: (): unknown => JSON.parse(plainJson(text)),
      catch: (error) => `is not valid JSON: ${String(error).replaceAll(/\s+/g, " ")}${quotesIn(text)}`
    })
  })

/** Decodes a text file in UTF-8 or UTF-16, the encodings that editors and PowerShell write. */
export const textOf = (bytes: Uint8Array): Result.Result<string, string> => {
  const encoding = encodingOf(bytes)
  return Result.try({
    // The decoder strips the byte order mark.
    try: () => new TextDecoder(encoding, { fatal: true }).decode(bytes),
    catch: () => `is not in ${encoding.toUpperCase()}: save it in UTF-8`
  })
}

/** Decodes a PEM file. Text between the blocks is ignored and may be in another encoding. OpenSSL rejects bare CR. */
export const pemOf = (bytes: Uint8Array): string =>
  Result.getOrElse(textOf(bytes), () => Buffer.from(bytes).toString("latin1")).replace(/\r(?!\n)/g, "\n")

/**
 * Detects the encoding from the byte order mark or the first character. JSON starts with an ASCII character, which has
 * a zero byte in UTF-16.
 */
const encodingOf = ([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" => {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le"
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? "utf-16be" : "utf-8"
}

/**
 * Replaces comments and trailing commas with spaces, so that error positions stay correct. Strings are matched first
 * and left unchanged.
 */
const plainJson = (text: string): string =>
  text
    .replace(/"(?:\\.|[^"\\])*"|\/\/.*|\/\*[^]*?\*\//g, (part) => part.startsWith("\"") ? part : blank(part))
    .replace(/"(?:\\.|[^"\\])*"|,(?=\s*[}\]])/g, (part) => part === "," ? " " : part)

const blank = (part: string): string => part.replace(/[^\r\n]/g, " ")

/**
 * Returns a hint if the text contains typographic quotes, which word processors and web pages substitute for straight
 * quotes.
 */
const quotesIn = (text: string): string =>
  /[“”„‘’«»]/.test(text.replace(/"(?:\\.|[^"\\\n])*"/g, "")) ? ". Use straight quotes (\") around keys and strings" : ""
