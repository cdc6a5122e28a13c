"""Separates the exceptions of the application's signal handlers from the driver's own.

Python runs a handler in the middle of any code, and the handler can raise any type. An `except` clause for a public
type must therefore enclose no wait, if possible, and must raise the exception again if it came from a handler.
"""

import functools
import importlib
import traceback
from types import CodeType, FrameType

# The wrappers in `signal` convert their results to enums, and discard a ValueError that is raised meanwhile.
_signal = importlib.import_module("_signal")


def is_from_handler(error: BaseException) -> bool:
    """Whether a caught exception has passed through a signal handler.

    A handler can delete its arguments, or uninstall itself, so either sign is enough.
    """
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)][1:]
    if not frames:
        return False
    installed = {_code_of(_signal.getsignal(number)) for number in _signal.valid_signals()}
    return any(frame.f_code in installed or _has_frame_argument(frame) for frame in frames)


def _has_frame_argument(frame: FrameType) -> bool:
    """A handler receives the interrupted frame, possibly in `*arguments`."""
    values = (value[-1] if type(value) is tuple and value else value for value in frame.f_locals.values())
    return FrameType in map(type, values)


def _code_of(handler: object) -> CodeType | None:
    while isinstance(handler, functools.partial):
        handler = handler.func
    return getattr(handler, "__code__", None) or getattr(type(handler).__call__, "__code__", None)
