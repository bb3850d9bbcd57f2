/**
 * Incremental CRC-32 (IEEE 802.3 polynomial): `crc32(b, crc32(a))` is the checksum of `a` followed by `b`.
 *
 * It detects every single-bit error and every burst of up to 32 bits. It protects against accidents, not attacks. It is
 * implemented here because the lock table also runs in a browser, at `/learn`. It processes eight bytes at a time
 * (Kounavis and Berry, 2005: "slicing-by-8"), because a node may have a hundred megabytes to verify at startup.
 */
export const crc32 = (bytes: Uint8Array, before = 0): number => {
  const end = bytes.length - bytes.length % 8
  let rest = ~before
  let at = 0
  for (; at < end; at += 8) {
    rest ^= bytes[at]! | bytes[at + 1]! << 8 | bytes[at + 2]! << 16 | bytes[at + 3]! << 24
    rest = slices[0x700 | rest & 0xff]! ^ slices[0x600 | rest >>> 8 & 0xff]! ^
      slices[0x500 | rest >>> 16 & 0xff]! ^ slices[0x400 | rest >>> 24]! ^
      slices[0x300 | bytes[at + 4]!]! ^ slices[0x200 | bytes[at + 5]!]! ^
      slices[0x100 | bytes[at + 6]!]! ^ slices[bytes[at + 7]!]!
  }
  for (; at < bytes.length; at++) rest = slices[(rest ^ bytes[at]!) & 0xff]! ^ (rest >>> 8)
  return ~rest >>> 0
}

const polynomial = 0xedb8_8320

const remainderOf = (byte: number): number => {
  let rest = byte
  for (let bit = 0; bit < 8; bit++) rest = rest & 1 ? polynomial ^ (rest >>> 1) : rest >>> 1
  return rest
}

/**
 * The lookup tables for slicing-by-8. Index `256 * n + b` holds the CRC remainder of byte `b` followed by `n` zero
 * bytes.
 */
const slices = new Int32Array(0x800)
for (let byte = 0; byte < 0x100; byte++) slices[byte] = remainderOf(byte)
for (let at = 0x100; at < 0x800; at++) {
  const shorter = slices[at - 0x100]!
  slices[at] = slices[shorter & 0xff]! ^ (shorter >>> 8)
}
