"""The parser of HTTP/1.1 responses.

`http.client` doesn't fit: its reads can't resume after a timeout, and it discards a signal handler's `ValueError`.
"""

import re
from collections.abc import Callable, Iterator

from ._errors import NetworkError

_HEAD_BYTES_MAX = 1 << 16
_STATUS = re.compile(r"HTTP/1\.(\d) (\d{3}) ?(.*)", re.ASCII)
_LENGTH = re.compile(r"[0-9]{1,18}")
_CHUNK_SIZE = re.compile(r"([0-9A-Fa-f]{1,15})\s*(?:;.*)?")


class Reply:
    """A response (RFC 9112). Its body can be read once."""

    def __init__(self, receive: Callable[[], bytes]) -> None:
        self._receive = receive
        self._buffer = b""
        self._offset = 0
        self.status = 100
        while self.status < 200 and self.status != 101:
            if not (match := _STATUS.fullmatch(self._read_line())):
                raise NetworkError("the response isn't HTTP")
            self.status, self.reason = int(match[2]), match[3]
            self.headers = self._read_fields()
            """The names are in lower case."""
            self.will_close = match[1] == "0" or "close" in self.headers.get("connection", "").lower()

    def blocks(self) -> Iterator[bytes]:
        """Returns the body as it arrives."""
        if self.status in (204, 304):
            return
        if "chunked" in self.headers.get("transfer-encoding", "").lower():
            while size := self._read_chunk_size():
                yield from self._read_exactly(size)
                if self._read_line():
                    raise NetworkError("the response has an invalid chunk")
            self._read_fields()
        elif (length := self.headers.get("content-length")) is not None:
            if not _LENGTH.fullmatch(length):
                raise NetworkError("the response has an invalid length")
            yield from self._read_exactly(int(length))
        else:
            self.will_close = True
            yield self._buffer[self._offset :]
            yield from iter(self._receive, b"")

    def _read_fields(self) -> dict[str, str]:
        fields = {}
        while line := self._read_line():
            name, _, value = line.partition(":")
            fields[name.lower()] = value.strip()
        return fields

    def _read_chunk_size(self) -> int:
        if not (match := _CHUNK_SIZE.fullmatch(self._read_line())):
            raise NetworkError("the response has an invalid chunk")
        return int(match[1], 16)

    def _read_line(self) -> str:
        while (end := self._buffer.find(b"\n", self._offset)) < 0:
            if len(self._buffer) - self._offset > _HEAD_BYTES_MAX:
                raise NetworkError("the response isn't HTTP")
            self._fill()
        line, self._offset = self._buffer[self._offset : end], end + 1
        return line.decode("latin-1").rstrip("\r")

    def _read_exactly(self, size: int) -> Iterator[bytes]:
        while size:
            if self._offset == len(self._buffer):
                self._fill()
            block = self._buffer[self._offset : self._offset + size]
            self._offset += len(block)
            size -= len(block)
            yield block

    def _fill(self) -> None:
        if not (data := self._receive()):
            raise NetworkError("the connection was closed")
        self._buffer, self._offset = self._buffer[self._offset :] + data, 0
