"""The driver for asyncio, with the interface of aiosqlite.

Each connection runs a `graft.Connection` on a thread of its own. Canceling a call interrupts it on the server, and ends
its transaction: later calls fail until `rollback()`. `Connection.resolve` finds out whether the call has committed.
"""

from __future__ import annotations

import asyncio
import sqlite3
from collections.abc import AsyncIterator, Callable, Coroutine, Generator, Iterable
from functools import partial
from itertools import islice
from typing import Any, TypeVar

import graft

from . import (
    PARSE_COLNAMES as PARSE_COLNAMES,
    PARSE_DECLTYPES as PARSE_DECLTYPES,
    DatabaseError as DatabaseError,
    DataError as DataError,
    Error as Error,
    IntegrityError as IntegrityError,
    InterfaceError as InterfaceError,
    InternalError as InternalError,
    NotSupportedError as NotSupportedError,
    OperationalError as OperationalError,
    PartialWriteError as PartialWriteError,
    ProgrammingError as ProgrammingError,
    Row as Row,
    TransactionLostError as TransactionLostError,
    UnknownOutcomeError as UnknownOutcomeError,
    Warning as Warning,
    paramstyle as paramstyle,
    register_adapter as register_adapter,
    register_converter as register_converter,
    sqlite_version as sqlite_version,
    sqlite_version_info as sqlite_version_info,
)
from ._client import SentRequest
from ._connection import parse_isolation_level
from ._rows import Description
from ._worker import Call, CanceledCallError, Worker

_Value = TypeVar("_Value")


def connect(database: str, *, iter_chunk_size: int = 64, **options: Any) -> Connection:
    """Returns a connection that opens with `await` or `async with`. Takes the arguments of `graft.connect`.

    `async for` fetches `iter_chunk_size` rows at a time.
    """
    return Connection(partial(graft.connect, database, **options | {"check_same_thread": False}), iter_chunk_size)


class _Result(Coroutine[Any, Any, _Value]):
    """A coroutine that `async with` accepts too, and whose cursor is then closed at the end of the block."""

    def __init__(self, coroutine: Coroutine[Any, Any, _Value]) -> None:
        self._coroutine = coroutine

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *error: Any) -> Any:
        return self._coroutine.throw(*error)

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, None, _Value]:
        return self._coroutine.__await__()

    async def __aenter__(self) -> _Value:
        self._value = await self._coroutine
        return self._value

    async def __aexit__(self, *error: object) -> None:
        if isinstance(self._value, Cursor):
            await self._value.close()


def _forwarded(name: str) -> Callable[..., Coroutine[Any, Any, None]]:
    async def method(self: Connection, *arguments: Any, **options: Any) -> None:
        await self._run_to_end(partial(getattr(self._sync, name), *arguments, **options))

    method.__name__ = name
    method.__doc__ = f"See `graft.Connection.{name}`."
    return method


class Connection:
    """A connection to a Graft cluster, like `aiosqlite.Connection`. Tasks that share it share its transaction."""

    _worker: Worker | None = None

    def __init__(self, connector: Callable[[], graft.Connection], iter_chunk_size: int = 64) -> None:
        self._connector = connector
        self._iter_chunk_size = iter_chunk_size
        # The thread adds the connection. It must not refer to this object, whose finalizer stops it.
        self._opened: list[graft.Connection] = []

    def __await__(self) -> Generator[Any, None, Connection]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Connection:
        if self._worker is None:
            self._worker, opened, connector = Worker(), self._opened, self._connector
            try:
                await self._worker.run(Call(lambda: opened.append(connector()), is_interruptible=True))
            except BaseException:
                self.stop()
                raise
        return self

    async def __aexit__(self, *error: object) -> None:
        """Closes the connection without a commit."""
        await self.close()

    def __del__(self) -> None:
        self.stop()

    @property
    def in_transaction(self) -> bool:
        """Whether a transaction is open. A lost or canceled one counts as open until `rollback()`."""
        return self._started.is_cleaning_up or self._sync._check().is_known_in_transaction

    @property
    def total_changes(self) -> int:
        raise sqlite3.NotSupportedError("total_changes would block the event loop; execute SELECT total_changes()")

    @property
    def isolation_level(self) -> str | None:
        return self._sync.isolation_level

    @isolation_level.setter
    def isolation_level(self, value: str | None) -> None:
        executor = self._sync._check()
        if value is None and executor.autocommit is None and self.in_transaction:
            raise sqlite3.ProgrammingError("isolation_level = None would commit the transaction; await commit() first")
        executor.isolation_level = parse_isolation_level(value)

    @property
    def row_factory(self) -> Callable[..., Any] | None:
        return self._sync.row_factory

    @row_factory.setter
    def row_factory(self, factory: Callable[..., Any] | None) -> None:
        self._sync.row_factory = factory

    @property
    def text_factory(self) -> Callable[[bytes], Any]:
        return self._sync.text_factory

    @text_factory.setter
    def text_factory(self, factory: Callable[[bytes], Any]) -> None:
        self._sync.text_factory = factory

    def cursor(self) -> _Result[Cursor]:
        async def create() -> Cursor:
            return Cursor(self, self._sync.cursor())

        return _Result(create())

    def execute(self, sql: str, parameters: Any = None) -> _Result[Cursor]:
        return _Result(self._open_cursor(Cursor.execute, sql, parameters))

    def executemany(self, sql: str, parameters: Iterable[Any]) -> _Result[Cursor]:
        return _Result(self._open_cursor(Cursor.executemany, sql, parameters))

    def executescript(self, sql_script: str) -> _Result[Cursor]:
        return _Result(self._open_cursor(Cursor.executescript, sql_script))

    def execute_fetchall(self, sql: str, parameters: Any = None) -> _Result[list[Any]]:
        async def fetch() -> list[Any]:
            # If the fetch were a call of its own, its cancellation would hide that the statement has committed.
            cursor = self._sync.cursor()
            return await self._execute(cursor, sql, () if parameters is None else parameters, cursor.fetchall)

        return _Result(fetch())

    def execute_insert(self, sql: str, parameters: Any = None) -> _Result[Any]:
        """Runs a statement, and returns a row with `last_insert_rowid()`."""

        def insert(cursor: graft.Cursor) -> Any:
            return cursor.execute(sql, () if parameters is None else parameters)._fetch_last_rowid()

        return _Result(self._run(partial(insert, self._sync.cursor())))

    async def commit(self) -> None:
        """Commits the transaction exactly once, also across a failover."""
        await self._run(self._sync.commit, is_commit=True)

    async def rollback(self) -> None:
        """Rolls back the transaction, even if the task is canceled meanwhile."""
        await self._run_to_end(self._sync.rollback)

    async def resolve(self, error: BaseException) -> bool:
        """Returns whether the call that raised `error` has committed. If not, it never will.

        `error` is the call's `CancelledError` or `UnknownOutcomeError`, or an exception that one of them has caused,
        such as the `TimeoutError` of `asyncio.wait_for`. Any connection to the same database can resolve it. If a
        script or an `executemany` has committed only some of its work, raises the error that says so.

        Raises `ProgrammingError` if another call may have committed the transaction in this one's place. The result
        doesn't cover statements that another task had committed before the call was made.
        """
        outcome: bool | UnknownOutcomeError
        if isinstance(cause := _find_cause(error), CanceledCallError):
            while not cause.is_settled:
                await asyncio.sleep(0.005)
            outcome = cause.call.find_outcome()
        else:
            outcome = cause
        return outcome if isinstance(outcome, bool) else await self._run(partial(self._sync.resolve, outcome))

    async def interrupt(self) -> None:
        """Makes the running call fail, which ends its transaction. A write then raises `UnknownOutcomeError`."""
        self._started.interrupt()

    async def close(self) -> None:
        """Rolls back the open transaction, if any, and closes the connection, even if the task is canceled."""
        if closing := self.stop():
            await closing

    def stop(self) -> asyncio.Future[None] | None:
        """Closes the connection in the background. Returns a future for that, if an event loop is running."""
        return self._worker.stop(Call(partial(_close, self._opened))) if self._worker else None

    async def iterdump(self, **options: Any) -> AsyncIterator[str]:
        """Returns the database as SQL. For a consistent dump while others write, call this in a transaction."""
        lines, size = self._sync.iterdump(**options), self._iter_chunk_size
        while chunk := await self._run(lambda: list(islice(lines, size))):
            for line in chunk:
                yield line

    set_trace_callback = _forwarded("set_trace_callback")
    create_function = _forwarded("create_function")
    create_aggregate = _forwarded("create_aggregate")
    create_window_function = _forwarded("create_window_function")
    create_collation = _forwarded("create_collation")
    load_extension = _forwarded("load_extension")
    enable_load_extension = _forwarded("enable_load_extension")
    set_authorizer = _forwarded("set_authorizer")
    set_progress_handler = _forwarded("set_progress_handler")
    backup = _forwarded("backup")

    @property
    def _started(self) -> Worker:
        if self._worker is None or not self._opened:
            raise sqlite3.ProgrammingError("the connection isn't open; use 'await connect()' or 'async with connect()'")
        return self._worker

    @property
    def _sync(self) -> graft.Connection:
        if self._started.is_stopped:
            raise sqlite3.ProgrammingError("Cannot operate on a closed database.")
        return self._opened[0]

    async def _open_cursor(self, method: Callable[..., Coroutine[Any, Any, Cursor]], *arguments: Any) -> Cursor:
        return await method(Cursor(self, self._sync.cursor()), *arguments)

    async def _run(self, function: Callable[[], _Value], *, is_commit: bool = False) -> _Value:
        """Runs a function on the thread. A cancellation interrupts it, and ends the transaction."""
        call = Call(function, self._sync._check(), is_interruptible=True, is_commit=is_commit)
        result: _Value = await self._started.run(call)
        return result

    async def _execute(self, cursor: graft.Cursor, sql: str, parameters: Any, then: Callable[[], _Value]) -> _Value:
        """Runs a statement, and `then` as a part of the same call. A short statement doesn't need the thread."""

        def run(execute: Callable[[], object]) -> _Value:
            execute()
            return then()

        def send() -> tuple[SentRequest, Callable[[], _Value]] | None:
            begun = cursor._send_early(sql, parameters)
            return begun and (begun[0], partial(run, begun[1]))

        call = Call(partial(run, partial(cursor.execute, sql, parameters)), self._sync._check(), is_interruptible=True)
        result: _Value = await self._started.run(call, send)
        return result

    async def _run_to_end(self, function: Callable[[], _Value]) -> _Value:
        """Runs a function on the thread, even if the task is canceled."""
        result: _Value = await self._started.run(Call(function))
        return result


class Cursor:
    """Runs statements and returns their rows, like `aiosqlite.Cursor`."""

    def __init__(self, connection: Connection, cursor: graft.Cursor) -> None:
        self.iter_chunk_size = connection._iter_chunk_size
        self._connection = connection
        self._sync = cursor

    async def __aenter__(self) -> Cursor:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.close()

    async def __aiter__(self) -> AsyncIterator[Any]:
        while rows := await self.fetchmany(self.iter_chunk_size):
            for row in rows:
                yield row

    @property
    def connection(self) -> Connection:
        return self._connection

    @property
    def description(self) -> Description | None:
        return self._sync.description

    @property
    def lastrowid(self) -> int | None:
        return self._sync.lastrowid

    @property
    def rowcount(self) -> int:
        return self._sync.rowcount

    @property
    def arraysize(self) -> int:
        return self._sync.arraysize

    @arraysize.setter
    def arraysize(self, value: int) -> None:
        self._sync.arraysize = value

    @property
    def row_factory(self) -> Callable[..., Any] | None:
        return self._sync.row_factory

    @row_factory.setter
    def row_factory(self, factory: Callable[..., Any] | None) -> None:
        self._sync.row_factory = factory

    async def execute(self, sql: str, parameters: Any = None) -> Cursor:
        await self._connection._execute(self._sync, sql, () if parameters is None else parameters, bool)
        return self

    async def executemany(self, sql: str, parameters: Iterable[Any]) -> Cursor:
        await self._connection._run(partial(self._sync.executemany, sql, parameters))
        return self

    async def executescript(self, sql_script: str) -> Cursor:
        await self._connection._run(partial(self._sync.executescript, sql_script))
        return self

    async def fetchone(self) -> Any:
        return await self._fetch(self._sync.fetchone)

    async def fetchmany(self, size: int | None = None) -> list[Any]:
        return await self._fetch(partial(self._sync.fetchmany, size))

    async def fetchall(self) -> list[Any]:
        return await self._fetch(self._sync.fetchall)

    async def close(self) -> None:
        worker = self._connection._started
        if worker.is_idle:
            self._sync.close()
        else:
            # An earlier call may still use the cursor. Waiting for it would delay the end of a canceled task.
            worker.submit(Call(self._sync.close))

    async def _fetch(self, fetch: Callable[[], _Value]) -> _Value:
        # The rows of a small result are already decoded, so the thread would only add latency.
        if self._connection._started.is_idle and self._sync._spool is None:
            return fetch()
        try:
            return await self._connection._run(fetch)
        except asyncio.CancelledError:
            # A later fetch would skip this one's rows.
            await self.close()
            raise


def _close(connections: list[graft.Connection]) -> None:
    for connection in connections:
        connection.close()


def _find_cause(error: BaseException | None) -> CanceledCallError | UnknownOutcomeError:
    while not isinstance(error, CanceledCallError | UnknownOutcomeError):
        if isinstance(error, PartialWriteError):
            raise error
        if error is None:
            raise sqlite3.ProgrammingError("the exception comes neither from a canceled call nor an unknown outcome")
        # In Python 3.10, awaiting a canceled task raises a new error, whose context is the task's own.
        is_copy = isinstance(error, asyncio.CancelledError) and isinstance(error.__context__, asyncio.CancelledError)
        error = error.__cause__ or (error.__context__ if is_copy else None)
    return error
