import os

import pytest

from holdfast.testing import FakeCluster

from network import Network
from simulation import Simulation


@pytest.fixture(autouse=True)
def _clean_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("HOLDFAST_")]:
        monkeypatch.delenv(name)


@pytest.fixture
def sim() -> Simulation:
    return Simulation()


@pytest.fixture
def net(monkeypatch: pytest.MonkeyPatch) -> Network:
    return Network(monkeypatch)


@pytest.fixture
def cluster() -> FakeCluster:
    return FakeCluster()


@pytest.fixture
def warnings(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The warnings of the core, recorded without the delay of the logging thread."""
    messages: list[str] = []
    monkeypatch.setattr("holdfast._runtime._Loop.log", lambda _, emit: messages.append(emit.args[0] % emit.args[1:]))
    return messages
