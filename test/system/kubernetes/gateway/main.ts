/**
 * Runs in the cluster's network namespace, and connects the tests to it. For each input line `HOST:PORT`, it relays a
 * Unix socket of that name to the address, and prints the line. It exits when its input ends, which stops the cluster.
 */
import { connect, createServer } from "node:net"
import { createInterface } from "node:readline"
import { pipeline } from "node:stream"

for await (const address of createInterface({ input: process.stdin })) {
  const [host, port] = address.split(":")
  createServer((socket) => pipeline(socket, connect(Number(port), host), socket, () => {}))
    .listen({ path: address }, () => console.log(address))
}
process.exit()
