"""Node URLs and credentials. The conformance suite covers TLS against real nodes."""

import base64
import pickle
from pathlib import Path

import pytest

from holdfast import Client, ConfigError
from holdfast._credentials import SYSTEM_CA, Trust, load_credentials

import certificates
from certificates import KEY, PIN, TOKEN, make_key


@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_key_and_ca_files_may_have_a_byte_order_mark_and_crlf(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mark: str, newline: str
) -> None:
    bundle = f"{mark}{certificates.AUTHORITY}# Zürich\n{mark}{certificates.CLUSTER}"
    (tmp_path / "ca.pem").write_text(bundle, "utf-8", newline=newline)
    assert load_credentials(TOKEN, tmp_path / "ca.pem").trust.pins == (certificates.CLUSTER_PIN,)
    (tmp_path / "key").write_text(f"{mark}{KEY}\n", "utf-8", newline=newline)
    monkeypatch.setenv("HOLDFAST_KEY_FILE", str(tmp_path / "key"))
    credentials = load_credentials(None, None)
    assert (credentials.key, credentials.trust.pins, credentials.is_token) == (KEY, (PIN.hex(),), False)
    assert KEY not in repr(credentials)


def test_variables_may_have_a_byte_order_mark_and_crlf(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "ca.pem").write_text(certificates.CLUSTER)
    for name, value in {"HTTP": "https://a", "KEY": KEY, "CA_FILE": tmp_path / "ca.pem", "SPARE": "false"}.items():
        monkeypatch.setenv(f"HOLDFAST_{name}", f"\ufeff{value}\r\n")
    client = Client()
    assert (client._urls, client._credentials.key, client._spare) == (["https://a"], KEY, False)


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-16-be", "latin-1"])
@pytest.mark.parametrize("variable", ["HOLDFAST_KEY_FILE", "HOLDFAST_CA_FILE"])
def test_file_in_another_encoding_is_rejected_without_being_quoted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, variable: str, encoding: str
) -> None:
    (tmp_path / "file").write_text(f"{KEY} ü", encoding)
    monkeypatch.setenv(variable, str(tmp_path / "file"))
    with pytest.raises(ConfigError, match=r"file is not UTF-8 text: save it as UTF-8$") as raised:
        Client(["https://a"])
    assert raised.value.__context__ is None


def test_key_with_a_pin_trusts_the_system_cas_only_if_they_are_configured() -> None:
    def checks_host_name(key: str, ca_file: str | None) -> list[bool]:
        return [context.check_hostname for context in load_credentials(key, ca_file).trust.tls_contexts()]

    assert checks_host_name(KEY, None) == [False]
    assert checks_host_name(KEY, "default") == [False, True]
    assert checks_host_name(make_key(bytes(16)), None) == [True]


def test_identity_token_pins_only_the_self_signed_certificates_that_are_not_cas(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text(certificates.AUTHORITY + certificates.CLUSTER + certificates.ISSUED_BY_AUTHORITY)
    credentials = load_credentials(f" {TOKEN}\n", tmp_path / "ca.pem")
    assert (credentials.key, credentials.is_token) == (TOKEN, True)
    assert credentials.trust.pins == (certificates.CLUSTER_PIN,)
    assert [context.check_hostname for context in credentials.trust.tls_contexts()] == [False, True]
    assert load_credentials(KEY, tmp_path / "ca.pem").trust.pins == (PIN.hex(),)


def test_identity_token_without_a_ca_file_uses_the_system_trust_store() -> None:
    assert load_credentials(TOKEN, None).trust == Trust((), SYSTEM_CA)


def test_nodes_default_to_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOLDFAST_HTTP", "http://a:8081/, http://b:8081")
    assert Client()._urls == ["http://a:8081", "http://b:8081"]


def test_identity_token_may_have_whitespace_before_its_header() -> None:
    token = base64.urlsafe_b64encode(b' {"alg":"ES256"}').decode().rstrip("=") + ".e30.c2ln"
    assert load_credentials(token, None).is_token


@pytest.fixture
def _ca_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "ca.pem").write_text(certificates.CLUSTER)
    monkeypatch.setenv("HOLDFAST_CA_FILE", str(tmp_path / "ca.pem"))


@pytest.mark.usefixtures("_ca_file")
def test_client_with_a_ca_file_but_no_key_warns_about_a_plain_node(caplog: pytest.LogCaptureFixture) -> None:
    assert Client(["http://a"])._urls == ["http://a"]
    assert "http://a cannot be verified" in caplog.text


def test_client_can_be_pickled_after_it_was_used() -> None:
    client = Client(["https://a"], key=KEY)
    client.close()
    assert pickle.loads(pickle.dumps(client))._urls == ["https://a"]


@pytest.mark.parametrize(
    ("variable", "argument", "streams"),
    [
        ("", None, True),
        ("false", None, False),
        ("0", None, False),
        ("0", True, True),
        ("1", False, False),
        ("no", None, True),
    ],
)
def test_streaming_argument_overrides_the_variable_and_an_unknown_value_warns(
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    variable: str,
    argument: bool | None,
    streams: bool,
) -> None:
    monkeypatch.setenv("HOLDFAST_STREAMING", variable)
    assert (Client(["http://a"], streaming=argument)._engine._driver.streams is not None) == streams
    assert ("HOLDFAST_STREAMING" in caplog.text) == (variable == "no")


@pytest.mark.parametrize(
    ("variable", "argument", "spare"),
    [("", None, True), (" False", None, False), ("0", True, True), ("1", False, False), ("no", None, True)],
)
def test_spare_argument_overrides_the_variable_and_an_unknown_value_warns(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture, variable: str, argument: bool | None, spare: bool
) -> None:
    monkeypatch.setenv("HOLDFAST_SPARE", variable)
    assert Client(["http://a"], spare=argument)._engine._driver._spare == spare
    assert ("HOLDFAST_SPARE" in caplog.text) == (variable == "no")
