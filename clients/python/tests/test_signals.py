"""Signal handlers that raise an exception, or use the connection, in the middle of a call."""

import functools
import gc
import inspect
import signal
import sqlite3
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from itertools import count, cycle
from types import FrameType
from typing import Any

import pytest
from cluster import HANG_LIMIT
from proxy import Fault, Proxy

import graft

INSERT = "INSERT INTO t(n) VALUES (?)"

# An interruption can leave a socket to the garbage collector.
pytestmark = pytest.mark.filterwarnings("ignore:unclosed <socket:ResourceWarning")

# The types that the driver catches somewhere, and one that isn't an Exception.
ERRORS: list[Callable[[], BaseException]] = [
    TimeoutError,
    lambda: ConnectionRefusedError(111, "from the handler"),
    lambda: BlockingIOError(11, "from the handler"),
    ValueError,
    KeyError,
    sqlite3.IntegrityError,
    KeyboardInterrupt,
]


@pytest.fixture(autouse=True)
def _collect_garbage() -> Iterator[None]:
    yield
    gc.collect()


@contextmanager
def handling(handler: Callable[..., object]) -> Iterator[None]:
    previous = signal.signal(signal.SIGUSR1, handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGUSR1, previous)


def interrupt(call: Callable[[], object], error: BaseException, seen: set[object]) -> bool:
    """Raises an error from a signal handler at the first place in the driver that isn't in `seen`, and adds it.

    Returns False if the call reaches no such place.
    """
    places: set[object] = set()

    def fail(*arguments: object) -> None:
        raise error

    def profile(frame: FrameType, event: str, argument: object) -> None:
        # Python checks for signals when a function starts, and after a call.
        is_resumed = event == "call" and frame.f_code.co_flags & inspect.CO_GENERATOR
        if event in ("call", "c_return") and not is_resumed and frame.f_globals["__name__"].startswith("graft."):
            # All requests share their code, so a place includes its callers.
            place = tuple((each.f_code, each.f_lasti) for each, _ in traceback.walk_stack(frame))
            if place not in seen:
                seen.add(place)
                places.add(place)
                signal.raise_signal(signal.SIGUSR1)

    with handling(fail):
        try:
            # Python discards the exceptions of finalizers, such as those of earlier connections.
            gc.disable()
            sys.setprofile(profile)
            call()
        except BaseException as caught:
            if caught is not error:
                raise
            return True
        finally:
            sys.setprofile(None)
            gc.enable()
    assert not places, f"{error!r} was discarded at {places}"
    return False


def write(connection: graft.Connection, kind: str, value: int) -> None:
    match kind:
        case "insert":
            connection.execute(f"{INSERT} RETURNING n", [value]).fetchall()
        case "executemany":
            connection.executemany(INSERT, [[value]])
        case "executescript":
            connection.executescript(f"INSERT INTO t(n) VALUES ({value})")
        case _:
            connection.commit()


@pytest.mark.parametrize("kind", ["insert", "executemany", "executescript", "commit"])
def test_an_exception_at_any_point_of_a_write_arrives_and_its_outcome_is_true(db: graft.Connection, kind: str) -> None:
    db.isolation_level = None
    seen: set[object] = set()
    errors = cycle(ERRORS)
    outcomes = set()
    has_session = True

    for value in count():
        error = next(errors)()
        # A write without a session takes two attempts, whose places are the same. So that case comes last.
        db.execute("DELETE FROM t WHERE 0")
        if not has_session:
            vars(db)["_executor"]._stream._session = None
        if kind == "commit":
            # The write lock of a transaction whose commit was cut off would delay the next one.
            db.execute("BEGIN CONCURRENT")
            db.execute(INSERT, [value])
        if not interrupt(functools.partial(write, db, kind, value), error, seen):
            if not has_session:
                break
            has_session = False
            continue

        claim = None
        if isinstance(error.__cause__, graft.UnknownOutcomeError):
            with suppress(sqlite3.ProgrammingError):
                assert db.execute("SELECT 'own row'").fetchall() == [("own row",)]
            claim = db.resolve(error.__cause__)
        elif db.in_transaction:
            try:
                db.commit()
                claim = True
            except graft.TransactionLostError:
                db.rollback()
                claim = False
        [(stored,)] = db.execute("SELECT count(*) FROM t WHERE n = ?", [value]).fetchall()
        assert stored in ((0, 1) if claim is None else (claim,))
        outcomes.add(claim)

    assert {True, False} <= outcomes


def test_an_exception_at_any_point_of_connecting_arrives(url: str) -> None:
    connections: list[graft.Connection] = []

    for create_error in ERRORS[:4]:
        seen: set[object] = set()
        while interrupt(lambda: connections.append(graft.connect(url)), create_error(), seen):
            pass

    assert [connection.execute("SELECT 1").fetchone() for connection in connections] == [(1,)] * 4
    for connection in connections:
        connection.close()


def signal_during(proxy: Proxy, text: str, handler: Callable[[], object], call: Callable[[], Any]) -> Any:
    """Runs a handler after the node has run a request, while the driver waits for the response."""
    main, is_handled = threading.get_ident(), threading.Event()

    def send() -> None:
        signal.pthread_kill(main, signal.SIGUSR1)
        is_handled.wait(HANG_LIMIT)

    def handle(number: int, frame: object) -> None:
        del number, frame
        try:
            handler()
        finally:
            is_handled.set()

    proxy.inject(text, Fault.DROP_RESPONSE, send, needs_key="SELECT" not in text)
    with handling(handle):
        return call()


def expire() -> None:
    raise TimeoutError("the application's deadline")


def test_a_commit_that_times_out_is_not_reported_as_rolled_back(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.execute(INSERT, [1])

    with pytest.raises(TimeoutError, match="deadline") as caught:
        signal_during(proxy, "COMMIT", expire, proxied.commit)

    with pytest.raises(sqlite3.ProgrammingError, match="unknown outcome"):
        proxied.commit()
    assert isinstance(cause := caught.value.__cause__, graft.UnknownOutcomeError)
    assert proxied.resolve(cause)


def test_an_interrupted_script_reports_how_far_it_got(proxied: graft.Connection, proxy: Proxy) -> None:
    script = "INSERT INTO t(n) VALUES (1);DELETE FROM t;"

    with pytest.raises(TimeoutError) as caught:
        signal_during(proxy, "SCRIPT DELETE", expire, lambda: proxied.executescript(script))

    assert isinstance(cause := caught.value.__cause__, graft.PartialWriteError)
    assert cause.completed == 1


def test_a_handler_cannot_use_the_connection_during_a_request(proxied: graft.Connection, proxy: Proxy) -> None:
    calls: list[Callable[[], object]] = [
        lambda: proxied.execute("SELECT 'inner'"),
        lambda: proxied.executemany(INSERT, [[1]]),
        lambda: proxied.executescript("DELETE FROM t"),
        lambda: setattr(proxied, "autocommit", False),
        proxied.commit,
        proxied.rollback,
        proxied.close,
    ]

    def use() -> None:
        while calls:
            with pytest.raises(sqlite3.ProgrammingError, match="signal handler"):
                calls.pop()()

    rows = signal_during(proxy, "SELECT 'outer'", use, lambda: proxied.execute("SELECT 'outer'").fetchall())

    assert (rows, calls) == ([("outer",)], [])


def test_a_handlers_database_error_does_not_repeat_a_batch(proxied: graft.Connection, proxy: Proxy) -> None:
    proxied.isolation_level = None

    with pytest.raises(sqlite3.ProgrammingError, match="signal handler"):
        signal_during(proxy, "INSERT", proxied.commit, lambda: proxied.executemany(INSERT, [[1], [2]]))

    assert proxied.execute("SELECT n FROM t").fetchall() == [(1,), (2,)]
