"""The DB-API cursor."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any, TypeVar

from ._rows import Description, RowReader
from ._spool import Spool
from ._statement import parse
from ._values import bind

if TYPE_CHECKING:
    from ._connection import Connection
    from ._executor import Executor

_Cursor = TypeVar("_Cursor", bound="Cursor")


class Cursor:
    """Runs statements and returns their rows, like `sqlite3.Cursor`.

    `execute` receives the whole result, so other statements can run while its rows are fetched.
    """

    _is_initialized = False
    _is_busy = False

    def __init__(self, connection: Connection, /) -> None:
        if not hasattr(connection, "_executor"):
            raise TypeError(f"Cursor() argument 1 must be graft.Connection, not {type(connection).__name__}")
        self._check_idle()
        self.connection = connection
        self.arraysize = 1
        self.description: Description | None = None
        self.lastrowid: int | None = None
        self.rowcount = -1
        self.row_factory: Callable[..., Any] | None = None
        self._result: tuple[Spool, RowReader] | None = None
        self._is_closed = False
        self._is_initialized = True

    def execute(self: _Cursor, sql: str, parameters: Any = (), /) -> _Cursor:
        """Runs one statement, with a sequence of values for `?`, or a dict for named parameters."""
        executor = self._begin_statement()
        try:
            self._is_busy = True
            statement = parse(sql)
            response = executor.execute(statement, bind(statement, parameters))
        finally:
            self._is_busy = False

        if statement.keyword is not None:
            self.lastrowid = response.rowid
        if statement.is_dml:
            self.rowcount = -1 if response.is_result_lost else response.changes
            self.lastrowid = None if response.is_result_lost else self.lastrowid
        if response.columns:
            reader = RowReader(response.columns, self.connection._detect_types)
            self._result = response.rows, reader
            self.description = reader.description
        return self

    def executemany(self: _Cursor, sql: str, parameters: Iterable[Any], /) -> _Cursor:
        """Runs a write for each item of `parameters`. The items are sent in batches."""
        executor = self._begin_statement()
        try:
            self._is_busy = True
            statement = parse(sql)
            if not statement.writes:
                raise sqlite3.ProgrammingError("executemany() can only execute DML statements.")
            changes = executor.execute_many(statement, (bind(statement, each) for each in parameters))
        finally:
            self._is_busy = False

        if statement.is_dml:
            self.rowcount = changes
        return self

    def executescript(self: _Cursor, script: str, /) -> _Cursor:
        """Runs several statements. Unless `autocommit` is set, first commits the open transaction."""
        if not isinstance(script, str):
            raise TypeError(f"executescript() argument must be str, not {type(script).__name__}")
        if b"\0" in script.encode():
            raise ValueError("embedded null character")
        self._check().execute_script(script)
        return self

    def fetchone(self) -> Any:
        return next(self, None)

    def fetchmany(self, size: int | None = None) -> list[Any]:
        size = self.arraysize if size is None else size
        self._check()
        return list(islice(self, size if size >= 0 else None))

    def fetchall(self) -> list[Any]:
        return list(self)

    def close(self) -> None:
        if not self._is_initialized or not self._is_closed:
            self._check()
        self._is_closed = True
        self._result = None

    def setinputsizes(self, sizes: object, /) -> None:
        """Does nothing, as DB-API permits."""

    def setoutputsize(self, size: object, column: object = None, /) -> None:
        """Does nothing, as DB-API permits."""

    def __iter__(self) -> Iterator[Any]:
        return self

    def __next__(self) -> Any:
        self._check()
        if self._result is None:
            raise StopIteration
        rows, reader = self._result
        try:
            self._is_busy = True
            values = rows.take()
            if values is None:
                raise StopIteration
            row = reader.convert(values, self.connection.text_factory)
        finally:
            self._is_busy = False
        return row if self.row_factory is None else reader.create(self.row_factory, self, row)

    def _begin_statement(self) -> Executor:
        executor = self._check()
        self.description, self.rowcount, self._result = None, -1, None
        return executor

    def _check(self) -> Executor:
        if not self._is_initialized:
            raise sqlite3.ProgrammingError("Base Cursor.__init__ not called.")
        if self._is_closed:
            raise sqlite3.ProgrammingError("Cannot operate on a closed cursor.")
        self._check_idle()
        return self.connection._check()

    def _check_idle(self) -> None:
        # An adapter, a converter or a generator of parameters might use the cursor that is calling it.
        if self._is_busy:
            raise sqlite3.ProgrammingError("Recursive use of cursors not allowed.")
