"""The retry loop, which drives a `Stream` with blocking I/O."""

import copy
import os
import sqlite3
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

from ._errors import CANTOPEN, Key, NodeError, RefusedError, sqlite_error, transaction_lost
from ._frames import DONE, EXECUTE, LEADER, OUTCOME, RESENT, Frame
from ._nodes import Nodes
from ._stream import Request, Stream
from ._target import Target
from ._waits import sleep


class SentRequest(NamedTuple):
    """A request whose response an event loop can wait for."""

    request: Request
    descriptor: int | None
    """None if only a part of the request was sent, so that no response can arrive before `run`."""
    has_success: Callable[[], bool]
    """Whether the request can now be completed without a wait."""


class Client:
    """Runs requests exactly once, with failover. Not thread-safe or reentrant.

    Call `recover` before a use if `process` isn't this process, or if the stream has an incomplete request.
    """

    def __init__(self, target: Target, lock_timeout: float) -> None:
        self.stream = Stream(target, lock_timeout)
        self.process = os.getpid()
        self._target = target
        self._nodes = Nodes(target)

    def __del__(self) -> None:
        # An abandoned transaction would keep the write lock for seconds. In a reference cycle, another finalizer may
        # still use the connection, so it must see that its transaction is gone.
        with suppress(Exception):
            self.recover()
            was_open = self.stream.in_transaction
            self._release(transaction_lost("the connection was garbage collected") if was_open else None)

    def open(self) -> None:
        """Checks that a node is reachable, and that it accepts the credentials and the database."""
        request = Request(EXECUTE, rows=1)
        _complete(self.stream, self._nodes, request)
        if request.error and request.retries and request.retries.has_given_up:
            raise sqlite_error(CANTOPEN, f"unable to open database: {request.retries.summary}")
        if request.error:
            raise copy.copy(request.error)
        self.stream.database = self._target, self._nodes.database_id

    def close(self) -> None:
        self._release(sqlite3.ProgrammingError("Cannot operate on a closed database."))

    def recover(self) -> None:
        """Gives up what belongs to the parent of a forked process, or to a request that was interrupted."""
        if self.process != os.getpid():
            self._nodes.disconnect()
            self.stream.leave_to_parent()
            self.process = os.getpid()
        if self.stream.request:
            self._nodes.disconnect()
            self.stream.abandon(self.stream.request, "its last request was interrupted")

    def send_early(self, request: Request) -> SentRequest | None:
        """Sends a request if that needs no wait. The next call must be `run` with this request, or `recover`."""
        if (transport := self._nodes.ready_transport) is None:
            return None
        return SentRequest(request, transport.send_early(self.stream.start(request)), transport.has_success)

    def run(self, request: Request) -> Frame:
        """Returns the response of a request, or raises its error."""
        response = _complete(self.stream, self._nodes, request)
        if response is None:
            assert request.error
            # The traceback refers to the request, so raising the original would create a reference cycle.
            raise copy.copy(request.error)
        return response

    def rollback(self) -> None:
        """Ends the transaction. If its node is unreachable, that node rolls it back by itself."""
        frame = self.stream.rollback()
        if frame and self._nodes.may_have_transaction:
            try:
                response = self._nodes.exchange(frame)
            except (NodeError, RefusedError):
                return
            if response.kind == DONE:
                self.stream.finish_rollback(response)
            else:
                self._nodes.disconnect()

    def abort(self, reason: str) -> None:
        """Rolls back the transaction, and makes later requests fail until `rollback`."""
        stream = self.stream
        if stream.transaction and not stream.has_unknown_commit:
            failure = stream.failure or transaction_lost(reason)
            try:
                self.rollback()
            finally:
                stream.failure = failure

    def resolve(self, key: Key) -> bool:
        """Returns whether a write succeeded. If it was this connection's last commit, also ends that transaction."""
        request = Request(OUTCOME)
        request.key, request.flags = key, RESENT
        resolver, nodes = self.stream.create_resolver(), self._nodes.copy()
        try:
            _complete(resolver, nodes, request)
        finally:
            nodes.disconnect()
        if self.stream.is_waiting_for(key):
            self.rollback()
        self.stream.finish_resolve(key, resolver)
        return request.error is None

    def _release(self, failure: sqlite3.Error | None) -> None:
        self.rollback()
        self._nodes.disconnect()
        self.stream.close(failure)


def _complete(stream: Stream, nodes: Nodes, request: Request) -> Frame | None:
    """Sends a request until its outcome is known. Returns its result, or None if it has an `error`."""
    try:
        frame = stream.encode(request) if stream.request is request else stream.start(request)
        while True:
            try:
                # A closed socket has lost its transaction anyway, and only a key can have an unknown outcome.
                response = nodes.exchange(frame, request.was_open and request.key is None)
                if stream.receive(request, response):
                    if not (response.flags & LEADER or stream.transaction):
                        nodes.seek_leader(response.leader)
                    return response if request.error is None else None
            except NodeError as failure:
                if (delay := stream.retry(request, failure)) is None:
                    return None
                sleep(delay)
            except RefusedError as refusal:
                if stream.refuse(request, refusal):
                    return None
            frame = stream.encode(request)
    except BaseException as error:
        if stream.request is request:
            # This cancels the request, and frees the write lock of its transaction.
            nodes.disconnect()
            stream.interrupt(request, error)
        raise
