"""The frames of the driver protocol (docs/reference/driver-protocol.md). This module does no I/O on sockets."""

import struct
from typing import Final

from ._errors import NetworkError
from ._spool import Spool

# Operations.
EXECUTE: Final = 1
EXECUTE_MANY: Final = 2
SPLIT: Final = 3
SCRIPT: Final = 4
DESCRIBE: Final = 5
OUTCOME: Final = 6

# The flags of a request.
RESENT: Final = 1
LEASE: Final = 2
FOREIGN_KEYS_OFF: Final = 8
SEPARATE: Final = 16
ACCEPTS_GROUPED: Final = 32
FUNCTIONS: Final = 64

# The values of a request's field `begin`.
DEFERRED: Final = 1
IMMEDIATE: Final = 2

# The kinds of response frames.
DONE: Final = 0
ROWS: Final = 1
KEEP_ALIVE: Final = 2
ERROR: Final = 3

# The flags of a response.
LEADER: Final = 1
IN_TRANSACTION: Final = 2
MAY_HAVE_RUN: Final = 4
RESULT_LOST: Final = 8
GROUPED: Final = 16

# The actions of an error.
FAIL: Final = 1
RESEND: Final = 2
NEW_KEY: Final = 3
RESTART_TRANSACTION: Final = 4
UNKNOWN: Final = 5

REQUEST_HEADER: Final = struct.Struct("<IBBBxQQ24sIIIIII")
REQUEST_HEADER_BYTES: Final = REQUEST_HEADER.size

_RESPONSE_HEADER: Final = struct.Struct("<IBBBBqq24sIII")
_RESPONSE_HEADER_BYTES: Final = _RESPONSE_HEADER.size
_ERROR_HEADER: Final = struct.Struct("<IQ")

_read_header = _RESPONSE_HEADER.unpack_from
_read_start = struct.Struct("<IB").unpack_from


class Frame:
    """A frame of a response. The last one stands for the whole response."""

    spool: Spool | None = None
    """All frames of a response that has several frames with rows."""

    # The fields of an error.
    code = 0
    session = 0
    message = ""

    kind: int
    flags: int
    action: int
    changes: int
    last_rowid: int
    transaction: bytes
    count: int

    def __init__(self, data: bytes) -> None:
        (
            _,
            self.kind,
            self.flags,
            self.action,
            leader_length,
            self.changes,
            self.last_rowid,
            self.transaction,
            self.count,
            state_length,
            columns_length,
        ) = _read_header(data)
        leader = _RESPONSE_HEADER_BYTES + state_length
        columns = leader + leader_length
        self.data = data
        self.body: int = columns + columns_length
        """The offset of the body in `data`."""
        self.state = data[_RESPONSE_HEADER_BYTES:leader]
        self.leader = data[leader:columns]
        self.columns = data[columns : self.body]


def parse_success(data: bytes) -> Frame | None:
    """Returns the response if the bytes are exactly one `DONE` frame, as they are for most statements."""
    size = len(data)
    return Frame(data) if size >= _RESPONSE_HEADER_BYTES and _read_start(data) == (size, DONE) else None


class ResponseParser:
    """Assembles one response from the bytes that arrive."""

    def __init__(self) -> None:
        self._buffer = bytearray()
        self._spool: Spool | None = None

    def feed(self, data: bytes) -> Frame | None:
        """Returns the response once it is complete. Empty bytes are the end of the stream."""
        if not data:
            raise NetworkError("the response was cut off")
        buffer = self._buffer
        buffer += data
        while len(buffer) >= _RESPONSE_HEADER_BYTES:
            length, kind = _read_start(buffer)
            if length < _RESPONSE_HEADER_BYTES or kind > ERROR:
                raise NetworkError("the response has an invalid frame")
            if len(buffer) < length:
                break
            frame = Frame(bytes(memoryview(buffer)[:length]))
            del buffer[:length]
            if frame.body + (_ERROR_HEADER.size if kind == ERROR else 0) > length:
                raise NetworkError("the response has an invalid frame")
            if kind == ROWS:
                self._spool = self._spool or Spool()
                self._spool.add(frame.data)
            elif kind != KEEP_ALIVE:
                return self._finish(frame)
        return None

    def _finish(self, last: Frame) -> Frame:
        if self._buffer:
            raise NetworkError("the response continues after its last frame")
        if last.kind == ERROR:
            last.code, last.session = _ERROR_HEADER.unpack_from(last.data, last.body)
            last.message = last.data[last.body + _ERROR_HEADER.size :].decode(errors="replace")
        elif self._spool:
            self._spool.add(last.data)
            last.spool = self._spool
            last.columns = last.columns or Frame(self._spool.read(0)).columns
        return last
