"""The server's side of a connection, with failover and exactly-once writes."""

import copy
import os
import sqlite3
from collections.abc import Hashable
from contextlib import suppress
from dataclasses import dataclass

from . import _sessions
from ._errors import (
    AUTH,
    BUSY,
    CANTOPEN,
    CONSTRAINT,
    CONSTRAINT_FOREIGNKEY,
    TOOBIG,
    Key,
    UnknownOutcomeError,
    is_drivers,
    sqlite_error,
    transaction_lost,
    unknown_outcome,
)
from ._hrana import Request, Response, execute
from ._nodes import NodeError, Nodes, Retries, UnavailableError
from ._target import Target
from ._values import Json


@dataclass
class _Attempt:
    """A request that isn't complete. It is recorded in advance, because an exception can interrupt any line."""

    was_open: bool
    """Whether the request continues a transaction."""
    key: Key | None = None
    """The key under which the request may have committed."""


class Stream:
    """A Hrana stream. Not thread-safe or reentrant. Call `recover` before each use.

    Outside a transaction, the driver holds all of the stream's state, so any node can continue it at any time. A
    transaction lives on one node, and is continued with a single-use baton.

    The server changes the database only for a request that has a key. Any other request can therefore be sent again.
    A write gets a new key only after the cluster has confirmed that the old one was not applied and never will be.
    """

    def __init__(self, target: Target, lock_timeout: float) -> None:
        self._target = target
        self._lock_timeout_ms = int(min(max(1, lock_timeout * 1000), 2**31 - 1))
        self._nodes = Nodes(target)
        self._process = os.getpid()
        self._baton: str | None = None
        self._state: str | None = None
        self._session: _sessions.Session | None = None
        # Why the transaction ended without the application's knowledge. Raised by every request until a rollback.
        self._failure: sqlite3.Error | None = None
        self._unknown_commit: Key | None = None
        # The last request's key, if its outcome is unknown. Resolving it also yields its changes to the state.
        self._unknown_request: Key | None = None
        self._attempt: _Attempt | None = None
        self._may_begin = target.foreign_keys

    def __del__(self) -> None:
        # An abandoned transaction would keep the write lock for seconds. In a reference cycle, another finalizer may
        # still use the connection, so it must see that its transaction is gone.
        with suppress(Exception):
            self.recover()
            was_open = self.in_transaction
            self._release()
            if was_open:
                self._fail(transaction_lost("the connection was garbage collected"))

    @property
    def in_transaction(self) -> bool:
        return self._baton is not None or self._failure is not None

    @property
    def has_failed(self) -> bool:
        return self._failure is not None

    @property
    def _database(self) -> Hashable:
        return self._target, self._nodes.database_id

    def open(self) -> None:
        """Checks that a node is reachable, and that it accepts the credentials and the database."""
        steps = [] if self._target.foreign_keys else [execute("PRAGMA foreign_keys=OFF")]
        try:
            response = self._call(Request(steps), {})
        except UnavailableError as error:
            raise sqlite_error(CANTOPEN, f"unable to open database: {error}") from None
        if response.error:
            raise response.exception()
        self._accept(response)

    def close(self) -> None:
        self._release()
        self._fail(sqlite3.ProgrammingError("Cannot operate on a closed database."))

    def recover(self) -> None:
        """Gives up what belongs to the parent of a forked process, or to a request that was interrupted."""
        if self._process != os.getpid():
            self._nodes.disconnect()
            if self.in_transaction:
                message = "the transaction belongs to the parent of this forked process; call rollback() to leave it"
                self._fail(sqlite3.ProgrammingError(message))
            self._baton = self._attempt = None
            self._process = os.getpid()
        if self._attempt:
            self._abandon(self._attempt, "its last request was interrupted")

    def run(self, request: Request, *, may_commit: bool) -> Response:
        """Runs a request exactly once, and raises the error of its failed step, if any."""
        if self._failure:
            raise copy.copy(self._failure)

        attempt = _Attempt(was_open=self._baton is not None)
        try:
            self._attempt, self._unknown_request = attempt, None
            result = self._complete(request, attempt, may_commit)
            self._attempt = None
        except BaseException as error:
            self._abandon(attempt, repr(error))
            if attempt.key is None or (isinstance(error, UnknownOutcomeError) and error.key == attempt.key):
                raise
            unknown = unknown_outcome(attempt.key, repr(error))
            if is_drivers(error):
                raise unknown from error
            unknown.__cause__ = error.__cause__
            raise error from unknown
        if isinstance(result, Response):
            return result
        raise copy.copy(result)

    def rollback(self) -> None:
        """Ends the transaction. If the node is unreachable, it rolls back by itself when the stream expires."""
        baton = self._baton
        self._baton = self._failure = self._unknown_commit = None
        if baton is not None:
            with suppress(NodeError):
                response = self._nodes.send(Request([execute("ROLLBACK")]), {"baton": baton})
                if not response.error:
                    self._accept(response)

    def resolve(self, key: Key) -> bool:
        """Returns whether a write succeeded. If it was this stream's last commit, also ends that transaction."""
        response = self._look_up(key)
        if key == self._unknown_commit:
            self.rollback()
        if response and key == self._unknown_request:
            self._accept(response)
        return response is not None and not response.error

    def _complete(self, request: Request, attempt: _Attempt, may_commit: bool) -> Response | sqlite3.Error:
        """Returns the request's definite outcome, and updates the stream accordingly."""
        was_open = attempt.was_open
        try:
            if request.may_begin and not self._may_begin:
                self._permit_transactions()
            response = self._run(request, attempt, may_commit)
        except UnavailableError as error:
            if was_open:
                return self._fail(transaction_lost(error))
            return sqlite_error(BUSY, f"the cluster is unavailable, and nothing was applied: {error}")

        if not request.is_trial:
            self._accept(response)
        if not response.error:
            return response
        if not self._target.foreign_keys:
            _name_foreign_keys_option(response, response.error)

        # As in SQLite, a statement such as INSERT OR ROLLBACK ends the transaction by design.
        is_intended = not may_commit and response.sqlite_code & 0xFF == CONSTRAINT
        is_lost = response.end is not None and response.end["transaction"] == "lost"
        if is_lost or (was_open and self._baton is None and not is_intended):
            lost: sqlite3.Error = transaction_lost(response.message, response.sqlite_code)
            if response.sqlite_code & 0xFF == TOOBIG:
                # Applications retry TransactionLostError, and a retry would exceed the limit again.
                message = f"{response.message}; the transaction was rolled back, so call rollback()"
                lost = sqlite_error(response.sqlite_code, message)
            # A transaction that a single statement began and lost had nothing else to lose.
            if was_open or may_commit:
                self._fail(lost)
            if response.sqlite_code & 0xFF == BUSY:
                return lost
        return response.exception()

    def _permit_transactions(self) -> None:
        """Turns foreign keys on if the account can't write, because the server would refuse its transactions."""
        self._session = self._session or _sessions.acquire(self._database)
        # Without a key the statement never runs, and the error shows whether the account could write.
        probe = Request([execute("DELETE FROM sqlite_master WHERE 0")])
        if not self._session and self._call(probe, {}).sqlite_code == AUTH:
            self._accept(self._call(Request([execute("PRAGMA foreign_keys=ON")]), {"state": self._state}))
        self._may_begin = True

    def _abandon(self, attempt: _Attempt, reason: str) -> None:
        """Ends a request that may have run. Its transaction must not continue."""
        if attempt.key:
            # The session's next write would discard this one's result.
            self._session, self._unknown_request = None, attempt.key
            if attempt.was_open or self._baton:
                # Later statements must not raise this key again, or they would resolve to the outcome of this commit.
                message = "the call didn't run, because the last commit has an unknown outcome; resolve() it first"
                self._fail(sqlite3.ProgrammingError(f"{message}, or call rollback()"))
                self._unknown_commit = attempt.key
        elif attempt.was_open:
            self._fail(transaction_lost(reason))
        self._attempt = None

    def _release(self) -> None:
        self.rollback()
        self._nodes.disconnect()
        session, self._session = self._session, None
        if session and session.is_usable:
            _sessions.release(self._database, session)

    def _look_up(self, key: Key) -> Response | None:
        """Makes the outcome of a write final. Returns its response, or None if it was not applied."""
        try:
            response = self._call(Request([{"type": "outcome", "key": key._asdict()}]), {"state": self._state})
        except UnavailableError as error:
            raise unknown_outcome(key, error) from None
        match response.fields.get("outcome"):
            case "applied":
                return response
            case "rejected":
                return None
            case _:
                raise unknown_outcome(key, response.fields.get("message") or response.message)

    def _run(self, request: Request, attempt: _Attempt, needs_key: bool) -> Response:
        retries = Retries(self._target)
        while True:
            fields: Json = {"baton": self._baton} if self._baton else {"state": self._state}
            fields["lock_timeout_ms"] = self._lock_timeout_ms
            try:
                if needs_key:
                    response = self._send_write(request, fields, attempt)
                else:
                    response = self._nodes.send(request, fields)
            except NodeError as error:
                # If the request has run after all, its baton is used up, and the next node reports STREAM_EXPIRED.
                retries.wait(error)
                continue

            if response.code == "KEY_REQUIRED" and not needs_key and not self._baton:
                needs_key = True
            elif response.code in ("STREAM_EXPIRED", "SESSION_EXPIRED", "KEY_REQUIRED") and self._baton:
                self._baton = None
                raise UnavailableError(response.message)
            elif response.code == "SESSION_EXPIRED":
                retries.wait(NodeError(response.message))
            else:
                return response

    def _send_write(self, request: Request, fields: Json, attempt: _Attempt) -> Response:
        """Sends a request with a new key. Raises `NodeError` only if the request had no effect and never will."""
        session = self._take_session()
        if isinstance(session, Response):
            # An account that can't write has no session, but its transactions can still end.
            return Response(session.error) if session.error else self._nodes.send(request, fields)

        self._session = session
        attempt.key = session.next_key()
        try:
            response = self._send_with_key(request, fields, attempt.key)
        except (NodeError, UnavailableError):
            attempt.key = None
            raise
        # After KEY_REUSED, something else numbers writes in this session, and the key's outcome is another write's.
        if response.code in ("SESSION_EXPIRED", "KEY_REUSED"):
            self._session = attempt.key = None
        return response

    def _send_with_key(self, request: Request, fields: Json, key: Key) -> Response:
        fields = fields | {"key": key._asdict()}
        try:
            response = self._nodes.send(request, fields)
            # If a proxy has repeated the request, its first copy has used up the baton, and may have committed.
            if response.code not in ("OUTCOME_UNKNOWN", "STREAM_EXPIRED"):
                # A script has no baton, so a second copy runs again, and can fail with an error that advises a retry.
                is_script = not self._baton and request.steps[-1]["type"] == "sequence"
                is_doubtful = response.may_have_run or (is_script and response.sqlite_code & 0xFF == BUSY)
                return (self._look_up(key) if is_doubtful else None) or response
            reason = response.message
        except NodeError as error:
            if not error.may_have_run:
                raise
            reason = str(error)

            # If the request never arrived, its transaction still has the write lock, which resolving would wait for.
            if self._baton and error.code != "OUTCOME_UNKNOWN":
                with suppress(NodeError):
                    response = self._nodes.send(request, fields)
                    if response.end and response.code != "OUTCOME_UNKNOWN":
                        return response

        if applied := self._look_up(key):
            return applied
        if self._baton:
            self._baton = None
            raise UnavailableError(f"it ended before the commit: {reason}")
        raise NodeError(reason)

    def _take_session(self) -> _sessions.Session | Response:
        """Returns a session, or else the response that refused one."""
        session, self._session = self._session, None
        if session is None or not session.is_usable:
            session = _sessions.acquire(self._database)
        if session is not None:
            return session
        response = self._nodes.send(Request([{"type": "open_session"}]), {})
        identifier = response.fields.get("session")
        return response if identifier is None else _sessions.Session(identifier)

    def _call(self, request: Request, fields: Json) -> Response:
        """Sends an idempotent request that doesn't use the transaction."""
        retries = Retries(self._target)
        while True:
            try:
                return self._nodes.send(request, fields)
            except NodeError as error:
                retries.wait(error)

    def _accept(self, response: Response) -> None:
        if end := response.end:
            self._baton = end["baton"]
            self._state = end.get("state") or self._state
            if self._baton is None and not end["is_leader"]:
                self._nodes.seek_leader()

    def _fail(self, failure: sqlite3.Error) -> sqlite3.Error:
        # A copy has no traceback, which would keep the connection alive.
        self._failure = copy.copy(failure)
        return failure


def _name_foreign_keys_option(response: Response, error: Json) -> None:
    """Explains the errors that a connection gets only while its foreign keys are off."""
    # SQLite's own message stays as it is. It means that the application has turned foreign keys on.
    if response.sqlite_code == CONSTRAINT_FOREIGNKEY and response.message != "FOREIGN KEY constraint failed":
        error["message"] += (
            "; Graft checks foreign keys at each commit, even while they are off. "
            "To turn them on, with actions such as ON DELETE CASCADE, add foreign_keys=on to the URL"
        )
    elif response.sqlite_code == AUTH and "for all tables" in response.message:
        error["message"] += (
            "; so do writes while foreign keys are off. "
            "If the account may write only some tables, add foreign_keys=on to the URL"
        )
