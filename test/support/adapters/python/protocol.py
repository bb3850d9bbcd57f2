"""Helpers for both Python adapters. test/support/adapters/Adapter.ts defines the protocol."""

import gc
import json
import logging
import os
import re
import threading
import tracemalloc
from collections.abc import Iterable
from typing import Any

from holdfast import AsyncLock, Holder, Lock, LockEvent, LockLost, LockOptions

Command = dict[str, Any]


def emit(command: Command, event: str, **fields: object) -> None:
    os.write(1, json.dumps({"id": command["id"], "event": event, **fields}).encode() + b"\n")


class Warnings(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        emit({"id": 0}, "warning", message=record.getMessage())
        if os.environ.get("ADAPTER_BLOCK_LOGS"):
            threading.Event().wait()


logging.getLogger("holdfast").addHandler(Warnings())


def options(command: Command) -> LockOptions:
    result = LockOptions(
        ttl=command["ttlMs"] / 1000,
        shared=command.get("shared", False),
        permits=command.get("permits", 1),
        take=command.get("take", 1),
        at_least=command.get("atLeastMs", 0) / 1000,
        max_hold=command["maxHoldMs"] / 1000 if "maxHoldMs" in command else None,
        progress=command["progressMs"] / 1000 if "progressMs" in command else None,
        reentrant=command.get("reentrant", False),
    )
    if "waitMs" in command:
        result["wait"] = command["waitMs"] / 1000
    if "value" in command:
        result["value"] = command["value"]
    return result


def names(command: Command) -> list[str]:
    return [command["name"], *command.get("also", [])]


def report(command: Command, lock: Lock | AsyncLock, locks: Iterable[Lock | AsyncLock]) -> None:
    def lost(error: LockLost) -> None:
        if first_loss.acquire(blocking=False):
            cause = error.diagnosis and error.diagnosis.cause
            emit(command, "lost", reason=error.reason, cause=cause, message=str(error))

    first_loss = threading.Lock()
    emit(command, "granted", token=lock.token)
    lock.on_notice(lambda notice: emit(command, "notice", by=notice.by))
    for each in locks:
        each.on_lost(lost)


def report_item(command: Command, item: LockEvent | Holder | None) -> None:
    if isinstance(item, LockEvent):
        emit(command, "change", type=item.type, name=item.name)
    else:
        emit(command, "leader", value=item and item.value)


def report_leases(command: Command, locks: Iterable[Lock | AsyncLock | None]) -> None:
    leases = [{"token": lock.token, "remainingMs": lock.remaining * 1000, "held": lock.held} for lock in locks if lock]
    emit(command, "leases", leases=leases)


def report_memory(command: Command) -> None:
    tracemalloc.start()
    gc.collect()
    emit(command, "memory", bytes=tracemalloc.get_traced_memory()[0])


def error_name(error: BaseException) -> str:
    name = re.sub(r"\B([A-Z])", r"-\1", type(error).__name__).lower()
    return {"client-closed": "closed", "cancelled-error": "cancelled", "value-error": "invalid-request"}.get(name, name)
