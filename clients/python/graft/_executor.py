"""Turns the calls of `sqlite3` into requests, with that module's rules for transactions."""

import functools
import os
import sqlite3
import threading
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import nullcontext
from dataclasses import dataclass, field
from itertools import accumulate, pairwise
from typing import Any, TypeVar, cast

from ._client import Client, SentRequest
from ._errors import (
    BUSY,
    CONSTRAINT_FOREIGNKEY,
    RANGE,
    TOOBIG,
    Key,
    UnknownOutcomeError,
    add_unexecuted,
    code_of,
    commit_step,
    is_drivers,
)
from ._frames import (
    DEFERRED,
    DESCRIBE,
    EXECUTE,
    EXECUTE_MANY,
    IMMEDIATE,
    RESULT_LOST,
    SCRIPT,
    SEPARATE,
    SPLIT,
    Frame,
)
from ._rows import read_column
from ._signals import is_from_handler
from ._statement import Statement
from ._stream import Request
from ._values import bind, wrong_count

# The limits for one request of executemany.
_BATCH_ROWS = 1000
_BATCH_BYTES = 1 << 20

# The server counts the SQL once for each row.
_BATCH_SQL_BYTES = 8 << 20

_ROWS_LOST = "the write was applied, but its RETURNING rows were lost in a failover"

_Method = TypeVar("_Method", bound=Callable[..., Any])


@dataclass
class _Batch:
    """The progress of one call of executemany."""

    statement: Statement
    responses: list[Frame] | None
    """Collects the responses, if the caller wants their rows."""
    rows: list[bytes] = field(default_factory=list)
    """The rows that haven't been sent yet."""
    unexecuted: list[Any] = field(default_factory=list)
    """The application's items that have been read, and haven't run."""
    size: int = 0
    completed: int = 0
    changes: int = 0
    is_first: bool = True
    is_last: bool = False
    error: BaseException | None = None
    process: int = field(default_factory=os.getpid)

    def record(self, rows: int, response: Frame) -> None:
        del self.unexecuted[:rows]
        self.completed += rows
        self.changes = -1 if response.flags & RESULT_LOST or self.changes < 0 else self.changes + response.changes
        if self.responses is not None:
            self.responses.append(response)


class _Turn:
    """The right to use a connection within one process."""

    def __init__(self) -> None:
        # A plain lock would deadlock a signal handler.
        self.lock = threading.RLock()
        self.is_taken = False


def _exclusive(method: _Method) -> _Method:
    """Makes other threads wait for a method, and rejects a call that interrupts it in its own thread.

    This isn't a context manager, whose `__exit__` a signal handler's exception could skip.
    """

    @functools.wraps(method)
    def run(self: "Executor", *arguments: object) -> object:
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
                # An incomplete request was interrupted, unless the method is going to complete it.
                request = self._stream.request
                if (request is not None and request not in arguments) or self._client.process != process:
                    self._client.recover()
                return method(self, *arguments)
            finally:
                turn.is_taken = False

    return cast(_Method, run)


class Executor:
    """Runs the statements of one connection. Threads take turns.

    The generator of an executemany may use the connection, so each call first sends the pending rows.
    """

    def __init__(self, client: Client) -> None:
        self.isolation_level: str | None = None
        self.autocommit: bool | None = None
        """As in `sqlite3`, with None for its legacy transaction control, which `isolation_level` configures."""
        self.trace: Callable[[str], object] | None = None
        self._client = client
        self._stream = client.stream
        self.functions = client.stream.functions
        self._pending: _Batch | None = None
        self._turns: dict[int, _Turn] = {}

    @property
    def in_transaction(self) -> bool:
        if self._pending:
            self._catch_up()
        return self.is_known_in_transaction

    @property
    def is_known_in_transaction(self) -> bool:
        """Like `in_transaction`, but never sends the pending rows of an executemany."""
        # With autocommit=False, a transaction is always open. The server learns of it with its first statement.
        return self._stream.in_transaction or self.autocommit is False

    @property
    def has_begun(self) -> bool:
        """Whether a node has begun a transaction that hasn't been ended."""
        return bool(self._stream.transaction)

    @property
    def has_failed(self) -> bool:
        """Whether all statements and commits fail until a rollback."""
        return self._stream.failure is not None

    @property
    def has_uncommitted_transaction(self) -> bool:
        """Whether a transaction is open or lost, and is known not to have been committed."""
        return self._stream.in_transaction and not self._stream.has_unknown_commit

    @property
    def commits(self) -> int:
        return self._stream.commits

    @property
    def transaction_commits(self) -> int:
        return self._stream.transaction_commits

    @property
    def last_rowid(self) -> int:
        return self._stream.last_rowid

    @_exclusive
    def describe(self, statement: Statement) -> None:
        """Fills in the statement's parameters."""
        self._flush()
        self._describe(statement)

    @_exclusive
    def execute(self, statement: Statement, count: int, values: bytes) -> Frame | None:
        """Returns None if the statement is empty or a rollback."""
        if self._pending is not None:
            self._flush()
        if statement.is_empty:
            return None
        if statement.is_rollback and self._stream.in_transaction:
            self._rollback()
            return None

        request = self._create_request(statement, count, values)
        if self.trace is not None:
            self._trace(statement.sql)
        return self._run_statement(statement, request)

    @_exclusive
    def send_early(self, statement: Statement, count: int, values: bytes) -> SentRequest | None:
        """Sends a statement if that needs no wait and no callback. `complete` then takes the place of `execute`.

        A statement that may commit isn't sent, so giving up the request never leaves an unknown outcome.
        """
        if self._pending or self.trace is not None or statement.is_empty or statement.is_rollback:
            return None
        request = self._create_request(statement, count, values)
        return None if request.may_commit else self._client.send_early(request)

    @_exclusive
    def complete(self, statement: Statement, request: Request) -> Frame:
        return self._run_statement(statement, request)

    def execute_many(self, statement: Statement, parameters: Iterable[Any], responses: list[Frame] | None) -> int:
        """Returns the number of changed rows. As in `sqlite3`, the rows before a failed one remain.

        The responses, which contain the rows of RETURNING, are added to `responses` unless that is None.
        """
        batch, items = _Batch(statement, responses), iter(parameters)
        try:
            if statement.parameters is None:
                self.describe(statement)
            self._run_batches(batch, items)
        except sqlite3.Error as error:
            # The generator's own call of executemany may have raised the error.
            if is_drivers(error) and "unexecuted" not in vars(error):
                rows = batch.unexecuted if error is batch.error else []
                # Reading a list consumes nothing, so its error keeps SQLite's message.
                is_consumed = not isinstance(parameters, list | tuple)
                add_unexecuted(error, rows + ([] if is_consumed else list(items)), is_consumed=is_consumed)
            raise
        if batch.is_first:
            self._begin(statement)
        if responses and any(response.flags & RESULT_LOST for response in responses):
            raise sqlite3.DatabaseError(_ROWS_LOST)
        return batch.changes

    @_exclusive
    def execute_script(self, script: str) -> None:
        self._flush()
        # The commit of an open transaction counts as the first part.
        completed = 0
        if self.autocommit is None and self._stream.in_transaction:
            with commit_step(0, 1, "parts", is_whole_call=False):
                self._commit()
            completed = 1

        # Each part commits at most once, so that a failover can't leave it partly applied.
        parts = self._split(script.encode(), completed, joins=False)
        sent = completed
        while parts:
            self._trace(parts[0].decode())
            is_whole_call = not completed and len(parts) == 1
            was_open = self._stream.in_transaction
            try:
                with commit_step(completed, sent + 1 - completed, "parts", is_whole_call=is_whole_call):
                    self._client.run(Request(SCRIPT, parts[0], may_commit=True))
            except sqlite3.IntegrityError as error:
                is_open = was_open or self._stream.in_transaction
                if is_open or not is_drivers(error) or vars(error)["sqlite_errorcode"] != CONSTRAINT_FOREIGNKEY:
                    raise
                # Graft's check has rolled the part back. The statements after it may supply the missing parent rows.
                joined = self._split(b"".join(parts), completed, joins=True)
                if len(joined[0]) <= len(parts[0]):
                    raise
                parts = joined
                continue
            parts.popleft()
            sent += 1
            completed = completed if self._stream.in_transaction else sent

    @_exclusive
    def commit(self) -> None:
        self._flush()
        if not self.autocommit:
            self._commit()

    @_exclusive
    def rollback(self) -> None:
        self._flush()
        if not self.autocommit or self._stream.failure:
            self._rollback()

    @_exclusive
    def abort(self, reason: str) -> None:
        self._client.abort(reason)

    @_exclusive
    def set_isolation_level(self, level: str | None) -> None:
        if level is None and self.autocommit is None:
            self._flush()
            self._commit()
        self.isolation_level = level

    @_exclusive
    def set_autocommit(self, mode: bool | None) -> None:
        if mode:
            self._flush()
            self._commit()
        self.autocommit = mode

    @_exclusive
    def resolve(self, key: Key) -> bool:
        self._flush()
        return self._client.resolve(key)

    @_exclusive
    def close(self) -> None:
        self._flush()
        self._client.close()

    @_exclusive
    def _catch_up(self) -> None:
        self._flush()

    @_exclusive
    def _begin(self, statement: Statement) -> None:
        self._flush()
        self._send_begin(statement)

    def _create_request(self, statement: Statement, count: int, values: bytes) -> Request:
        if self._stream.transaction:
            begin, may_commit = 0, statement.commits
        else:
            begin = self._begin_before(statement)
            may_commit = statement.commits if begin else statement.writes
        return Request(EXECUTE, statement.encoded, begin, may_commit, 1, count, values)

    def _run_statement(self, statement: Statement, request: Request) -> Frame:
        count = request.width
        try:
            response = self._client.run(request)
        except sqlite3.InterfaceError as error:
            if code_of(error) == RANGE and is_drivers(error) and (expected := len(self._describe(statement))) != count:
                raise wrong_count(expected, count) from None
            raise
        if response.flags & RESULT_LOST and statement.may_have_returning:
            raise sqlite3.DatabaseError(_ROWS_LOST)
        return response

    def _run_batches(self, batch: _Batch, items: Iterable[Any]) -> None:
        names = batch.statement.parameters
        try:
            for item in items:
                # A generator may yield the same list or dict again with other values.
                batch.unexecuted.append(item.copy() if type(item) in (list, dict) else item)
                self._add(batch, bind(item, names)[1])
            batch.is_last = True
        finally:
            self._catch_up()
        if batch.error:
            raise batch.error

    @_exclusive
    def _add(self, batch: _Batch, row: bytes) -> None:
        if self._pending is not batch:
            self._flush()
        if batch.error:
            raise batch.error
        self._pending = batch
        batch.rows.append(row)
        batch.size += len(row)
        count = len(batch.rows)
        if (
            count == _BATCH_ROWS
            or batch.size >= _BATCH_BYTES
            or count * len(batch.statement.encoded) >= _BATCH_SQL_BYTES
        ):
            self._flush()

    def _flush(self) -> None:
        """Sends the pending rows of an executemany."""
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

    def _describe(self, statement: Statement) -> tuple[str | None, ...]:
        names = statement.parameters = tuple(read_column(self._client.run(Request(DESCRIBE, statement.encoded))))
        return names

    def _commit(self) -> None:
        if self._stream.in_transaction:
            self._trace("COMMIT")
            self._client.run(Request(EXECUTE, b"COMMIT", 0, True, 1))

    def _rollback(self) -> None:
        if self._stream.in_transaction:
            self._trace("ROLLBACK")
            self._client.rollback()

    def _split(self, script: bytes, completed: int, *, joins: bool) -> deque[bytes]:
        """Divides a script at its commits.

        While foreign keys are off, the server joins statements into one commit, as a table rebuild needs. `sqlite3`
        commits each statement, so that happens only if `joins` is set, or if the script itself turns them off.
        """
        request = Request(SPLIT, script)
        with commit_step(completed, 0, "parts", is_whole_call=False):
            self._send_begin(None)
            request.flags = 0 if joins or self._stream.in_transaction else SEPARATE
            sizes = read_column(self._client.run(request))
        return deque(script[end - size : end] for size, end in zip(sizes, accumulate(sizes), strict=True))

    def _begin_before(self, statement: Statement | None) -> int:
        """Returns the implicit BEGIN, if any. It shares the statement's request."""
        if self.autocommit is False:
            sql, begin = "BEGIN", DEFERRED
        elif self.autocommit is None and (level := self.isolation_level) is not None and statement and statement.is_dml:
            sql, begin = f"BEGIN {level}", IMMEDIATE if level in ("IMMEDIATE", "EXCLUSIVE") else DEFERRED
        else:
            return 0
        if self._stream.in_transaction:
            return 0
        self._trace(sql)
        return begin

    def _send_begin(self, statement: Statement | None) -> None:
        if begin := self._begin_before(statement):
            self._client.run(Request(EXECUTE, b"BEGIN IMMEDIATE" if begin == IMMEDIATE else b"BEGIN", rows=1))

    def _execute_batch(self, begin: int, batch: _Batch, rows: list[bytes], *, is_whole_call: bool) -> None:
        statement, count = batch.statement, len(rows)
        commits = not (begin or self._stream.in_transaction)
        # A single row runs as a statement, whose conflict clause decides what an error undoes.
        operation = EXECUTE if count == 1 else EXECUTE_MANY
        width = len(statement.parameters or ())
        request = Request(operation, statement.encoded, begin, commits, count, width, b"".join(rows))
        self._trace(statement.sql)
        try:
            with commit_step(batch.completed, count, "rows", is_whole_call=is_whole_call) if commits else nullcontext():
                batch.record(count, self._client.run(request))
            return
        except sqlite3.Error as error:
            if not is_drivers(error):
                raise
            if isinstance(error, UnknownOutcomeError) or isinstance(error.__cause__, UnknownOutcomeError):
                del batch.unexecuted[:count]
                raise
            failure = request.failure
            if code_of(request.error) == BUSY or (failure is None and code_of(error) != TOOBIG):
                raise
            index = 0 if count == 1 else failure.count if failure else count
            if count == 1 or not commits:
                del batch.unexecuted[: index + 1 if index < count else 0]
                raise

        # Outside a transaction, a batch fails as a whole. Divide it to commit the rows before the failed one.
        # Without a later row to blame, as after the check of foreign keys at the commit, that takes a bisection.
        bounds = {index, index + 1} if 0 < index < count else {1, count // 2}
        for start, end in pairwise(sorted({0, *bounds, count})):
            self._execute_batch(0, batch, rows[start:end], is_whole_call=False)

    def _trace(self, sql: str) -> None:
        if self.trace is not None:
            try:
                self.trace(sql)
            except Exception as error:
                # sqlite3 also ignores the callback's exceptions.
                if is_from_handler(error):
                    raise
