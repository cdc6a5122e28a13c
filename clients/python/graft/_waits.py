"""Lets another thread interrupt the waits of a worker thread, as a signal can only in the main thread."""

import threading
import time
from collections.abc import Callable

# The longest delay of an interruption. A pipe for waking the thread would triple a connection's descriptors.
_SLICE_MILLISECONDS = 20

_thread = threading.local()


class Interrupted(BaseException):
    """Ends the call of a worker thread in the same way as `KeyboardInterrupt`."""


def allow_interruption(is_requested: Callable[[], bool]) -> None:
    """Makes this thread's waits raise `Interrupted` while a function returns true."""
    _thread.is_requested = is_requested


def interruptible(poll: Callable[[float], object]) -> Callable[[float], object]:
    """Adapts a function that waits up to a number of milliseconds, and returns whether an event has ended the wait."""
    if not hasattr(_thread, "is_requested"):
        return poll

    def poll_in_slices(milliseconds: float) -> object:
        deadline = time.monotonic() + milliseconds / 1000
        # A callback on a worker thread can open a connection that other threads use later.
        while not getattr(_thread, "is_requested", bool)():
            if (event := poll(min(milliseconds, _SLICE_MILLISECONDS))) or milliseconds <= _SLICE_MILLISECONDS:
                return event
            milliseconds = max(0, deadline - time.monotonic()) * 1000
        raise Interrupted

    return poll_in_slices


def sleep(seconds: float) -> None:
    interruptible(lambda milliseconds: time.sleep(milliseconds / 1000))(seconds * 1000)
