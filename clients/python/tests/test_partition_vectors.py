"""The assignment and the planner give the same results as the reference implementation."""

import json
import re
from pathlib import Path
from typing import Any

from holdfast._partitions.assignment import assign
from holdfast._partitions.planner import Plan, Planner
from holdfast._types import Holder, Json


def in_snake_case(name: str) -> str:
    return re.sub("([A-Z])", r"_\1", name).lower()


def vectors(name: str) -> list[Json]:
    lines = (Path(__file__).parents[2] / "partition-vectors" / f"{name}.jsonl").read_text().splitlines()
    assert lines
    return [json.loads(line, object_hook=lambda o: {in_snake_case(key): o[key] for key in o}) for line in lines]


def test_assignments_equal_the_vectors() -> None:
    for vector in vectors("assignments"):
        expected = [vector["workers"][index] for index in vector["owners"]]
        assert assign(vector["count"], vector["workers"], vector["suspended"]) == expected


def test_planner_reproduces_the_vectors() -> None:
    warnings: list[str] = []
    for line, arguments in enumerate(vectors("planner"), start=1):
        call, expected = arguments.pop("call"), (arguments.pop("result", None), arguments.pop("warnings", []))
        if call == "new":
            planner = Planner(**arguments, warn=warnings.append)
            continue
        if call == "observe":
            arguments["holders"] = [Holder("", holder["token"], holder.get("value")) for holder in arguments["holders"]]
        result: Any = getattr(planner, in_snake_case(call))(**arguments)
        assert (result._asdict() if isinstance(result, Plan) else result, warnings) == expected, f"line {line}"
        warnings.clear()
