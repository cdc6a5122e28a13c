"""Turns the calls of `sqlite3` into requests, with that module's rules for transactions."""

import functools
import os
import sqlite3
import threading
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Concatenate, ParamSpec, TypeVar

from ._errors import (
    BUSY,
    CONSTRAINT_FOREIGNKEY,
    ERROR,
    Key,
    PartialWriteError,
    UnknownOutcomeError,
    code_of,
    commit_step,
    is_drivers,
)
from ._hrana import Request, Response, execute
from ._signals import is_from_handler
from ._statement import Statement
from ._stream import Stream
from ._values import Json

# The limits for one request of executemany.
_BATCH_ROWS = 1000
_BATCH_BYTES = 1 << 20

# The server counts the SQL once for each row. A character has up to four bytes.
_BATCH_SQL_LENGTH = 8 << 20

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")


@dataclass
class _Batch:
    """The progress of one call of executemany."""

    statement: Statement
    rows: list[list[Json]] = field(default_factory=list)
    """The rows that haven't been sent yet."""
    size: int = 0
    completed: int = 0
    changes: int = 0
    is_first: bool = True
    is_last: bool = False
    error: BaseException | None = None
    process: int = field(default_factory=os.getpid)

    def record(self, rows: int, response: Response) -> None:
        self.completed += rows
        self.changes = -1 if response.is_result_lost or self.changes < 0 else self.changes + response.changes


class _Turn:
    """The right to use a connection within one process."""

    def __init__(self) -> None:
        # A plain lock would deadlock a signal handler.
        self.lock = threading.RLock()
        self.is_taken = False


def _exclusive(
    method: Callable[Concatenate["Executor", _Arguments], _Result],
) -> Callable[Concatenate["Executor", _Arguments], _Result]:
    """Makes other threads wait for a method, and rejects a call that interrupts it in its own thread.

    This isn't a context manager, whose `__exit__` a signal handler's exception could skip.
    """

    @functools.wraps(method)
    def run(self: "Executor", /, *arguments: _Arguments.args, **options: _Arguments.kwargs) -> _Result:
        # A forked child lacks the thread that may hold its parent's lock.
        process = os.getpid()
        turn = self._turns.get(process) or self._turns.setdefault(process, _Turn())
        with turn.lock:
            if turn.is_taken:
                raise sqlite3.ProgrammingError(
                    "the connection is in the middle of another call; "
                    "a signal handler, finalizer or trace callback needs its own connection"
                )
            try:
                turn.is_taken = True
                return method(self, *arguments, **options)
            finally:
                turn.is_taken = False

    return run


class Executor:
    """Runs the statements of one connection. Threads take turns."""

    def __init__(self, stream: Stream) -> None:
        self.isolation_level: str | None = None
        self.autocommit: bool | None = None
        """As in `sqlite3`, with None for its legacy transaction control, which `isolation_level` configures."""
        self.trace: Callable[[str], object] | None = None
        self._last_rowid = 0
        self._stream = stream
        self._pending: _Batch | None = None
        self._turns: dict[int, _Turn] = {}

    @property
    def in_transaction(self) -> bool:
        # With autocommit=False, a transaction is always open. The server learns of it with its first statement.
        if self._pending:
            self._catch_up()
        return self._stream.in_transaction or self.autocommit is False

    @_exclusive
    def execute(self, statement: Statement, arguments: list[Json]) -> Response:
        """Returns a response whose `rowid` is the connection's last one."""
        self._prepare()
        if statement.keyword is None:
            return Response()
        if statement.is_rollback and self._stream.in_transaction:
            self._rollback()
            return Response(rowid=self._last_rowid)

        begin = self._begin_before(statement)
        may_commit = statement.may_commit if begin or self._stream.in_transaction else statement.writes
        self._trace(statement.sql)
        step = execute(statement.sql, arguments)
        response = self._run(
            begin, step, may_begin=statement.may_begin, may_commit=may_commit, is_cursor=statement.may_return_rows
        )
        if statement.has_returning and response.is_result_lost:
            raise sqlite3.DatabaseError("the write was applied, but its RETURNING rows were lost in a failover")
        response.rowid = self._last_rowid
        return response

    def execute_many(self, statement: Statement, rows: Iterator[list[Json]]) -> int:
        """Returns the number of changed rows. As in `sqlite3`, the rows before a failed one remain."""
        batch = _Batch(statement)
        try:
            for row in rows:
                self._add(batch, row)
            batch.is_last = True
        finally:
            self._catch_up()
        if batch.error:
            raise batch.error
        if batch.is_first:
            self._begin(statement)
        return batch.changes

    @_exclusive
    def execute_script(self, script: str) -> None:
        self._prepare()
        # The commit of an open transaction counts as the first part.
        completed = 0
        if self.autocommit is None and self._stream.in_transaction:
            with commit_step(0, 1, "parts", is_whole_call=False):
                self._commit()
            completed = 1

        # Each part commits at most once, so that a failover can't leave it partly applied.
        parts = self._split(script, completed, joins=False)
        sent = completed
        while parts:
            self._trace(parts[0])
            is_whole_call = not completed and len(parts) == 1
            was_open = self._stream.in_transaction
            try:
                with commit_step(completed, sent + 1 - completed, "parts", is_whole_call=is_whole_call):
                    self._run([], {"type": "sequence", "sql": parts[0]}, may_begin=True, may_commit=True)
            except sqlite3.IntegrityError as error:
                is_open = was_open or self._stream.in_transaction
                if is_open or not is_drivers(error) or vars(error)["sqlite_errorcode"] != CONSTRAINT_FOREIGNKEY:
                    raise
                # Graft's check has rolled the part back. The statements after it may supply the missing parent rows.
                joined = self._split("".join(parts), completed, joins=True)
                if len(joined[0]) <= len(parts[0]):
                    raise
                parts = joined
                continue
            parts.popleft()
            sent += 1
            completed = completed if self._stream.in_transaction else sent

    @_exclusive
    def commit(self) -> None:
        self._prepare()
        if not self.autocommit:
            self._commit()

    @_exclusive
    def rollback(self) -> None:
        self._prepare()
        if not self.autocommit or self._stream.has_failed:
            self._rollback()

    @_exclusive
    def set_isolation_level(self, level: str | None) -> None:
        if level is None and self.autocommit is None:
            self._prepare()
            self._commit()
        self.isolation_level = level

    @_exclusive
    def set_autocommit(self, mode: bool | None) -> None:
        if mode:
            self._prepare()
            self._commit()
        self.autocommit = mode

    @_exclusive
    def resolve(self, key: Key) -> bool:
        self._prepare()
        return self._stream.resolve(key)

    @_exclusive
    def close(self) -> None:
        self._prepare()
        self._stream.close()

    @_exclusive
    def _catch_up(self) -> None:
        self._prepare()

    @_exclusive
    def _begin(self, statement: Statement) -> None:
        self._prepare()
        for step in self._begin_before(statement):
            self._run([], step, may_begin=True)

    @_exclusive
    def _add(self, batch: _Batch, row: list[Json]) -> None:
        if self._pending is not batch:
            self._prepare()
        if batch.error:
            raise batch.error
        self._pending = batch
        batch.rows.append(row)
        for value in row:
            batch.size += 32 + len(str(value.get("value") or value.get("base64")))
        count = len(batch.rows)
        if count == _BATCH_ROWS or batch.size >= _BATCH_BYTES or count * len(batch.statement.sql) >= _BATCH_SQL_LENGTH:
            self._prepare()

    def _prepare(self) -> None:
        """Starts a turn. The generator of an executemany may be the caller, so its rows so far are sent first."""
        self._stream.recover()
        batch, self._pending = self._pending, None
        if batch and batch.process != os.getpid():
            batch.error = sqlite3.ProgrammingError("executemany() can't continue in a forked child")
        elif batch and batch.rows:
            try:
                rows, batch.rows, batch.size = batch.rows, [], 0
                # sqlite3 begins only one transaction. If the generator commits it, the other rows autocommit.
                begin = self._begin_before(batch.statement if batch.is_first else None)
                batch.is_first = False
                self._execute_batch(begin, batch, rows, is_whole_call=batch.is_last and not batch.completed)
            except BaseException as error:
                # The executemany must fail even if its generator catches the error.
                batch.error = error
                raise

    def _commit(self) -> None:
        if self._stream.in_transaction:
            self._trace("COMMIT")
            self._run([], execute("COMMIT"), may_commit=True)

    def _rollback(self) -> None:
        if self._stream.in_transaction:
            self._trace("ROLLBACK")
            self._stream.rollback()

    def _split(self, script: str, completed: int, *, joins: bool) -> deque[str]:
        """Divides a script at its commits.

        While foreign keys are off, the server joins statements into one commit, as a table rebuild needs. `sqlite3`
        commits each statement, so that happens only if `joins` is set, or if the script itself turns them off.
        """
        step = {"type": "split", "sql": script}
        begin = self._begin_before(None)
        with commit_step(completed, 0, "parts", is_whole_call=False):
            if joins or begin or self._stream.in_transaction:
                response = self._run(begin, step)
            else:
                request = Request([execute("PRAGMA foreign_keys=ON"), step], is_trial=True)
                response = self._stream.run(request, may_commit=False)
        return deque(response.fields["parts"])

    def _begin_before(self, statement: Statement | None) -> list[Json]:
        """Returns the implicit BEGIN, if any. It shares the statement's request."""
        if self._stream.in_transaction:
            return []
        if self.autocommit is False:
            sql = "BEGIN"
        elif self.autocommit is None and self.isolation_level is not None and statement and statement.is_dml:
            sql = f"BEGIN {self.isolation_level}"
        else:
            return []
        self._trace(sql)
        return [execute(sql)]

    def _execute_batch(self, begin: list[Json], batch: _Batch, rows: list[list[Json]], *, is_whole_call: bool) -> None:
        def commit(step: Json) -> None:
            with commit_step(batch.completed, len(rows), "rows", is_whole_call=is_whole_call):
                batch.record(len(rows), self._run([], step, may_commit=True))

        sql = batch.statement.sql
        self._trace(sql)
        step = {"type": "execute_many", "sql": sql, "rows": [{"args": row} for row in rows]}
        if begin or self._stream.in_transaction:
            batch.record(len(rows), self._run(begin, step))
            return
        try:
            commit(step)
            return
        except sqlite3.Error as error:
            is_final = code_of(error) == BUSY or isinstance(error, UnknownOutcomeError | PartialWriteError)
            if is_final or not is_drivers(error):
                raise

        # Outside a transaction, a batch fails as a whole. Bisect it to commit the rows before the failed one.
        if len(rows) == 1:
            commit(execute(sql, rows[0]))
            return
        for half in (rows[: len(rows) // 2], rows[len(rows) // 2 :]):
            self._execute_batch([], batch, half, is_whole_call=False)

    def _run(
        self,
        begin: list[Json],
        step: Json,
        *,
        may_begin: bool = False,
        may_commit: bool = False,
        is_cursor: bool = False,
    ) -> Response:
        request = Request([*begin, step], is_cursor, may_begin or bool(begin))
        try:
            response = self._stream.run(request, may_commit=may_commit)
        except sqlite3.OperationalError as error:
            # sqlite3 compiles a statement first, so invalid SQL begins no transaction.
            if begin and code_of(error) == ERROR and is_drivers(error):
                self._stream.rollback()
            raise
        if response.rowid is not None:
            self._last_rowid = response.rowid
        return response

    def _trace(self, sql: str) -> None:
        if self.trace is not None:
            try:
                self.trace(sql)
            except Exception as error:
                # sqlite3 also ignores the callback's exceptions.
                if is_from_handler(error):
                    raise
