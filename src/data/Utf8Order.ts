/**
 * Compares strings by their UTF-8 bytes, which is code point order.
 *
 * JavaScript's `<` compares UTF-16 code units. It sorts code points above U+FFFF, which are encoded as surrogate pairs
 * starting at U+D800, before U+E000 to U+FFFF. Ranking surrogates last corrects this without encoding the strings.
 */
export const compareUtf8 = (left: string, right: string): number => {
  if (left === right) return 0
  // The two orders differ only if both strings have a code unit of U+D800 or above at their first difference.
  if (!pastSurrogates.test(left)) return left < right ? -1 : 1
  return compareRanks(left, right)
}

// Most names contain only characters below U+0100, and such strings fail this test without being scanned.
const pastSurrogates = /[\ud800-\uffff]/

const compareRanks = (left: string, right: string): number => {
  const length = Math.min(left.length, right.length)
  for (let index = 0; index < length; index++) {
    const a = left.charCodeAt(index)
    const b = right.charCodeAt(index)
    if (a !== b) return rank(a) - rank(b)
  }
  return left.length - right.length
}

const surrogateFirst = 0xd800
const surrogateEnd = 0xe000
const unitEnd = 0x1_0000

const rank = (unit: number): number => {
  if (unit < surrogateFirst) return unit
  return unit < surrogateEnd ? unit + (unitEnd - surrogateEnd) : unit - (surrogateEnd - surrogateFirst)
}
