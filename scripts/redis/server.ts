/** Starts a Redis server as a child process, which ends with the check. */
/* oxlint-disable no-await-in-loop -- polling */
import { Effect } from "effect"
import { setTimeout } from "node:timers/promises"
import { Link } from "../../test/ports/redis/differential/Link.ts"
import { freePorts } from "../../test/support/FreePorts.ts"
import { launch } from "../etcd/servers.ts"

/** Sends a pipeline on a new connection. */
export const send = (port: number, ...commands: ReadonlyArray<ReadonlyArray<string>>): ReturnType<Link["send"]> => {
  const link = new Link(port)
  return link.send(commands).finally(() => link.close())
}

/** Returns the server's port. */
export const startRedis = async (program: string): Promise<number> => {
  const [port = 0] = await Effect.runPromise(freePorts(1))
  const args = ["--port", `${port}`, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no"]
  launch(program, args, { stdio: "ignore" }).on("error", (error) => console.error(error.message))
  const deadline = performance.now() + 120_000
  while ((await send(port, ["PING"]))[0] !== "+PONG") {
    if (performance.now() > deadline) throw new Error(`${program} did not start`)
    await setTimeout(200)
  }
  return port
}
