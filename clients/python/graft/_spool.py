"""A queue of result rows with bounded memory."""

import os
import pickle
import sqlite3
import tempfile
import weakref
from collections import deque
from typing import IO

from ._errors import FULL, sqlite_error
from ._signals import is_from_handler
from ._values import Value

# The size of a block of rows, in bytes of their JSON.
_BLOCK_BYTES = 1 << 20


class Spool:
    """Holds the rows of a result between the response and the fetches. All rows are added before any is taken.

    Full blocks go to an anonymous temporary file, and are read back one at a time.
    """

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._blocks: deque[int] = deque()
        self._head: deque[tuple[Value, ...]] = deque()
        self._tail: deque[tuple[Value, ...]] = deque()
        self._tail_bytes = 0
        self._offset = 0
        self._process = 0

    def add(self, row: tuple[Value, ...], size: int) -> None:
        self._tail.append(row)
        self._tail_bytes += size
        if self._tail_bytes >= _BLOCK_BYTES:
            try:
                self._write_block()
            except OSError as error:
                if is_from_handler(error):
                    raise
                message = f"can't store a large result in a temporary file; free some space or set TMPDIR: {error}"
                raise sqlite_error(FULL, message) from error

    def take(self) -> tuple[Value, ...] | None:
        """Removes and returns the next row, or returns None at the end."""
        if not self._head and self._file and self._blocks:
            # A forked child shares the file's position with its parent.
            if os.getpid() != self._process:
                raise sqlite3.ProgrammingError("a cursor can't be read in a forked child; execute the query again")
            self._file.seek(self._offset)
            self._head = pickle.loads(self._file.read(self._blocks[0]))
            self._offset += self._blocks[0]
            del self._blocks[0]
            if not self._blocks:
                self._file.close()
        rows = self._head or self._tail
        return rows.popleft() if rows else None

    def _write_block(self) -> None:
        if self._file is None:
            # Unbuffered, because closing a buffered file in a forked child would write or seek.
            self._file = tempfile.TemporaryFile(buffering=0, prefix="graft-")  # noqa: SIM115
            self._process = os.getpid()
            weakref.finalize(self, self._file.close)
        block = memoryview(pickle.dumps(self._tail))
        self._blocks.append(len(block))
        while block:
            block = block[self._file.write(block) :]
        self._tail.clear()
        self._tail_bytes = 0
