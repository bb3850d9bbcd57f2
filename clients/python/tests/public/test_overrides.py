"""Blocks do not call `acquire`, so a subclass that overrides only that method would exclude nobody."""

from typing import Any

import pytest

from holdfast import AsyncClient, Client
from holdfast.testing import FakeCluster

from support import connect


class Prefix:
    def acquire(self, name: str, **options: Any) -> Any: ...


@pytest.mark.parametrize("client", [Client, AsyncClient])
def test_subclass_that_overrides_only_acquire_cannot_be_defined(client: type) -> None:
    for bases, members in ((client,), {"acquire": Prefix.acquire}), ((Prefix, client), {}):
        with pytest.raises(TypeError, match=r"Team overrides acquire\(\), so it must also override lock\(\), locks"):
            type("Team", bases, members)


def test_subclass_that_overrides_every_way_to_a_lock_works(cluster: FakeCluster) -> None:
    class Team(Client):
        def acquire(self, name: str, **options: Any) -> Any:
            return super().acquire(f"team/{name}", **options)

        def lock(self, name: str, **options: Any) -> Any:
            return super().lock(f"team/{name}", **options)

        def locks(self, names: Any, **options: Any) -> Any:
            return super().locks([f"team/{name}" for name in names], **options)

        def once(self, name: str, *arguments: Any, **options: Any) -> Any:
            return super().once(f"team/{name}", *arguments, **options)

    client = connect(cluster, Team)
    assert client.lead("a", lambda lock: (lock.name, client.try_acquire("a"))) == ("team/a", None)
