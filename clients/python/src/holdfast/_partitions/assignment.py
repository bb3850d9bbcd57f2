"""A port of src/client/partitions/Assignment.ts. Clients of every language and release must compute the same result."""

from collections import Counter
from collections.abc import Container, Sequence
from itertools import count as rounds

_NOBODY = 0
_MASK = 0xFFFFFFFF


def assign(count: int, workers: Sequence[int], suspended: Container[int]) -> list[int]:
    """Returns the token of each partition's worker. `workers` is in ascending order and not empty."""
    owners = _fill([_NOBODY] * count, workers)
    active = [worker for worker in workers if worker not in suspended]
    return _fill([_NOBODY if owner in suspended else owner for owner in owners], active) if active else owners


def _fill(owners: list[int], workers: Sequence[int]) -> list[int]:
    """In each round, every worker with capacity draws a partition, and takes it if it has no owner."""
    quota, extras = divmod(len(owners), len(workers))
    loads = Counter(owners)
    extras -= sum(loads[worker] > quota for worker in workers)
    drawing = [(worker, _mix(worker)) for worker in workers]

    def has_capacity(worker: int) -> bool:
        return loads[worker] < (quota + 1 if extras > 0 else quota)

    for number in rounds():
        if loads[_NOBODY] == 0:
            break
        for worker, seed in drawing:
            partition = _mix(seed + number * 0x9E3779B9) % len(owners)
            if owners[partition] == _NOBODY and has_capacity(worker):
                owners[partition] = worker
                loads[_NOBODY] -= 1
                loads[worker] += 1
                extras -= loads[worker] > quota
        drawing = [entry for entry in drawing if has_capacity(entry[0])]
    return owners


def _mix(value: int) -> int:
    """The finalizer of MurmurHash3, applied to the low 32 bits."""
    value &= _MASK
    value = (value ^ value >> 16) * 0x85EBCA6B & _MASK
    value = (value ^ value >> 13) * 0xC2B2AE35 & _MASK
    return value ^ value >> 16
