"""Modules import in one direction, and only when a program starts. Public tests import no private code."""

import ast
import asyncio
import re
from graphlib import CycleError, TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

import pytest

import holdfast
from holdfast._types import Json

from network import Network, Peer
from support import output_of


def check_layers(package: Path) -> None:
    """Raises `CycleError`. Imports in functions and under `TYPE_CHECKING` count too."""
    graph = TopologicalSorter[str]()
    for path in package.rglob("*.py"):
        parent = ".".join(path.parent.relative_to(package.parent).parts)
        module = f"{parent}.{path.stem}".removesuffix(".__init__")
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.ImportFrom):
                source = resolve_name("." * node.level + (node.module or ""), parent)
                graph.add(module, source, *(f"{source}.{alias.name}" for alias in node.names))
            elif isinstance(node, ast.Import):
                graph.add(module, *(alias.name for alias in node.names))
    graph.prepare()


def private_names(source: str) -> list[str]:
    """Searches the text, because tests contain programs as strings."""
    return re.findall(
        r"(?<!self)(?<!os)(?:\.|import |import .*, )_[a-zA-Z]\w*|\b(?:Simulation|Network|simulated)\b", source
    )


def test_public_tests_use_no_private_name() -> None:
    tests = Path(__file__).parent
    assert private_names((tests / "test_hosts.py").read_text())
    assert [name for path in tests.glob("public/*.py") for name in private_names(path.read_text())] == []


def test_modules_form_no_cycle() -> None:
    check_layers(Path(holdfast.__file__).parent)


@pytest.mark.parametrize("statement", ["from .a import A", "from . import a", "if TYPE_CHECKING: from .a import A"])
def test_layer_check_detects_a_cycle(tmp_path: Path, statement: str) -> None:
    (tmp_path / "a.py").write_text("from .b import B")
    (tmp_path / "b.py").write_text(statement)
    with pytest.raises(CycleError):
        check_layers(tmp_path)


PROGRAM = """
    import sys
    from holdfast import Client
    from holdfast._threads import run_blocking

    client = Client(urls)
    lock = client.acquire("lock", ttl=600)
    sys.addaudithook(lambda event, arguments: event == "import" and print(arguments[0]))
    for fault in "failover", "fallback", "loss":
        client.check(fault, 1)
        run_blocking(client._engine.renew_all)
        print(lock.held)
    lock.release()
    client.close()
    import colorsys
"""


def test_running_client_imports_nothing_to_renew_fail_over_or_report_a_loss(net: Network) -> None:
    """A deployment may have replaced the files. The import of `colorsys` is the control."""
    faults = {"failover", "fallback", "loss"}

    def inject(request: Json) -> None:
        if (fault := request.get("name")) in faults:
            faults.remove(fault)
            net.upgrade = 101 if fault == "failover" else 403
            if fault == "loss":
                net.server.expire("lock")
            for peer in net.peers:
                peer.transport.close()

    async def main() -> list[str]:
        async with await asyncio.get_running_loop().create_server(lambda: Peer(net, "a"), "127.0.0.1") as server:
            urls = [f"http://{host}:{server.sockets[0].getsockname()[1]}" for host in ("127.0.0.1", "localhost")]
            return await asyncio.to_thread(output_of, f"urls = {urls}", PROGRAM)

    net.api, net.script = 6, inject
    assert asyncio.run(main()) == ["True", "True", "False", "colorsys"]
    assert set(net.values("renew", "via")) == {"stream", "http"}
