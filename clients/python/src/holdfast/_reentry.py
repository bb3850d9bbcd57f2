"""The blocks that share the grant of a reentered lock. Each has its own handle.

An inner block can outlast the outer one, for example in a generator. The end of a block, or a release through its
handle, therefore takes effect only when every other block has ended. Any thread can release a lock, and a signal
handler could find a mutex locked. So a release and a new block each record themselves before they check for the other.
"""

from collections.abc import Callable
from typing import Protocol

from ._session import Session


class Handle(Protocol):
    _session: Session
    _has_released: bool


class Reentry:
    def __init__(self, outermost: Handle) -> None:
        self._blocks = {outermost: outermost._session.is_abandoned}
        """For each handle, whether its `with` statement has ended. An interrupt can prevent the call of `leave`."""
        outermost._session.is_abandoned = self.is_unused

    def enter(self, lock: Handle, has_ended: Callable[[], bool]) -> None:
        self._blocks[lock] = has_ended

    def leave(self, lock: Handle) -> None:
        self._blocks.pop(lock, None)

    def is_running(self, lock: Handle) -> bool:
        return (has_ended := self._blocks.get(lock)) is not None and not has_ended()

    @property
    def running(self) -> list[Handle]:
        """The handles of the running blocks, outermost first."""
        return [lock for lock, has_ended in self._blocks.copy().items() if not has_ended()]

    def is_unused(self) -> bool:
        running = self.running
        return not running or (len(running) == 1 and running[0]._has_released)
