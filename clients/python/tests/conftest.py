import os

import pytest

from holdfast.testing import FakeCluster

from simulation import Simulation


@pytest.fixture(autouse=True)
def _clean_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("HOLDFAST_")]:
        monkeypatch.delenv(name)


@pytest.fixture
def sim() -> Simulation:
    return Simulation()


@pytest.fixture
def cluster() -> FakeCluster:
    return FakeCluster()
