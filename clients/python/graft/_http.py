"""An HTTP/1.1 connection to one node.

`http.client` doesn't fit: its reads can't resume after a timeout, and it discards a signal handler's `ValueError`.
"""

import re
import ssl
from collections.abc import Callable, Iterator

from . import _socket
from ._socket import NODE_TIMEOUT, Address, NetworkError, Socket
from ._target import Host

# While a response is pending, the node is probed at this interval, in seconds.
PROBE_INTERVAL = 2.0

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
        while self.status < 200:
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

    def lines(self) -> Iterator[bytes]:
        """Returns the body's lines that are complete."""
        start: list[bytes] = []
        for block in self.blocks():
            *lines, rest = block.split(b"\n")
            if lines:
                lines[0] = b"".join([*start, lines[0]])
                start.clear()
                yield from lines
            start.append(rest)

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


class NodeConnection:
    """Sends one request at a time. Must be closed after any exception, such as `NetworkError`."""

    def __init__(self, host: Host, tls: ssl.SSLContext | None, address: Address | None = None) -> None:
        self._host = host
        self._tls = tls
        self._socket: Socket = _socket.connect([address] if address else _socket.resolve(*host), tls, host.name)

    def close(self) -> None:
        self._socket.close()

    def is_reusable(self) -> bool:
        """Whether the peer has kept the idle connection open. Otherwise a request would have an unknown outcome."""
        return self._socket.is_idle()

    def post(self, path: str, headers: dict[str, str], body: bytes) -> Reply:
        """Sends a request. The response can take any time, as long as the node responds to probes."""
        self._send(f"POST {path}", headers, body)
        return Reply(self._receive_while_alive)

    def _send(self, line: str, headers: dict[str, str], body: bytes) -> None:
        fields = "".join([f"{name}: {value}\r\n" for name, value in headers.items()])
        head = f"{line} HTTP/1.1\r\nHost: {self._host}\r\nContent-Length: {len(body)}\r\n{fields}\r\n"
        self._socket.send(head.encode("latin-1") + body)

    def _receive_while_alive(self) -> bytes:
        while (data := self._socket.receive(PROBE_INTERVAL)) is None:
            self._probe()
        return data

    def _receive_in_time(self) -> bytes:
        if (data := self._socket.receive(NODE_TIMEOUT)) is None:
            raise NetworkError("timed out")
        return data

    def _probe(self) -> None:
        try:
            # A name can have several addresses, and a probe must reach this node.
            probe = NodeConnection(self._host, self._tls, self._socket.address)
        except NetworkError as error:
            # A node that is stopping closes its port, but still completes its requests.
            if isinstance(error.__cause__, ConnectionRefusedError):
                return
            raise
        try:
            probe._send("GET /v3-graft", {}, b"")
            Reply(probe._receive_in_time)
        finally:
            probe.close()
