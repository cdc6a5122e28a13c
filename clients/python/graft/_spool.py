"""Stores a large result with bounded memory."""

import os
import sqlite3
import tempfile
import weakref
from typing import IO

from ._errors import FULL, sqlite_error
from ._signals import is_from_handler

_MEMORY_BYTES_MAX = 1 << 20


class Spool:
    """Holds the frames of a result, undecoded, between the response and the fetches.

    The first frames stay in memory, and the others go to an anonymous temporary file. All frames are added before any
    is read.
    """

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._frames: list[bytes | range] = []
        self._memory_bytes = 0
        self._file_bytes = 0
        self._process = os.getpid()

    def __len__(self) -> int:
        return len(self._frames)

    def add(self, frame: bytes) -> None:
        if self._memory_bytes < _MEMORY_BYTES_MAX:
            self._memory_bytes += len(frame)
            self._frames.append(frame)
            return
        try:
            self._write(frame)
        except OSError as error:
            if is_from_handler(error):
                raise
            message = f"can't store a large result in a temporary file; free some space or set TMPDIR: {error}"
            raise sqlite_error(FULL, message) from error

    def read(self, index: int) -> bytes:
        frame = self._frames[index]
        if isinstance(frame, bytes):
            return frame
        # A forked child shares the file's position with its parent.
        if os.getpid() != self._process:
            raise sqlite3.ProgrammingError("a cursor can't be read in a forked child; execute the query again")
        assert self._file
        self._file.seek(frame.start)
        data = b""
        while len(data) < len(frame):
            if not (part := self._file.read(len(frame) - len(data))):
                raise sqlite3.OperationalError("the temporary file of a large result was truncated")
            data += part
        return data

    def _write(self, frame: bytes) -> None:
        if self._file is None:
            # Unbuffered, because closing a buffered file in a forked child would write or seek.
            self._file = tempfile.TemporaryFile(buffering=0, prefix="graft-")  # noqa: SIM115
            weakref.finalize(self, self._file.close)
        rest = memoryview(frame)
        while rest:
            rest = rest[self._file.write(rest) :]
        self._frames.append(range(self._file_bytes, self._file_bytes + len(frame)))
        self._file_bytes += len(frame)
