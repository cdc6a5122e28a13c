"""Runs the blocking calls of an asyncio connection on a thread, and records what became of a canceled one.

Switching to the thread and back takes longer than a short statement. The event loop therefore sends such a statement
itself, and completes it if its whole result arrives soon. In any other case, the thread continues the call.
"""

import asyncio
import os
import sqlite3
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from queue import SimpleQueue
from typing import Any, TypeAlias

from ._client import SentRequest
from ._errors import ERROR, INTERRUPT, PartialWriteError, UnknownOutcomeError, sqlite_error, with_code
from ._executor import Executor
from ._waits import Interrupted, allow_interruption

# The thread continues a call after this many seconds, because only it detects a frozen node.
_LOOP_WAIT_SECONDS = 0.1

Sender: TypeAlias = Callable[[], tuple[SentRequest, Callable[[], object]] | None]
"""Begins a call if that needs no wait. Returns its request, and the function that does the rest."""


class Call:
    """A function for the worker thread. A task never waits for a call that it has canceled."""

    result: Any = None
    error: BaseException | None = None
    future: asyncio.Future[None] | None = None
    sent: SentRequest | None = None
    is_finished = False
    is_interrupted = False
    _is_canceled = False
    _commits = 0
    _left_transaction_open = False
    # Whether another call may have committed this call's transaction.
    _is_overtaken = False

    def __init__(
        self,
        function: Callable[[], object],
        executor: Executor | None = None,
        *,
        is_interruptible: bool = False,
        is_commit: bool = False,
    ) -> None:
        """A call that is canceled at any point ends the transaction of `executor`, if one is given."""
        self.is_interruptible = is_interruptible
        self._function = function
        self._executor = executor
        self._is_commit = is_commit
        self._seen_commits = executor.transaction_commits if executor else 0

    @property
    def needs_clean_up(self) -> bool:
        """Whether the call was canceled, and the transaction that it left open hasn't been aborted yet."""
        return self._is_canceled and self._left_transaction_open and self._executor is not None

    def send(self, sender: Sender) -> SentRequest | None:
        if begun := sender():
            self.sent, self._function = begun
        return self.sent

    def run(self) -> None:
        executor = self._executor
        commits = executor.commits if executor else 0
        if self._is_commit and executor and not executor.has_uncommitted_transaction:
            # Any earlier commit may have stored the writes that this one was meant for.
            self._seen_commits = 0
        self._check_for_other_commits()
        try:
            # A request that was sent must be canceled on the server, which its first wait does.
            if self.is_interrupted and self.sent is None:
                raise Interrupted
            self.result = self._function()
        except BaseException as error:
            self.error = error
        if executor:
            self._commits = executor.commits - commits
            self._seen_commits = executor.transaction_commits
            self._left_transaction_open = executor.has_begun
        # The function may refer to a canceled call, and so to its result.
        self._function, self.sent, self.is_finished = bool, None, True

    def cancel(self) -> None:
        self._is_canceled, self.is_interrupted = True, self.is_interruptible

    def clean_up(self) -> None:
        """Ends the transaction if the call was canceled. The task doesn't know whether its statement has run."""
        if self.needs_clean_up and self._executor:
            self._check_for_other_commits()
            executor, self._executor = self._executor, None
            executor.abort("one of its calls was canceled")

    def take_result(self) -> Any:
        if self.error is None:
            return self.result
        try:
            if isinstance(self.error, Interrupted):
                raise self.error.__cause__ or sqlite_error(INTERRUPT, "interrupted")
            raise self.error
        finally:
            # The traceback refers to this call, and the cycle would keep the connection alive.
            self.error = None

    def find_outcome(self) -> bool | UnknownOutcomeError:
        """Returns whether the finished call has committed, or the error with which the cluster can be asked."""
        # Closing the connection prevents the clean-up.
        if self.needs_clean_up:
            self._check_for_other_commits()
        if self._is_overtaken:
            raise sqlite3.ProgrammingError(
                "the outcome can't be resolved, because another call may have committed the transaction; "
                "check the data before you retry, and give each task its own connection"
            )
        error = self.error.__cause__ if isinstance(self.error, Interrupted) else self.error
        if isinstance(error, UnknownOutcomeError):
            return error
        if isinstance(error, PartialWriteError) or (error and self._commits):
            raise error
        if self._commits and (self.error or self._left_transaction_open):
            partial = PartialWriteError(f"the first {self._commits} parts were committed, and the others were not")
            partial.completed = self._commits
            raise with_code(partial, ERROR)
        return self._commits > 0

    def _check_for_other_commits(self) -> None:
        if self._executor and self._executor.transaction_commits != self._seen_commits:
            self._is_overtaken = True


class CanceledCallError(Exception):
    """The `__cause__` of the `CancelledError` of a call."""

    def __init__(self, call: Call, clean_up: Call) -> None:
        super().__init__("a canceled write or commit may have been applied; Connection.resolve() finds out")
        self.call = call
        self._clean_up = clean_up

    @property
    def is_settled(self) -> bool:
        """Whether the call has finished, and no other call can still commit its work."""
        return self.call.is_finished and (self._clean_up.is_finished or not self.call.needs_clean_up)


class _Watch:
    """Calls a function once, when a socket has input or the event loop has waited long enough."""

    def __init__(self, loop: asyncio.AbstractEventLoop, descriptor: int, callback: Callable[[], None]) -> None:
        self._loop = loop
        # The thread may close the socket at any time, and another one may then get its number.
        self._descriptor = os.dup(descriptor)
        self._timer = loop.call_later(_LOOP_WAIT_SECONDS, self._fire, callback)
        try:
            loop.add_reader(self._descriptor, self._fire, callback)
        except BaseException:
            self._timer.cancel()
            os.close(self._descriptor)
            raise

    def close(self) -> None:
        if (descriptor := self._descriptor) >= 0:
            self._descriptor = -1
            self._timer.cancel()
            self._loop.remove_reader(descriptor)
            os.close(descriptor)

    def _fire(self, callback: Callable[[], None]) -> None:
        self.close()
        callback()


class Worker:
    """A thread that runs calls in the order of their submission."""

    _clean_up: Call | None
    _begun: Call | None
    """The call whose request the event loop has sent. The thread is idle meanwhile."""
    _lock: threading.RLock
    """Event loops in several threads can share a connection."""
    _submitted: int
    _finished: int

    def __init__(self) -> None:
        self._last: Call | None = None
        self._start()

    @property
    def is_stopped(self) -> bool:
        return self._last is not None

    @property
    def is_idle(self) -> bool:
        return self._finished == self._submitted and not self.is_stopped

    @property
    def is_cleaning_up(self) -> bool:
        """Whether the effect of a canceled call on the transaction is still open."""
        return self._clean_up is not None and not self._clean_up.is_finished

    async def run(self, call: Call, sender: Sender | None = None) -> Any:
        loop = asyncio.get_running_loop()
        future = call.future = loop.create_future()
        watch = None
        if sender and (sent := self._send(call, sender)):
            if sent.descriptor is not None:
                with suppress(OSError, NotImplementedError):
                    watch = _Watch(loop, sent.descriptor, partial(self._receive, call))
            if watch is None:
                self.hand_over()
        elif not self.submit(call):
            raise sqlite3.ProgrammingError("Cannot operate on a closed database.")
        try:
            await future
        except asyncio.CancelledError as error:
            call.cancel()
            # The thread may have finished the call just before the cancellation.
            clean_up = Call(call.clean_up)
            if self.submit(clean_up):
                self._clean_up = clean_up
            elif self._last:
                clean_up = self._last
            raise error from CanceledCallError(call, clean_up)
        finally:
            if watch:
                watch.close()
        return call.take_result()

    def submit(self, call: Call) -> bool:
        """Queues a call. Returns False if the worker has been stopped."""
        # A forked child has none of its parent's threads.
        if self._process != os.getpid():
            if self.is_stopped:
                return False
            self._start()
        with self._lock:
            # `stop` sets this before it takes the lock, so no call can be queued behind the end of the thread.
            if self.is_stopped:
                return False
            self.hand_over()
            self._submitted += 1
            self._calls.put(call)
            return True

    def hand_over(self) -> None:
        """Lets the thread continue the call that the event loop has begun, if any."""
        if self._process == os.getpid():
            with self._lock:
                call, self._begun = self._begun, None
                if call:
                    self._calls.put(call)

    def interrupt(self) -> None:
        """Interrupts the running call, if any."""
        if call := self._begun or self._current:
            call.is_interrupted = call.is_interruptible
            self.hand_over()

    def stop(self, last: Call) -> asyncio.Future[None] | None:
        """Ends the thread after the submitted calls and `last`, whose future it returns. Safe in a finalizer."""
        if self.is_stopped:
            return None
        self._last = last
        if self._process == os.getpid():
            # No loop may be running.
            with suppress(RuntimeError):
                last.future = asyncio.get_running_loop().create_future()
        self.hand_over()
        self._calls.put(last)
        self._calls.put(None)
        return last.future

    def _send(self, call: Call, sender: Sender) -> SentRequest | None:
        # The default event loop of Windows can't wait for a descriptor.
        if os.name != "posix" or self._process != os.getpid():
            return None
        with self._lock:
            if self.is_idle and call.send(sender):
                self._submitted += 1
                self._begun = call
            return call.sent

    def _receive(self, call: Call) -> None:
        with self._lock:
            if self._begun is not call:
                return
            try:
                if call.sent and call.sent.has_success():
                    self._begun = None
                    call.run()
                    self._finished += 1
                    _wake(call.future)
            finally:
                self.hand_over()

    def _start(self) -> None:
        self._process = os.getpid()
        self._calls: SimpleQueue[Call | None] = SimpleQueue()
        self._current: Call | None = None
        self._begun = None
        self._lock = threading.RLock()
        self._clean_up = None
        self._submitted = self._finished = 0
        # A connection that was never closed must not keep the program from exiting.
        threading.Thread(target=self._serve, name="graft", daemon=True).start()

    def _serve(self) -> None:
        allow_interruption(lambda: self._current is not None and self._current.is_interrupted)
        while self._run_next():
            pass

    def _run_next(self) -> bool:
        if (call := self._calls.get()) is None:
            return False
        self._current = call
        call.run()
        self._current = None
        # Another task's commit may be next in the queue.
        Call(call.clean_up).run()
        self._finished += 1
        if future := call.future:
            # The loop may have been closed.
            with suppress(RuntimeError):
                future.get_loop().call_soon_threadsafe(_wake, future)
        return True


def _wake(future: asyncio.Future[None] | None) -> None:
    if future and not future.done():
        future.set_result(None)
