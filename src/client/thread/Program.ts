/**
 * The program of the renewal thread. The build replaces this module with one that returns the bundled code, so that
 * the client needs no file of its own in an application's bundle.
 */

/** Returns the URL of the program's main module, or its code. */
export const program = (): URL | string => new URL("main.ts", import.meta.url)
