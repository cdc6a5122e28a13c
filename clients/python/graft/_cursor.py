"""The DB-API cursor."""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any, TypeVar

from ._frames import RESULT_LOST, Frame
from ._rows import Description, RowReader, join_rows, plain_reader
from ._spool import Spool
from ._statement import Statement, parse
from ._values import Value, are_small, bind

if TYPE_CHECKING:
    from ._client import SentRequest
    from ._connection import Connection
    from ._executor import Executor

_Cursor = TypeVar("_Cursor", bound="Cursor")

_NO_ROWS: Iterator[tuple[Value, ...]] = iter(())
_RECURSION = "Recursive use of cursors not allowed."

# With small values, such a statement usually fits in a socket's buffer.
_EARLY_LENGTH_MAX = 8192

# One column with a name of 19 bytes, and two empty attributes.
_LAST_ROWID_COLUMNS = b"\x01\x13last_insert_rowid()\0\0"


class Cursor:
    """Runs statements and returns their rows, like `sqlite3.Cursor`.

    `execute` receives the whole result, so other statements can run while its rows are fetched.
    """

    _is_initialized = False
    _is_busy = False

    def __init__(self, connection: Connection, /) -> None:
        if not hasattr(connection, "_executor"):
            raise TypeError(f"Cursor() argument 1 must be graft.Connection, not {type(connection).__name__}")
        if self._is_busy:
            raise sqlite3.ProgrammingError(_RECURSION)
        self.connection = connection
        self.arraysize = 1
        self.description: Description | None = None
        self.lastrowid: int | None = None
        self.rowcount = -1
        self.row_factory: Callable[..., Any] | None = None
        self._reader: RowReader | None = None
        # The decoded rows of the current frame, and the frames from `_next_frame` on.
        self._rows = _NO_ROWS
        self._needs_conversion = False
        self._spool: Spool | None = None
        self._next_frame = 0
        self._is_closed = False
        self._is_initialized = True

    def execute(self: _Cursor, sql: str, parameters: Any = (), /) -> _Cursor:
        """Runs one statement, with a sequence of values for `?`, or a dict for named parameters."""
        executor = self._check()
        self.description, self.rowcount, self._rows, self._spool = None, -1, _NO_ROWS, None
        try:
            self._is_busy = True
            statement = parse(sql)
            if statement.parameters is None and isinstance(parameters, dict):
                executor.describe(statement)
            count, values = bind(parameters, statement.parameters)
            response = executor.execute(statement, count, values)
        finally:
            self._is_busy = False

        if response is None:
            self.lastrowid = self.lastrowid if statement.is_empty else executor.last_rowid
        else:
            self._accept(statement, response)
        return self

    def executemany(self: _Cursor, sql: str, parameters: Iterable[Any], /) -> _Cursor:
        """Runs a write for each item of `parameters`. The items are sent in batches.

        If a batch fails, the exception's list `unexecuted` contains the items that were read, but didn't run.
        """
        self._execute_many(sql, parameters, None)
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
        return self._fetch(size if size >= 0 else None)

    def fetchall(self) -> list[Any]:
        return self._fetch(None)

    def close(self) -> None:
        if not self._is_initialized or not self._is_closed:
            self._check()
        self._is_closed = True
        self._rows, self._spool = _NO_ROWS, None

    def setinputsizes(self, sizes: object, /) -> None:
        """Does nothing, as DB-API permits."""

    def setoutputsize(self, size: object, column: object = None, /) -> None:
        """Does nothing, as DB-API permits."""

    def __iter__(self) -> Iterator[Any]:
        return self

    def __next__(self) -> Any:
        self._check()
        while (row := next(self._rows, None)) is None:
            if not self._load_frame():
                raise StopIteration
        text_factory, reader = self.connection.text_factory, self._reader
        assert reader
        if self._needs_conversion or text_factory is not str:
            try:
                self._is_busy = True
                row = reader.convert(row, text_factory)
            finally:
                self._is_busy = False
        return row if self.row_factory is None else reader.create(self.row_factory, self, row)

    def _send_early(self, sql: str, parameters: Any) -> tuple[SentRequest, Callable[[], None]] | None:
        """Begins an `execute` if that needs no wait. Returns the request, and the function that does the rest."""
        executor = self._check()
        self.description, self.rowcount, self._rows, self._spool = None, -1, _NO_ROWS, None
        if type(sql) is not str or len(sql) > _EARLY_LENGTH_MAX or not are_small(parameters):
            return None
        statement = parse(sql)
        if statement.parameters is None and isinstance(parameters, dict):
            return None
        if (sent := executor.send_early(statement, *bind(parameters, statement.parameters))) is None:
            return None
        return sent, lambda: self._accept(statement, executor.complete(statement, sent.request))

    def _accept(self, statement: Statement, response: Frame) -> None:
        self.lastrowid = response.last_rowid
        if statement.is_dml:
            if response.flags & RESULT_LOST:
                self.lastrowid = None
            else:
                self.rowcount = response.changes
        if columns := response.columns:
            reader = self._open_result(columns, response.spool)
            if response.spool is None:
                self._rows, self._needs_conversion = reader.decode(response)

    def _fetch(self, limit: int | None) -> list[Any]:
        """Without a factory, takes the rows of a frame together, which is much faster than `__next__`."""
        self._check()
        if self.row_factory is not None or self.connection.text_factory is not str:
            return list(islice(self, limit))
        rows: list[Any] = []
        while True:
            taken = self._rows if limit is None else islice(self._rows, limit - len(rows))
            if self._needs_conversion and self._reader:
                try:
                    self._is_busy = True
                    rows += [self._reader.convert(row, str) for row in taken]
                finally:
                    self._is_busy = False
                # A converter may have closed the connection.
                self._check()
            else:
                rows += taken
            if len(rows) == limit or self._spool is None or not self._load_frame():
                return rows

    def _fetch_last_rowid(self) -> Any:
        """Returns the row of `SELECT last_insert_rowid()`, without a request that could fail after the write."""
        self._open_result(_LAST_ROWID_COLUMNS, None)
        self._rows = iter([(self._check().last_rowid,)])
        return self.fetchone()

    def _executemany_returning(self, sql: str, parameters: Iterable[Any]) -> None:
        """Like `executemany`, but keeps the rows of RETURNING, in the order of the items. `sqlite3` discards them."""
        responses: list[Frame] = []
        self._execute_many(sql, parameters, responses)
        if responses and (columns := responses[0].columns):
            if any(response.columns != columns for response in responses):
                raise sqlite3.DatabaseError("the write was applied, but a schema change altered its RETURNING columns")
            self._open_result(columns, join_rows(responses))

    def _execute_many(self, sql: str, parameters: Iterable[Any], responses: list[Frame] | None) -> None:
        executor = self._check()
        self.description, self.rowcount, self._rows, self._spool = None, -1, _NO_ROWS, None
        try:
            self._is_busy = True
            statement = parse(sql)
            if not statement.writes:
                raise sqlite3.ProgrammingError("executemany() can only execute DML statements.")
            changes = executor.execute_many(statement, parameters, responses)
        finally:
            self._is_busy = False

        if statement.is_dml:
            self.rowcount = changes

    def _open_result(self, columns: bytes, spool: Spool | None) -> RowReader:
        detect_types = self.connection._detect_types
        reader = self._reader = RowReader(columns, detect_types) if detect_types else plain_reader(columns)
        self.description, self._spool, self._next_frame, self._needs_conversion = reader.description, spool, 0, False
        return reader

    def _load_frame(self) -> bool:
        """Decodes the next frame of a large result. Returns False at its end."""
        if self._spool is None or self._reader is None or self._next_frame == len(self._spool):
            self._spool = None
            return False
        rows, needs_conversion = self._reader.decode(Frame(self._spool.read(self._next_frame)))
        self._rows, self._needs_conversion, self._next_frame = rows, needs_conversion, self._next_frame + 1
        return True

    def _check(self) -> Executor:
        if not self._is_initialized:
            raise sqlite3.ProgrammingError("Base Cursor.__init__ not called.")
        if self._is_closed:
            raise sqlite3.ProgrammingError("Cannot operate on a closed cursor.")
        # An adapter, a converter or a generator of parameters might use the cursor that is calling it.
        if self._is_busy:
            raise sqlite3.ProgrammingError(_RECURSION)
        return self.connection._check()
