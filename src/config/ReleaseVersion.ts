/**
 * The release version that nodes report to users and to each other.
 */
export const version = "0.10.0"
