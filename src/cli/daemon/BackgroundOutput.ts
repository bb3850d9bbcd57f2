/**
 * Moves writes to stdout and stderr off the main thread. Node writes to files and terminals synchronously, so a log
 * file on a hung disk, or a suspended terminal, would freeze the node. Pipes and sockets are already asynchronous.
 *
 * The streams themselves are changed, so that Node's own warnings and the message at exit cannot block either.
 */
import { Effect } from "effect"
import { writeFile } from "node:fs"
import { Socket } from "node:net"

type Output = typeof process.stdout | typeof process.stderr

export const install: Effect.Effect<void> = Effect.sync(() => {
  for (const output of [process.stdout, process.stderr]) if (isSynchronous(output)) writeInBackground(output)
})

/** A terminal is a `Socket` too. On Windows it is asynchronous. */
const isSynchronous = (output: Output): boolean =>
  output.isTTY ? process.platform !== "win32" : !(output instanceof Socket)

const writeInBackground = (output: Output): void => {
  output._writev = (chunks, done) =>
    writeFile(output.fd, Buffer.concat(chunks.map(({ chunk }) => Buffer.from(chunk))), done)
  output._write = (chunk, _, done) => writeFile(output.fd, chunk, done)
}
