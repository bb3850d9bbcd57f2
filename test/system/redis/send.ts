/** Sends a pipeline of Redis commands on a new connection. */
import { Effect } from "effect"
import { Link } from "../../ports/redis/differential/Link.ts"

export const send = (port: number, ...commands: ReadonlyArray<ReadonlyArray<string>>) =>
  Effect.promise(() => {
    const link = new Link(port)
    return link.send(commands).finally(() => link.close())
  })
