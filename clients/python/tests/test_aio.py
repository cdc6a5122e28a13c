"""What `graft.aio` and its dialect add to the conformance suite's cases: their interface, and cancellation."""

import asyncio
import functools
import gc
import os
import sqlite3
import threading
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

import pytest
import sqlalchemy as sa
from cluster import HANG_LIMIT, poll
from proxy import Fault, Proxy
from sqlalchemy.ext.asyncio import create_async_engine

import graft
from graft import _worker, aio

INSERT = "INSERT INTO t(n) VALUES (1)"
NUMBERS = "WITH RECURSIVE r(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM r LIMIT ?)"


def in_loop(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    @functools.wraps(test)
    def run(**fixtures: object) -> None:
        asyncio.run(asyncio.wait_for(test(**fixtures), HANG_LIMIT))

    return run


@pytest.fixture
def proxied_url(db: graft.Connection, proxy: Proxy, database: str) -> str:
    return f"graft://{proxy.host}/{database}"


def count(db: graft.Connection) -> int:
    return int(db.execute("SELECT count(*) FROM t").fetchone()[0])


async def cancel(call: Awaitable[object], when: Callable[[], object], *, blocks_loop: bool = False) -> BaseException:
    task = asyncio.ensure_future(call)
    await asyncio.sleep(0)
    if blocks_loop:
        poll(when, "the call")
    else:
        await asyncio.to_thread(poll, when, "the call")
    task.cancel()
    with pytest.raises(asyncio.CancelledError) as caught:
        await task
    return caught.value


async def cancel_at(call: Awaitable[object], proxy: Proxy, sql: str, fault: Fault) -> BaseException:
    """Cancels a call while the proxy holds its request or response, until the test ends."""
    is_held, is_released = threading.Event(), threading.Event()

    def hold() -> None:
        is_held.set()
        is_released.wait(HANG_LIMIT)

    proxy.inject(sql, fault, hold)
    try:
        return await cancel(call, is_held.is_set)
    finally:
        is_released.set()


async def cancel_late(connection: aio.Connection, call: Awaitable[object]) -> BaseException:
    """Cancels a call that has finished, before its task has learned of that."""

    def is_finished() -> bool:
        connection._started.hand_over()
        return connection._started.is_idle

    return await cancel(call, is_finished, blocks_loop=True)


@in_loop
async def test_the_interface_of_aiosqlite_works(db: graft.Connection, url: str) -> None:
    async with aio.connect(url, iter_chunk_size=2) as connection:
        await connection.create_collation("reverse", max)
        assert (await connection.executemany("INSERT INTO t(n) VALUES (?)", [[1], [2]])).rowcount == 2
        assert await asyncio.create_task(connection.execute_insert(INSERT)) == (3,)
        assert connection.in_transaction
        with pytest.raises(sqlite3.ProgrammingError, match="await commit"):
            connection.isolation_level = None
        await connection.commit()
        connection.row_factory = aio.Row
        async with connection.execute("SELECT id FROM t") as cursor:
            assert [row["id"] async for row in cursor] == [1, 2, 3]
        with pytest.raises(sqlite3.ProgrammingError, match="closed cursor"):
            await cursor.fetchone()
        connection.row_factory = None
        assert len(await connection.execute_fetchall(f"{NUMBERS} SELECT zeroblob(1000) FROM r", [2000])) == 2000
        assert """INSERT INTO "t" VALUES(2,2);""" in [line async for line in connection.iterdump()]
        await connection.execute(INSERT)

    await connection.close()
    with pytest.raises(sqlite3.ProgrammingError, match="closed database"):
        await connection.execute(INSERT)
    assert count(db) == 3


@in_loop
async def test_only_a_statement_that_commits_needs_the_thread(
    db: graft.Connection, url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_worker, "_LOOP_WAIT_SECONDS", HANG_LIMIT)
    async with aio.connect(url, isolation_level=None) as connection:

        async def needs_thread(sql: str) -> bool:
            threads = []
            cursor = connection._sync.cursor()
            monkeypatch.setattr(cursor, "_accept", lambda *_: threads.append(threading.current_thread()))
            await connection._execute(cursor, sql, (), bool)
            return threads != [threading.current_thread()]

        statements = ["SELECT 1", INSERT, "BEGIN", INSERT, "COMMIT"]

        assert [await needs_thread(sql) for sql in statements] == [False, True, False, False, True]
        assert count(db) == 2


@in_loop
async def test_an_adapter_of_a_built_in_type_runs_once_and_not_on_the_event_loop(
    db: graft.Connection, url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    threads = []

    def adapt(value: float) -> str:
        threads.append(threading.current_thread().name)
        return str(value)

    adapters: dict[Any, Any] = sqlite3.adapters
    monkeypatch.setitem(adapters, (float, sqlite3.PrepareProtocol), adapt)
    async with aio.connect(url, isolation_level=None) as connection:
        await connection.execute("INSERT INTO t(n) VALUES (?)", [1.5])

    assert (threads, db.execute("SELECT n FROM t").fetchall()) == (["graft"], [("1.5",)])


@in_loop
async def test_a_call_fails_if_another_thread_closes_the_connection_during_its_submission(
    url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    connection = await aio.connect(url)

    class ContendedLock:
        def __enter__(self) -> None:
            connection.stop()

        def __exit__(self, *error: object) -> None:
            pass

    monkeypatch.setattr(connection._started, "_lock", ContendedLock())

    with pytest.raises(sqlite3.ProgrammingError, match="closed database"):
        await connection.commit()


@in_loop
async def test_calls_that_follow_a_sent_statement_keep_their_order(db: graft.Connection, url: str) -> None:
    connection = await aio.connect(url)
    await connection.execute(INSERT)
    double, add = (connection.execute(f"UPDATE t SET n = n {change}") for change in ("* 10", "+ 2"))

    await asyncio.gather(double, add, connection.commit())
    rows, _ = await asyncio.gather(connection.execute("SELECT 1"), connection.close())

    assert rows.description
    assert db.execute("SELECT n FROM t").fetchall() == [(12,)]


@in_loop
async def test_a_silent_node_does_not_stall_a_statement(proxy: Proxy, proxied_url: str) -> None:
    async with aio.connect(proxied_url) as connection:
        wait = functools.partial(poll, lambda: connection._started._current, "the thread to continue the call")
        proxy.inject("SELECT", Fault.DROP_RESPONSE, wait, needs_key=False)

        assert await connection.execute_fetchall("SELECT 7") == [(7,)]


@in_loop
async def test_a_canceled_statement_does_not_keep_the_lock_that_it_took(db: graft.Connection, url: str) -> None:
    async with aio.connect(url, isolation_level="IMMEDIATE") as connection:
        error = await cancel(connection.execute(INSERT), lambda: True, blocks_loop=True)

        assert not await connection.resolve(error)
        # Otherwise the lock would stay until the node's timeout.
        assert connection._sync._check()._stream.request is None
        db.executescript(INSERT)
        await connection.rollback()
        assert await connection.execute_fetchall("SELECT count(*) FROM t") == [(1,)]


@pytest.mark.parametrize("transport", ["upgrade", "post"])
@in_loop
async def test_canceling_a_query_frees_the_write_lock(db: graft.Connection, proxy: Proxy, proxied_url: str) -> None:
    async with aio.connect(proxied_url, isolation_level="IMMEDIATE") as connection:
        await connection.execute(INSERT)
        endless = connection.execute(f"{NUMBERS} SELECT max(n) FROM r", [-1])

        error = await cancel(endless, lambda: proxy.count("EXECUTE WITH"))

        assert connection.in_transaction
        with pytest.raises(graft.TransactionLostError):
            await connection.commit()
        db.executescript(INSERT)
        assert not await connection.resolve(error)
        await connection.rollback()
        assert await connection.execute_fetchall("SELECT count(*) FROM t") == [(1,)]


@pytest.mark.parametrize("fault", [Fault.DROP_REQUEST, Fault.DROP_RESPONSE])
@pytest.mark.parametrize("in_transaction", [True, False])
@in_loop
async def test_a_canceled_write_or_commit_is_resolved(
    db: graft.Connection, proxy: Proxy, proxied_url: str, fault: Fault, in_transaction: bool
) -> None:
    async with aio.connect(proxied_url, isolation_level="" if in_transaction else None) as connection:
        if in_transaction:
            await connection.execute(INSERT)
            error = await cancel_at(connection.commit(), proxy, "COMMIT", fault)
        else:
            error = await cancel_at(connection.execute(INSERT), proxy, INSERT, fault)
        timeout = TimeoutError()
        timeout.__cause__ = error

        assert await connection.resolve(timeout) == count(db) == (fault is Fault.DROP_RESPONSE)
        await connection.execute(INSERT)


@in_loop
async def test_a_call_that_finishes_just_before_its_cancellation_is_resolved(db: graft.Connection, url: str) -> None:
    async with aio.connect(url) as connection:
        write = await cancel_late(connection, connection.execute(INSERT))
        with pytest.raises(graft.TransactionLostError):
            await connection.commit()
        await connection.rollback()
        await connection.execute(INSERT)
        commit = await cancel_late(connection, connection.commit())
        script = await cancel_late(connection, connection.executescript(f"{INSERT}; BEGIN; {INSERT}"))
        await connection.rollback()

        assert (await connection.resolve(write), await connection.resolve(commit), count(db)) == (False, True, 2)
        with pytest.raises(graft.PartialWriteError):
            await connection.resolve(script)
        with pytest.raises(sqlite3.ProgrammingError, match="neither from a canceled call"):
            await connection.resolve(TimeoutError())


@in_loop
async def test_a_canceled_call_that_never_began_prevents_a_queued_commit(db: graft.Connection, url: str) -> None:
    may_continue = threading.Event()
    async with aio.connect(url) as connection:
        rows = iter(lambda: None if may_continue.wait(HANG_LIMIT) else (), None)
        await connection.execute(INSERT)
        slow, write, commit = map(
            asyncio.create_task, [connection.executemany(INSERT, rows), connection.execute(INSERT), connection.commit()]
        )

        await cancel(write, lambda: True)
        may_continue.set()

        await slow
        with pytest.raises(graft.TransactionLostError):
            await commit
    assert count(db) == 0


@pytest.mark.parametrize("order", ["queued", "lost response", "earlier", "later"])
@in_loop
async def test_resolve_refuses_if_another_task_has_committed_the_transaction(
    db: graft.Connection, proxy: Proxy, proxied_url: str, order: str
) -> None:
    async with aio.connect(proxied_url) as connection:
        await connection.execute(INSERT)
        if order == "queued":
            may_continue = threading.Event()
            rows = iter(lambda: None if may_continue.wait(HANG_LIMIT) else (), None)
            others = asyncio.gather(connection.executemany(INSERT, rows), connection.commit())
            error = await cancel(connection.commit(), lambda: True)
            may_continue.set()
            await others
        elif order == "lost response":
            await cancel_at(connection.commit(), proxy, "COMMIT", Fault.DROP_RESPONSE)
            error = await cancel_late(connection, connection.commit())
        elif order == "earlier":
            await connection.commit()
            error = await cancel_late(connection, connection.commit())
        else:
            write, commit = map(asyncio.ensure_future, [connection.execute("UPDATE t SET n = 2"), connection.commit()])
            error = await cancel_late(connection, write)
            await commit

        with pytest.raises(sqlite3.ProgrammingError, match="another call may have committed"):
            await connection.resolve(error)
    assert count(db) == 1


@in_loop
async def test_execute_insert_needs_no_request_after_its_write(proxy: Proxy, proxied_url: str) -> None:
    async with aio.connect(proxied_url, isolation_level=None) as connection:
        connection.row_factory = aio.Row

        row = await connection.execute_insert("INSERT INTO t(id) VALUES (7) RETURNING n, n")

        assert dict(row) == {"last_insert_rowid()": 7}
        assert proxy.requests[-1].text.startswith("EXECUTE INSERT")


@in_loop
async def test_execute_fetchall_is_resolved_if_it_is_canceled_after_its_write(db: graft.Connection, url: str) -> None:
    is_fetching, may_continue = threading.Event(), threading.Event()

    def hold(*_: object) -> None:
        is_fetching.set()
        may_continue.wait(HANG_LIMIT)

    async with aio.connect(url, isolation_level=None) as connection:
        connection.row_factory = hold
        write = connection.execute_fetchall(f"{NUMBERS} INSERT INTO t(n) SELECT n FROM r RETURNING zeroblob(1e5)", [4])

        error = await cancel(write, is_fetching.is_set)
        may_continue.set()

        assert (await connection.resolve(error), count(db)) == (True, 4)


@in_loop
async def test_the_retries_of_an_unavailable_cluster_can_be_interrupted(proxy: Proxy, proxied_url: str) -> None:
    async with aio.connect(proxied_url, failover_timeout=2 * HANG_LIMIT) as connection:
        proxy.go_down()
        query = asyncio.create_task(connection.execute("SELECT 1"))
        await asyncio.to_thread(poll, lambda: proxy.count("EXECUTE SELECT"), "the query")

        await connection.interrupt()

        with pytest.raises(sqlite3.OperationalError, match="interrupted"):
            await query


@in_loop
async def test_a_failed_or_abandoned_connection_leaves_no_thread_or_lock(db: graft.Connection, url: str) -> None:
    before = set(threading.enumerate())
    with pytest.raises(sqlite3.OperationalError, match="unable to open"):
        await aio.connect("graft://")
    connection = await aio.connect(url, isolation_level="IMMEDIATE")
    await connection.execute(INSERT)

    del connection
    gc.collect()

    poll(lambda: set(threading.enumerate()) <= before, "the threads to end")
    db.executescript(INSERT)
    assert count(db) == 1


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_gets_a_thread_of_its_own(db: graft.Connection, url: str) -> None:
    connection = asyncio.run(aio.connect(url, isolation_level=None).__aenter__())

    async def write_and_close() -> None:
        await asyncio.wait_for(connection.execute(INSERT), HANG_LIMIT)
        await connection.close()

    if not (child := os.fork()):
        try:
            asyncio.run(write_and_close())
        finally:
            os._exit(0)
    os.waitpid(child, 0)
    asyncio.run(write_and_close())

    assert count(db) == 2


@in_loop
async def test_the_async_engine_has_savepoints_streams_and_autocommit(db: graft.Connection, url: str) -> None:
    engine = create_async_engine(url, poolclass=sa.NullPool)
    table = sa.Table("t", sa.MetaData(), sa.Column("id", sa.Integer, primary_key=True), sa.Column("n", sa.Text))

    async with engine.begin() as connection:
        async with connection.begin_nested() as savepoint:
            await connection.execute(table.insert().values(n="undone"))
            await savepoint.rollback()
        returned = await connection.execute(table.insert().returning(table.c.n), [{"n": "a"}, {"n": "b"}])
        matches = await connection.stream_scalars(sa.select(table.c.id).where(table.c.n.regexp_match("^b")))
        assert [each async for each in matches] == [2]
    async with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        await connection.execute(table.insert().values(n="c"))

    assert (returned.scalars().all(), count(db)) == (["a", "b"], 3)


@in_loop
async def test_the_async_engine_replaces_a_canceled_connection(
    db: graft.Connection, proxy: Proxy, proxied_url: str
) -> None:
    engine = create_async_engine(proxied_url, pool_size=1, max_overflow=0)

    async def write() -> None:
        async with engine.begin() as connection:
            await connection.exec_driver_sql(INSERT)

    error = await cancel_at(write(), proxy, "COMMIT", Fault.DROP_RESPONSE)

    async with engine.connect() as connection:
        driver: Any = (await connection.get_raw_connection()).driver_connection
        assert await driver.resolve(error)
    await write()
    await engine.dispose()
    assert count(db) == 2
