/**
 * The memory used by a string's characters. V8 stores two bytes per character if any character is outside Latin-1.
 */
export const bytesOf = (text: string): number => isWide.test(text) ? 2 * text.length : text.length

const isWide = /[^\0-\xff]/
