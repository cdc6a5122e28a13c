"""The SQLAlchemy dialect that `create_async_engine` selects for the URLs of `GraftDialect`."""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice
from typing import Any, TypeVar

from sqlalchemy import URL, AsyncAdaptedQueuePool, util
from sqlalchemy.dialects.sqlite.base import SQLiteExecutionContext
from sqlalchemy.engine import AdaptedConnection

import graft

from . import aio
from .sqlalchemy import GraftDialect

_Value = TypeVar("_Value")

# SQLAlchemy 2.1 has renamed this function.
_await: Callable[[Any], Any] = vars(util).get("await_") or util.await_only


class _Connection(AdaptedConnection):
    """A DB-API connection whose calls suspend SQLAlchemy's greenlet instead of blocking the event loop."""

    def __init__(self, driver: aio.Connection) -> None:
        self._connection: Any = driver
        self._driver = driver

    @property
    def in_transaction(self) -> bool:
        return self._driver.in_transaction

    @property
    def isolation_level(self) -> str | None:
        return self._driver.isolation_level

    @isolation_level.setter
    def isolation_level(self, value: str | None) -> None:
        self.run(partial(setattr, self._driver._sync, "isolation_level", value))

    @property
    def autocommit(self) -> bool | int:
        return self._driver._sync.autocommit

    @autocommit.setter
    def autocommit(self, value: bool | int) -> None:
        self.run(partial(setattr, self._driver._sync, "autocommit", value))

    def cursor(self, server_side: bool = False) -> "_Cursor":
        return _Cursor(self, self._driver._sync.cursor(), is_buffered=not server_side)

    def commit(self) -> None:
        _await(self._driver.commit())

    def rollback(self) -> None:
        # The pool calls this for every connection that it takes back.
        if self._driver.in_transaction or not self._driver._started.is_idle:
            _await(self._driver.rollback())

    def close(self) -> None:
        _await(self._driver.close())

    def terminate(self) -> None:
        self._driver.stop()

    def create_function(self, *arguments: Any, **options: Any) -> None:
        _await(self._driver.create_function(*arguments, **options))

    def run(self, function: Callable[[], _Value]) -> _Value:
        result: _Value = _await(self._driver._run(function))
        return result


class _Cursor:
    """An application reads a buffered result outside the greenlet, and possibly after the connection has closed."""

    def __init__(self, connection: _Connection, cursor: graft.Cursor, *, is_buffered: bool) -> None:
        self._connection = connection
        self._cursor = cursor
        self._rows: Iterator[Any] | None = iter(()) if is_buffered else None
        self.arraysize = 1

    @property
    def description(self) -> Any:
        return self._cursor.description

    @property
    def lastrowid(self) -> int | None:
        return self._cursor.lastrowid

    @property
    def rowcount(self) -> int:
        return self._cursor.rowcount

    def execute(self, sql: str, parameters: Any = ()) -> None:
        self._rows = _await(self._connection._driver._execute(self._cursor, sql, parameters, self._buffer))

    def executemany(self, sql: str, parameters: Any) -> None:
        self._run(self._cursor.executemany, sql, parameters)

    def fetchone(self) -> Any:
        return next(iter(self.fetchmany(1)), None)

    def fetchmany(self, size: int | None = None) -> list[Any]:
        size = self.arraysize if size is None else size
        if self._rows is None:
            return self._connection.run(partial(self._cursor.fetchmany, size))
        return list(islice(self._rows, size))

    def fetchall(self) -> list[Any]:
        return self._connection.run(self._cursor.fetchall) if self._rows is None else list(self._rows)

    def close(self) -> None:
        self._rows = iter(())

    def setinputsizes(self, sizes: object) -> None:
        """Does nothing, as DB-API permits."""

    async def _async_soft_close(self) -> None:
        """SQLAlchemy calls this before it returns a buffered result. The server has no cursor to close."""

    def _executemany_returning(self, sql: str, parameters: Any) -> None:
        self._run(self._cursor._executemany_returning, sql, parameters)

    def _run(self, method: Callable[[str, Any], object], sql: str, parameters: Any) -> None:
        def run() -> Iterator[Any] | None:
            method(sql, parameters)
            return self._buffer()

        self._rows = self._connection.run(run)

    def _buffer(self) -> Iterator[Any] | None:
        return None if self._rows is None else iter(self._cursor.fetchall())


class _ExecutionContext(SQLiteExecutionContext):
    def create_server_side_cursor(self) -> Any:
        return self._dbapi_connection.cursor(server_side=True)


class _Module:
    """The module `graft`, with another `connect`."""

    def __getattr__(self, name: str) -> Any:
        return getattr(graft, name)

    def connect(self, *arguments: Any, async_creator_fn: Callable[..., Any] = aio.connect, **options: Any) -> Any:
        return _Connection(_await(async_creator_fn(*arguments, **options)))


class GraftAsyncDialect(GraftDialect):
    is_async = True
    has_terminate = True
    supports_statement_cache = True
    supports_server_side_cursors = True
    execution_ctx_cls = _ExecutionContext

    @classmethod
    def import_dbapi(cls) -> Any:
        return _Module()

    @classmethod
    def get_pool_class(cls, url: URL) -> type[AsyncAdaptedQueuePool]:
        return AsyncAdaptedQueuePool

    def get_driver_connection(self, connection: Any) -> Any:
        return connection.driver_connection

    def do_terminate(self, dbapi_connection: Any) -> None:
        dbapi_connection.terminate()
