/**
 * The form in which searches compare text: without case and accents.
 */

const isAscii = /^[\0-\x7f]*$/

/** The combining marks of Latin, Greek and Cyrillic letters. In other scripts, a mark makes a different letter. */
const accents = /[\u0300-\u036f]/g

export const searchable = (text: string): string =>
  isAscii.test(text) ? text.toLowerCase() : text.toLowerCase().normalize("NFD").replaceAll(accents, "").normalize()
