"""Helpers for both Python adapters. test/conformance/Adapter.ts defines the protocol."""

import json
import logging
import os
import re
from typing import Any

from holdfast import AsyncLock, Lock, LockOptions

Command = dict[str, Any]

logging.getLogger("holdfast").setLevel(logging.ERROR)  # Outages are expected here.


def emit(command: Command, event: str, **fields: object) -> None:
    os.write(1, json.dumps({"id": command["id"], "event": event, **fields}).encode() + b"\n")


def options(command: Command) -> LockOptions:
    result = LockOptions(
        ttl=command["ttlMs"] / 1000,
        wait=command["waitMs"] / 1000 if "waitMs" in command else None,
        shared=command.get("shared", False),
        permits=command.get("permits", 1),
        at_least=command.get("atLeastMs", 0) / 1000,
    )
    if "value" in command:
        result["value"] = command["value"]
    return result


def report(command: Command, lock: Lock | AsyncLock) -> None:
    emit(command, "granted", token=lock.token)
    lock.on_notice(lambda notice: emit(command, "notice", by=notice.by))
    lock.on_lost(lambda error: emit(command, "lost", reason=error.reason))


def error_name(error: BaseException) -> str:
    name = re.sub(r"\B([A-Z])", r"-\1", type(error).__name__).lower()
    return {"client-closed": "closed", "cancelled-error": "cancelled"}.get(name, name)
