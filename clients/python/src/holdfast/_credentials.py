"""Access keys and identity tokens, and the TLS settings that verify a node before either is sent to it.

An access key is ``hfk_`` followed by 36 bytes in base64url: a secret (16), the cluster's pin (16) and a checksum (4).
The pin is the first half of the SHA-256 hash of the public key that the nodes present. An identity token is a JWT. It
has no pin, so the pin is computed from the cluster's certificate in the CA file.
"""

import base64
import functools
import hashlib
import os
import re
import ssl
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ._errors import ConfigError

KeySource = str | Callable[[], str]
StrPath = str | os.PathLike[str]

SYSTEM_CA = "default"
REQUIRES_TLS = "keys and identity tokens are sent only over TLS: node URLs must start with https://"

_IDENTITY_TOKEN = re.compile(r"([\w-]+)\.[\w-]+\.[\w-]+", re.ASCII)
_MAX_TOKEN_BYTES = 16384
_PEM_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----", re.DOTALL)


class Trust(NamedTuple):
    """How to verify a node before credentials are sent to it: by each pinned public key in turn, and then by CA."""

    pins: tuple[str, ...] = ()
    ca: str | None = SYSTEM_CA
    """Certificates in PEM, `SYSTEM_CA`, or None if no CA is trusted."""

    def tls_contexts(self) -> list[ssl.SSLContext]:
        contexts = [_pinned_context(pin) for pin in self.pins]
        if self.ca is not None:
            context = ssl.create_default_context(cadata=None if self.ca == SYSTEM_CA else self.ca)
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
            contexts.append(context)
        return contexts


@dataclass(frozen=True)
class Credentials:
    key: str | None = field(default=None, repr=False)
    """An access key or an identity token."""
    trust: Trust = field(default_factory=Trust)
    awaits_key: bool = False
    """Whether the key file is empty."""

    @property
    def is_token(self) -> bool:
        return self.key is not None and not self.key.startswith("hfk_")


def load_credentials(key: KeySource | None, ca_file: StrPath | None, uses_tls: bool = True) -> Credentials:
    """Reads the current key and CA file, falling back to the environment. May block."""
    ca = _load_ca(ca_file) if uses_tls else None
    text, origin = _load_key(key)
    if not text and key is None:
        return Credentials(trust=Trust(ca=ca or SYSTEM_CA), awaits_key=bool(origin))
    if _is_identity_token(text):
        if len(text) > _MAX_TOKEN_BYTES:
            raise ConfigError(
                f"{origin} is an identity token of more than {_MAX_TOKEN_BYTES} bytes, which nodes reject"
            )
        return Credentials(text, Trust(_cluster_pins(ca or ""), ca or SYSTEM_CA))
    # A key with a pin trusts CAs only if they were configured explicitly.
    pin = _pin_of_key(text, origin)
    return Credentials(text, Trust(ca=ca or SYSTEM_CA) if pin is None else Trust((pin,), ca))


def variable(name: str) -> str:
    """Returns an environment variable, or an empty string."""
    return _trim(os.environ.get(name, ""))


def _trim(text: str) -> str:
    return text.removeprefix("\ufeff").strip()


def _load_key(key: KeySource | None) -> tuple[str, str]:
    """Returns the key, which may be empty, and where it came from."""
    if key is not None:
        return _trim(key() if callable(key) else key), "key"
    if text := variable("HOLDFAST_KEY"):
        return text, "HOLDFAST_KEY"
    path = variable("HOLDFAST_KEY_FILE")
    return path and _read(path).strip(), path


def _is_identity_token(text: str) -> bool:
    match = _IDENTITY_TOKEN.fullmatch(text)
    if match is None or len(match[1]) % 4 == 1:
        return False
    return base64.urlsafe_b64decode(match[1] + "==").lstrip(b" \t\r\n").startswith(b"{")


def _load_ca(ca_file: StrPath | None) -> str | None:
    path = ca_file or variable("HOLDFAST_CA_FILE")
    if not path:
        return None
    if path == SYSTEM_CA:
        return SYSTEM_CA
    pem = "\n".join(_PEM_CERTIFICATE.findall(_read(path)))
    if not pem:
        raise ConfigError(f"{path} contains no PEM certificate")
    try:
        _authorities(pem)
    except (ssl.SSLError, TypeError) as error:  # TypeError means that the text is not ASCII.
        raise ConfigError(f"{path} contains a malformed certificate") from error
    return pem


@functools.lru_cache(maxsize=4)  # The file is reloaded often, and a large bundle is slow to parse.
def _authorities(pem: str) -> frozenset[bytes]:
    """Validates all certificates in `pem`, and returns the CA certificates in DER."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=pem)
    return frozenset(context.get_ca_certs(binary_form=True))


def _cluster_pins(pem: str) -> tuple[str, ...]:
    """Returns the pins of the cluster certificates in `pem`. A cluster certificate is self-signed, and is not a CA."""
    pins = []
    for certificate in map(ssl.PEM_cert_to_DER_cert, _PEM_CERTIFICATE.findall(pem)):
        fields = _parse_certificate(certificate)
        if fields.issuer == fields.subject and certificate not in _authorities(pem):
            pins.append(_pin_of_certificate(certificate))
    return tuple(pins)


def _read(path: StrPath) -> str:
    try:
        with open(os.fspath(path), encoding="utf-8-sig") as file:
            if "\0" not in (text := file.read()):
                return text
    except OSError as error:
        raise ConfigError(f"cannot read {path}: {error.strerror}") from error
    except UnicodeDecodeError:  # The error contains the file's bytes.
        pass
    raise ConfigError(f"{path} is not UTF-8 text: save it as UTF-8")


def _pin_of_key(key: str, origin: str) -> str | None:
    if not re.fullmatch(r"hfk_[A-Za-z0-9_-]{48}", key):
        raise ConfigError(f"{origin} is not an access key (hfk_ and 48 characters) or an identity token (a JWT)")
    data = base64.urlsafe_b64decode(key.removeprefix("hfk_"))
    if hashlib.sha256(data[:32]).digest()[:4] != data[32:]:
        raise ConfigError(f"{origin} has an invalid checksum: copy the access key again")
    return data[16:32].hex() if any(data[16:32]) else None


def _pinned_context(pin: str) -> ssl.SSLContext:
    """Returns a TLS context that accepts only a server with the pinned public key. It ignores names and dates."""

    class PinnedConnection(ssl.SSLObject):
        def do_handshake(self) -> None:
            super().do_handshake()
            certificate = self.getpeercert(binary_form=True)
            if certificate is None or _pin_of_certificate(certificate) != pin:
                raise ssl.SSLCertVerificationError(ssl.SSL_ERROR_SSL, "the server's certificate is not the cluster's")

    class PinnedContext(ssl.SSLContext):
        sslobject_class = PinnedConnection

        def wrap_bio(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, *_: Any, **__: Any) -> ssl.SSLObject:
            # A node has several certificates during a key rotation. The server name selects one.
            return super().wrap_bio(incoming, outgoing, server_hostname=pin)

        def wrap_socket(self, *_: Any, **__: Any) -> ssl.SSLSocket:
            raise NotImplementedError("a socket would bypass the pin")

    context = PinnedContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def _pin_of_certificate(certificate: bytes) -> str:
    return hashlib.sha256(_parse_certificate(certificate).public_key).hexdigest()[:32]


class _Certificate(NamedTuple):
    """The mandatory fields of an X.509 certificate (RFC 5280, section 4.1), each in DER."""

    serial_number: bytes
    signature: bytes
    issuer: bytes
    validity: bytes
    subject: bytes
    public_key: bytes


def _parse_certificate(certificate: bytes) -> _Certificate:
    """Splits a DER certificate into its fields. OpenSSL must have accepted the certificate already."""

    def element(offset: int) -> tuple[int, int]:
        """Returns where the content of the element at `offset` starts and ends."""
        start, length = offset + 2, certificate[offset + 1]
        if length == 0x80:
            raise ssl.SSLCertVerificationError(ssl.SSL_ERROR_SSL, "the certificate is not in DER")
        if length > 0x80:
            start += length - 0x80
            length = int.from_bytes(certificate[offset + 2 : start])
        return start, start + length

    tbs_certificate, _ = element(0)
    offset, _ = element(tbs_certificate)
    if certificate[offset] == 0xA0:  # The optional version field.
        _, offset = element(offset)
    fields = []
    for _ in _Certificate._fields:
        _, end = element(offset)
        fields.append(certificate[offset:end])
        offset = end
    return _Certificate(*fields)
