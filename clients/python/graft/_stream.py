"""The protocol's state of one connection: its transaction, its keys and the outcomes of its requests.

This module does no I/O and never waits. `Client` sends its frames, and reports what became of them.
"""

import copy
import sqlite3
from collections.abc import Hashable

from . import _sessions
from ._errors import (
    AUTH,
    BUSY,
    CONSTRAINT,
    CONSTRAINT_FOREIGNKEY,
    INTERRUPT,
    MISUSE,
    TOOBIG,
    Key,
    NodeError,
    RefusedError,
    UnknownOutcomeError,
    is_drivers,
    sqlite_error,
    transaction_lost,
    unknown_outcome,
)
from ._frames import (
    ACCEPTS_GROUPED,
    DONE,
    EXECUTE,
    FAIL,
    FOREIGN_KEYS_OFF,
    FUNCTIONS,
    IN_TRANSACTION,
    LEASE,
    NEW_KEY,
    OUTCOME,
    REQUEST_HEADER,
    REQUEST_HEADER_BYTES,
    RESENT,
    RESTART_TRANSACTION,
    Frame,
)
from ._functions import Functions
from ._retries import Retries
from ._target import Target

_REQUEST_BYTES_MAX = 96 << 20

# A request in session 0 can't commit.
_NO_KEY = Key(0, 1)

_pack_header = REQUEST_HEADER.pack


class Request:
    """An operation, and the progress of its attempts."""

    flags = 0
    key: Key | None = None
    """The key under which the request may commit, or may have committed."""
    was_open = False
    """Whether the request continues a transaction."""
    retries: Retries | None = None
    key_changes = 0
    refusal: sqlite3.Error | None = None
    """The error to report if `OUTCOME` shows that the request didn't run."""
    error: sqlite3.Error | None = None
    """The final error, if any."""
    failure: Frame | None = None
    """The response with that error, if the request has run."""

    def __init__(
        self,
        operation: int,
        sql: bytes = b"",
        begin: int = 0,
        may_commit: bool = False,
        rows: int = 0,
        width: int = 0,
        values: bytes = b"",
    ) -> None:
        self.operation = operation
        self.sql = sql
        self.begin = begin
        self.may_commit = may_commit
        self.rows = rows
        self.width = width
        self.values = values


class Stream:
    """Not thread-safe or reentrant.

    Outside a transaction, the driver holds all of the connection's state, so any node can continue it at any time. A
    transaction lives on one node.

    A request can always be resent with the same key. Only a request that is expected to commit gets a key, so any other
    one is known to have had no effect even if no response arrives.
    """

    def __init__(self, target: Target, lock_timeout: float) -> None:
        self.request: Request | None = None
        """The request that isn't complete. It is recorded in advance, because an exception can interrupt any line."""
        self.transaction = b""
        self.failure: sqlite3.Error | None = None
        """Why the transaction ended without the application's knowledge. Raised by every request until a rollback."""
        self.last_rowid = 0
        self.commits = 0
        """The number of requests that are known to have committed."""
        self.transaction_commits = 0
        """The number of requests that have committed, or may have committed, the work of earlier requests."""
        self.functions = Functions()
        self.database: Hashable = None
        """Identifies the connections that can use each other's sessions."""
        self._target = target
        self._flags = (LEASE if target.uses_lease else 0) | (0 if target.foreign_keys else FOREIGN_KEYS_OFF)
        self._flags |= ACCEPTS_GROUPED
        self._lock_timeout_ms = _to_milliseconds(lock_timeout)
        self._query_timeout_ms = 0 if target.query_timeout is None else _to_milliseconds(target.query_timeout)
        self._state = b""
        self._session: _sessions.Session | None = None
        self._unknown_commit: Key | None = None
        # The last request's key, if its outcome is unknown. Resolving it also yields its changes to the state.
        self._unknown_request: Key | None = None

    @property
    def in_transaction(self) -> bool:
        return bool(self.transaction) or self.failure is not None

    @property
    def has_unknown_commit(self) -> bool:
        return self._unknown_commit is not None

    def start(self, request: Request) -> bytes:
        """Returns the frame of a request's first attempt."""
        if self.failure is not None:
            raise copy.copy(self.failure)
        if len(request.sql) + len(request.values) > _REQUEST_BYTES_MAX:
            raise sqlite_error(TOOBIG, "string or blob too big: a request can have 96 MiB")
        if self.transaction:
            request.was_open = True
        if request.may_commit:
            if self._session is None or not self._session.is_usable:
                self._session = _sessions.acquire(self.database)
            if self._session is not None:
                request.key = self._session.next_key()
        self.request, self._unknown_request = request, None
        return self.encode(request)

    def encode(self, request: Request) -> bytes:
        """Returns the frame of a request's next attempt."""
        session, number = request.key or _NO_KEY
        state, sql, names, values = self._state, request.sql, self.functions.encoded, request.values
        header = _pack_header(
            REQUEST_HEADER_BYTES + len(state) + len(sql) + len(names) + len(values),
            request.operation,
            self._flags | request.flags | (FUNCTIONS if names else 0),
            request.begin,
            session,
            number,
            self.transaction,
            self._lock_timeout_ms,
            self._query_timeout_ms,
            len(state),
            len(sql),
            request.rows,
            request.width,
        )
        return b"".join((header, state, sql, names, values))

    def receive(self, request: Request, response: Frame) -> bool:
        """Returns whether a response completes the request. Otherwise the request must be sent again at once."""
        action = response.action
        if response.kind != DONE and action not in (FAIL, NEW_KEY, RESTART_TRANSACTION):
            if request.key is None:
                raise NodeError(response.message)
            raise unknown_outcome(request.key, response.message)

        self._state = response.state or self._state
        self.transaction = response.transaction if response.flags & IN_TRANSACTION else b""
        if response.kind == DONE:
            self.last_rowid = response.last_rowid
            if request.key and not self.transaction:
                self.commits += 1
                self.transaction_commits += request.was_open
            self.request = None
        elif action != NEW_KEY:
            if action == RESTART_TRANSACTION and request.key and not response.session:
                self._session = None
            request.failure = response
            self._finish(request, self._error_of(request, response))
        elif request.was_open and not self.transaction:
            self._finish(request, self._fail(transaction_lost(request.refusal or response.message)))
        elif request.operation == OUTCOME:
            self._finish(request, request.refusal or sqlite_error(BUSY, response.message))
        else:
            self._change_key(request, response)
            return False
        return True

    def retry(self, request: Request, failure: NodeError) -> float | None:
        """Returns the seconds to wait before the next attempt, or None if the request has failed."""
        if failure.may_have_run and request.key:
            request.flags |= RESENT
        retries = request.retries = request.retries or Retries(self._target)
        if (delay := retries.next_delay(failure)) is not None:
            return delay

        if request.key and request.flags & RESENT:
            raise unknown_outcome(request.key, retries.summary)
        if request.was_open:
            self._finish(request, self._fail(transaction_lost(retries.summary)))
        else:
            message = f"the cluster is unavailable, and nothing was applied: {retries.summary}"
            self._finish(request, sqlite_error(BUSY, message))
        return None

    def refuse(self, request: Request, refusal: RefusedError) -> bool:
        """Returns whether an HTTP error completes the request. Otherwise the request now asks for its outcome."""
        if request.key is None or not (refusal.may_have_run or request.flags & RESENT):
            self._finish(request, refusal.error)
            return True
        if request.operation == OUTCOME:
            raise unknown_outcome(request.key, refusal.error)
        request.refusal = refusal.error
        request.operation, request.sql, request.values, request.flags = OUTCOME, b"", b"", RESENT
        request.begin = request.rows = request.width = 0
        self.transaction = b""
        return False

    def interrupt(self, request: Request, error: BaseException) -> None:
        """Ends a request after an exception. If it may have committed, raises an exception that reports its key."""
        self.abandon(request, repr(error))
        if request.key is None or (isinstance(error, UnknownOutcomeError) and error.key == request.key):
            return
        unknown = unknown_outcome(request.key, repr(error))
        if is_drivers(error):
            raise unknown from error
        unknown.__cause__ = error.__cause__
        raise error from unknown

    def abandon(self, request: Request, reason: str) -> None:
        """Ends a request that may have run. Its transaction must not continue."""
        if request.key:
            # The session's next write would discard this one's result.
            self._session, self._unknown_request = None, request.key
            if request.was_open or self.transaction:
                # Later statements must not raise this key again, or they would resolve to the outcome of this commit.
                message = "the call didn't run, because the last commit has an unknown outcome; resolve() it first"
                self._fail(sqlite3.ProgrammingError(f"{message}, or call rollback()"))
                self._unknown_commit = request.key
                self.transaction_commits += 1
        elif request.was_open or self.transaction:
            self._fail(transaction_lost(reason))
        self.request = None

    def rollback(self) -> bytes | None:
        """Forgets the transaction, and returns the frame that ends it on its node, if any."""
        frame = self.encode(Request(EXECUTE, b"ROLLBACK", rows=1)) if self.transaction else None
        self.transaction, self.failure, self._unknown_commit = b"", None, None
        return frame

    def finish_rollback(self, response: Frame) -> None:
        self._state = response.state or self._state

    def create_resolver(self) -> "Stream":
        """Returns a stream that can ask for an outcome without affecting this one's transaction."""
        resolver = Stream(self._target, self._lock_timeout_ms / 1000)
        resolver._state, resolver.last_rowid = self._state, self.last_rowid
        return resolver

    def is_waiting_for(self, key: Key) -> bool:
        """Whether the key is that of this stream's last commit, which blocks it until a rollback."""
        return key == self._unknown_commit

    def finish_resolve(self, key: Key, resolver: "Stream") -> None:
        if key == self._unknown_request:
            self._state, self.last_rowid = resolver._state, resolver.last_rowid

    def leave_to_parent(self) -> None:
        """Gives up what belongs to the parent of a forked process."""
        if self.in_transaction:
            message = "the transaction belongs to the parent of this forked process; call rollback() to leave it"
            self._fail(sqlite3.ProgrammingError(message))
        self.transaction, self.request = b"", None

    def close(self, failure: sqlite3.Error | None) -> None:
        """Lets other connections use the session. Later requests raise the failure, if any."""
        session, self._session = self._session, None
        if session and session.is_usable:
            _sessions.release(self.database, session)
        if failure:
            self._fail(failure)

    def _change_key(self, request: Request, response: Frame) -> None:
        number = (request.key or _NO_KEY).number
        request.key = None
        request.flags &= ~RESENT
        if not response.session:
            self._session = None
        elif self._session is None or self._session.identifier != response.session:
            self._session = _sessions.Session(response.session, number)
        if self._session:
            request.key = self._session.next_key()

        # One change opens a session, and another may follow a lost request. Further ones count as failed attempts.
        request.key_changes += 1
        if request.key_changes > 2:
            raise NodeError(response.message)

    def _error_of(self, request: Request, response: Frame) -> sqlite3.Error:
        """Returns the exception for an error, and blocks the stream if the error has cost it the transaction."""
        code, primary, message = response.code, response.code & 0xFF, response.message
        message += self.functions.explain(message)
        if not self._target.foreign_keys:
            message += _foreign_keys_advice(code, message)
        if code == INTERRUPT and self._target.query_timeout and not (request.was_open or request.may_commit):
            message += f" (the connection's query_timeout is {self._target.query_timeout:g} s)"

        # As in SQLite, a statement such as INSERT OR ROLLBACK ends the transaction by design.
        is_intended = not request.may_commit and primary == CONSTRAINT
        if response.action == RESTART_TRANSACTION or (request.was_open and not self.transaction and not is_intended):
            lost: sqlite3.Error = transaction_lost(message, code)
            if primary == TOOBIG:
                # Applications retry TransactionLostError, and a retry would exceed the limit again.
                lost = sqlite_error(code, f"{message}; the transaction was rolled back, so call rollback()")
            # A transaction that a single statement began and lost had nothing else to lose.
            if request.was_open or request.may_commit:
                self._fail(lost)
            if primary == BUSY:
                return lost
        if code == MISUSE and b";" in request.sql:
            return sqlite3.ProgrammingError("You can only execute one statement at a time.")
        return sqlite_error(code, message)

    def _finish(self, request: Request, error: sqlite3.Error) -> None:
        request.error = error
        self.request = None

    def _fail(self, failure: sqlite3.Error) -> sqlite3.Error:
        # A copy has no traceback, which would keep the connection alive.
        self.failure = copy.copy(failure)
        return failure


def _to_milliseconds(seconds: float) -> int:
    # The protocol's 0 selects the node's default.
    return int(min(max(1, seconds * 1000), 2**31 - 1))


def _foreign_keys_advice(code: int, message: str) -> str:
    """Explains the errors that a connection gets only while its foreign keys are off."""
    # SQLite's own message stays as it is. It means that the application has turned foreign keys on.
    if code == CONSTRAINT_FOREIGNKEY and message != "FOREIGN KEY constraint failed":
        return (
            "; Graft checks foreign keys at each commit, even while they are off. "
            "To turn them on, with actions such as ON DELETE CASCADE, add foreign_keys=on to the URL"
        )
    if code == AUTH and "for all tables" in message:
        return (
            "; so do writes while foreign keys are off. "
            "If the account may write only some tables, add foreign_keys=on to the URL"
        )
    return ""
