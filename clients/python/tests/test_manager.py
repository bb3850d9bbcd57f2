"""The connection manager takes the same steps as the reference implementation."""

import json
import re
from pathlib import Path

import pytest

from holdfast._manager.events import Action, Addresses, ConnectionEvent, Event, Load, NodeState, Options
from holdfast._manager.manager import ConnectionManager
from holdfast._types import Json

TRANSCRIPTS = sorted((Path(__file__).parents[2] / "transcripts").iterdir())


def in_snake_case(fields: Json) -> Json:
    return {re.sub("([A-Z])", r"_\1", name).lower(): value for name, value in fields.items()}


def parse(fields: Json) -> Event:
    match kind := fields.pop("type"):
        case "tick":
            return Load(**fields)
        case "addresses":
            return Addresses(**fields)
        case "opened" | "node":
            return ConnectionEvent(kind, fields.pop("id"), NodeState(**fields))
        case _:
            return ConnectionEvent(kind, **fields)


def describe(action: Action) -> str:
    return " ".join(str(value) for value in action if value)


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_manager_returns_the_actions_of_the_transcript(path: Path) -> None:
    options, *steps = (json.loads(line, object_hook=in_snake_case) for line in path.read_text().splitlines())
    manager = ConnectionManager(Options(**options))
    for line, (time, event, actions, tick_millis) in enumerate(steps, start=2):
        actual = [describe(action) for action in manager.step(time, parse(event))]
        assert (actual, manager.tick_millis) == (actions, tick_millis), f"line {line}"
