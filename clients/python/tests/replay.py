"""Sends the request sequences of `test/scenarios/fakes` to the in-memory server. Usage: replay.py REQUESTS RESPONSES"""

import asyncio
import json
import sys
from pathlib import Path

from holdfast._memory import MemoryServer
from holdfast._runtime import spawn
from holdfast._transport import Node, Request
from holdfast._types import Json

from simulation import simulated


async def send(server: MemoryServer, path: str, body: Json) -> Json:
    if path == "revoke":
        server.revoke(body["name"], body["withinMs"] / 1000, "operator", None)
        return {"status": 204}
    response = await server.send(Node(""), Request(path, body))
    return {**response.body, "status": response.status}


@simulated
async def replay(requests: list[Json], step_time: float, responses: list[Json | None]) -> None:
    server = MemoryServer()

    async def exchange(index: int) -> None:
        responses[index] = {**await send(server, **requests[index]), "step": len(responses) - 1}

    for index in range(len(requests)):
        responses.append(None)
        spawn(exchange(index))
        await asyncio.sleep(step_time)


def main(requests_file: str, responses_file: str) -> None:
    script = json.loads(Path(requests_file).read_text())
    results: list[list[Json | None]] = []
    for sequence in script["sequences"]:
        results.append([])
        replay(requests=sequence["requests"], step_time=script["stepMs"] / 1000, responses=results[-1])
    Path(responses_file).write_text(json.dumps(results))


if __name__ == "__main__":
    main(*sys.argv[1:])
