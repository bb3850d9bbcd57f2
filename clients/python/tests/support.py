"""Helpers for the tests that use real threads and processes.

The public tests of each release run with this module, `certificates` and the fixtures of `conftest`, so keep their
names.
"""

import os
import subprocess
import sys
import textwrap
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from holdfast import AsyncClient, Client
    from holdfast.testing import FakeCluster

TIMEOUT = 60


def connect[C: Client | AsyncClient](cluster: FakeCluster, subclass: type[C]) -> C:
    return cluster._connect(subclass, "test")


def eventually(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.005)


def run_program(*parts: str) -> subprocess.CompletedProcess[str]:
    """Runs a program in a new interpreter, and fails if it does not exit."""
    tests = Path(__file__).parent
    env = {**os.environ, "PYTHONPATH": os.pathsep.join([str(tests.parent / "src"), str(tests)])}
    command = [sys.executable, "-c", "\n".join(map(textwrap.dedent, parts))]
    return subprocess.run(command, env=env, capture_output=True, text=True, timeout=2 * TIMEOUT)


def output_of(*parts: str) -> list[str]:
    result = run_program(*parts)
    assert result.returncode == 0, result.stderr
    return result.stdout.split()
