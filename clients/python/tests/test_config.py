"""Node URLs and credentials. The conformance suite covers TLS against real nodes."""

import base64
import hashlib
from pathlib import Path

import pytest

from holdfast import Client, ConfigError
from holdfast._credentials import load_credentials

PIN = bytes(range(16))


def make_key(pin: bytes) -> str:
    content = b"s" * 16 + pin
    return "hfk_" + base64.urlsafe_b64encode(content + hashlib.sha256(content).digest()[:4]).decode()


KEY = make_key(PIN)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_key_file_is_read_as_editors_save_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, encoding: str) -> None:
    (tmp_path / "key").write_text(f"{KEY}\r\n", encoding)
    monkeypatch.setenv("HOLDFAST_KEY_FILE", str(tmp_path / "key"))
    credentials = load_credentials(None, None)
    assert (credentials.key, credentials.pin) == (KEY, PIN.hex())
    assert KEY not in repr(credentials)


@pytest.mark.parametrize("key", ["", KEY[:-1], KEY.replace("c3Nz", "c3Ny", 1)], ids=["empty", "truncated", "typo"])
def test_malformed_key_fails_at_once_without_being_shown(key: str) -> None:
    with pytest.raises(ConfigError, match="access key") as raised:
        Client(["https://node"], key=key)
    assert KEY[12:-1] not in str(raised.value)


def test_system_cas_are_trusted_beside_a_pin_only_on_request() -> None:
    def checks_host_name(key: str, ca_file: str | None) -> list[bool]:
        return [context.check_hostname for context in load_credentials(key, ca_file).tls_contexts()]

    assert checks_host_name(KEY, None) == [False]
    assert checks_host_name(KEY, "default") == [False, True]
    assert checks_host_name(make_key(bytes(16)), None) == [True]


def test_ca_file_without_a_certificate_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").touch()
    with pytest.raises(ConfigError, match="no PEM certificate"):
        Client(["https://node"], ca_file=tmp_path / "ca.pem")


def test_key_is_rejected_for_plain_http() -> None:
    with pytest.raises(ConfigError, match="https://"):
        Client(["https://a", "http://b"], key=KEY)


@pytest.mark.parametrize("nodes", [None, [], ["127.0.0.1:7081"], ["http://"], ["https://ann:secret@node"]])
def test_invalid_nodes_are_rejected(nodes: list[str] | None) -> None:
    with pytest.raises(ConfigError) as raised:
        Client(nodes)
    assert "secret" not in str(raised.value)


def test_nodes_default_to_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOLDFAST_HTTP", "http://a:8081/, http://b:8081")
    assert Client()._urls == ["http://a:8081", "http://b:8081"]
