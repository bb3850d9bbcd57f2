"""The renewer keeps a lock that the program does not refer to."""

from holdfast.testing import FakeCluster

from public.test_blocks import elsewhere, tokens


def test_lock_that_is_entered_by_hand_or_acquired_is_renewed_without_a_reference(cluster: FakeCluster) -> None:
    client = cluster.client()
    elsewhere(lambda: client.lock("entered", ttl=3600).__enter__().token)
    client.acquire("acquired", ttl=3600)
    assert [session.is_abandoned() for session in client._engine._renewer.sessions] == [False, False]


def test_lock_stays_held_if_the_program_drops_an_exit_method_that_it_has_looked_up(cluster: FakeCluster) -> None:
    scope = cluster.client().lock("a")
    exit_method = scope.__exit__
    lock = scope.__enter__()
    del exit_method
    assert not lock._session.needs_end
    scope.__exit__(None, None, None)
    assert tokens(cluster, "a") == []
