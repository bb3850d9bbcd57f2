"""Access keys, and the TLS settings that ensure that a key is sent only to its own cluster.

A key is ``hfk_`` followed by 36 bytes in base64url: a secret (16), the pin of the cluster (16) and a checksum (4).
The pin is the first half of the SHA-256 hash of the public key that the nodes present.
"""

import base64
import codecs
import hashlib
import os
import re
import ssl
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ._errors import ConfigError

KeySource = str | Callable[[], str]
StrPath = str | os.PathLike[str]

SYSTEM_CA = "default"


@dataclass(frozen=True)
class Credentials:
    key: str | None = field(default=None, repr=False)
    pin: str | None = None
    ca: str | None = None
    """Certificates in PEM, or `SYSTEM_CA`."""

    def tls_contexts(self) -> list[ssl.SSLContext]:
        """The ways to authenticate a server. With a pin, a CA is trusted only if it was configured explicitly."""
        contexts: list[ssl.SSLContext] = [] if self.pin is None else [_pinned_context(self.pin)]
        if self.pin is None or self.ca is not None:
            context = ssl.create_default_context(cadata=None if self.ca == SYSTEM_CA else self.ca)
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
            contexts.append(context)
        return contexts


def load_credentials(key: KeySource | None, ca_file: StrPath | None) -> Credentials:
    """Reads the current key and CA, falling back to the environment. May block."""
    if key is not None:
        text, origin = key() if callable(key) else key, "key"
    elif text := os.environ.get("HOLDFAST_KEY", ""):
        origin = "HOLDFAST_KEY"
    elif origin := os.environ.get("HOLDFAST_KEY_FILE", ""):
        text = _read(origin)
    else:
        return Credentials(ca=_load_ca(ca_file))
    return Credentials(text.strip(), _pin_of_key(text.strip(), origin), _load_ca(ca_file))


def _load_ca(ca_file: StrPath | None) -> str | None:
    path = ca_file or os.environ.get("HOLDFAST_CA_FILE")
    if not path:
        return None
    if path == SYSTEM_CA:
        return SYSTEM_CA
    certificates = re.findall(r"-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----", _read(path), re.DOTALL)
    if not certificates:
        raise ConfigError(f"{path} contains no PEM certificate")
    return "\n".join(certificates)


def _read(path: StrPath) -> str:
    try:
        data = Path(path).read_bytes()
    except OSError as error:
        raise ConfigError(f"cannot read {path}: {error.strerror}") from error
    # Redirection in Windows PowerShell writes UTF-16.
    return data.decode("utf-16" if data.startswith(codecs.BOM_UTF16_LE) else "utf-8-sig", "replace")


def _pin_of_key(key: str, origin: str) -> str | None:
    if not re.fullmatch(r"hfk_[A-Za-z0-9_-]{48}", key):
        raise ConfigError(f"{origin} is not an access key: expected hfk_ and 48 characters")
    data = base64.urlsafe_b64decode(key.removeprefix("hfk_"))
    if hashlib.sha256(data[:32]).digest()[:4] != data[32:]:
        raise ConfigError(f"{origin} has an invalid checksum: copy the access key again")
    return data[16:32].hex() if any(data[16:32]) else None


def _pinned_context(pin: str) -> ssl.SSLContext:
    """A context whose handshake fails unless the server has the pinned key. Names and dates are irrelevant."""

    class PinnedConnection(ssl.SSLObject):
        def do_handshake(self) -> None:
            super().do_handshake()
            certificate = self.getpeercert(binary_form=True)
            if certificate is None or not hashlib.sha256(_public_key(certificate)).hexdigest().startswith(pin):
                raise ssl.SSLCertVerificationError(ssl.SSL_ERROR_SSL, "the server is not the cluster of this key")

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


def _public_key(certificate: bytes) -> bytes:
    """Extracts subjectPublicKeyInfo from a DER certificate (RFC 5280, section 4.1) that OpenSSL has parsed."""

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
    has_version = certificate[offset] == 0xA0
    for _ in range(5 + has_version):  # version, serialNumber, signature, issuer, validity, subject
        _, offset = element(offset)
    return certificate[offset : element(offset)[1]]
