/**
 * The release, as nodes report it to people and to each other.
 */
export const version = "0.2.0"
