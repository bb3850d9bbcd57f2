"""Invalid node URLs and credentials are rejected."""

from pathlib import Path

import pytest

from holdfast import Client, ConfigError
from holdfast.testing import FakeCluster

import certificates
from certificates import KEY, TOKEN


@pytest.mark.parametrize("key", ["", KEY[:-1], KEY.replace("c3Nz", "c3Ny", 1)], ids=["empty", "truncated", "typo"])
def test_malformed_key_is_rejected_without_being_quoted(key: str) -> None:
    with pytest.raises(ConfigError, match="access key") as raised:
        Client(["https://node"], key=key)
    assert KEY[12:-1] not in str(raised.value)


def test_ca_file_without_a_certificate_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").touch()
    with pytest.raises(ConfigError, match="no PEM certificate"):
        Client(["https://node"], ca_file=tmp_path / "ca.pem")


def test_ca_file_with_a_malformed_certificate_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text(certificates.CLUSTER.replace("MIIB", "AAAA"))
    with pytest.raises(ConfigError, match="malformed certificate"):
        Client(["https://node"], ca_file=tmp_path / "ca.pem")


@pytest.mark.parametrize(
    ("token", "message"),
    [(TOKEN.ljust(16385, "a"), "more than 16384 bytes"), (f"{TOKEN}.a", "not an"), (f"{TOKEN}é", "not an")],
    ids=["too long", "four parts", "not ASCII"],
)
def test_malformed_identity_token_is_rejected_without_being_quoted(token: str, message: str) -> None:
    with pytest.raises(ConfigError, match=message) as raised:
        Client(["https://node"], key=token)
    assert "eyJ" not in str(raised.value)


@pytest.mark.parametrize("key", [KEY, TOKEN], ids=["access key", "identity token"])
def test_key_argument_is_rejected_if_a_node_uses_plain_http(key: str) -> None:
    with pytest.raises(ConfigError, match="https://"):
        Client(["https://a", "http://b"], key=key)


@pytest.mark.parametrize("variable", ["HOLDFAST_KEY", "HOLDFAST_KEY_FILE"])
@pytest.mark.parametrize("nodes", [["http://a"], ["https://a", "http://b"]])
@pytest.mark.parametrize("key", [KEY, TOKEN], ids=["access key", "identity token"])
def test_key_in_the_environment_rejects_a_plain_node_but_not_the_fake_cluster(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variable: str, nodes: list[str], key: str
) -> None:
    (tmp_path / "key").write_text(key)
    monkeypatch.setenv(variable, key if variable == "HOLDFAST_KEY" else str(tmp_path / "key"))
    with pytest.raises(ConfigError, match="https://"):
        Client(nodes)
    with FakeCluster().client().lock("a") as lock:
        assert lock.held


def test_empty_variable_and_empty_key_file_allow_a_plain_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "key").write_text("\n")
    monkeypatch.setenv("HOLDFAST_KEY", "")
    monkeypatch.setenv("HOLDFAST_KEY_FILE", str(tmp_path / "key"))
    Client(["http://a", "https://b"]).close()


@pytest.mark.parametrize(
    "nodes", [None, [], ["127.0.0.1:7081"], ["http://"], ["http://a:b"], ["https://ann:secret@node"]]
)
def test_invalid_nodes_are_rejected(nodes: list[str] | None) -> None:
    with pytest.raises(ConfigError) as raised:
        Client(nodes)
    assert "secret" not in str(raised.value)


@pytest.fixture
def _ca_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "ca.pem").write_text(certificates.CLUSTER)
    monkeypatch.setenv("HOLDFAST_CA_FILE", str(tmp_path / "ca.pem"))


@pytest.mark.usefixtures("_ca_file")
def test_unreadable_key_file_does_not_allow_a_plain_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOLDFAST_KEY_FILE", str(tmp_path / "missing"))
    with pytest.raises(ConfigError, match="cannot read"):
        Client(["http://a"])
