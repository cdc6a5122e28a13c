"""The parts of the driver protocol's frames that the suite reads and writes itself, independently of any driver."""

import struct
from collections.abc import Iterator
from io import BufferedIOBase
from typing import NamedTuple

PATH = "/v4-graft"
CONTENT_TYPE = "application/vnd.graft.frames"

LEASE = 2
DONE, ROWS, KEEP_ALIVE, ERROR = range(4)
LEADER = 1

_OPERATIONS = dict(enumerate(["EXECUTE", "EXECUTE_MANY", "SPLIT", "SCRIPT", "DESCRIBE", "OUTCOME"], 1))
_HEADER = struct.Struct("<IBBBxQQ24sIIIIII")


class Request(NamedTuple):
    flags: int
    session: int
    text: str
    """The operation's name, a space, the SQL and the encoded values."""

    @staticmethod
    def parse(frame: bytes) -> "Request":
        _, operation, flags, _, session, _, _, _, _, state_length, *_ = _HEADER.unpack_from(frame)
        body = frame[_HEADER.size + state_length :].decode(errors="replace")
        return Request(flags, session, f"{_OPERATIONS[operation]} {body}")


def execute(sql: str) -> bytes:
    text = sql.encode()
    return _HEADER.pack(_HEADER.size + len(text), 1, 0, 0, 0, 1, b"", 0, 0, 0, len(text), 1, 0) + text


def with_session(request: bytes, session: int) -> bytes:
    return request[:8] + session.to_bytes(8, "little") + request[16:]


def read_frame(stream: BufferedIOBase) -> bytes:
    start = stream.read(4)
    length = int.from_bytes(start, "little")
    if len(start) < 4 or len(frame := start + stream.read(length - 4)) < length:
        raise ConnectionError("The peer has closed the connection.")
    return frame


def read_response(stream: BufferedIOBase) -> Iterator[bytes]:
    while (frame := read_frame(stream))[4] in (ROWS, KEEP_ALIVE):
        yield frame
    yield frame
