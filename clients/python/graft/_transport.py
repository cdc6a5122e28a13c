"""Carries frames to one node, on an upgraded socket or in the bodies of `POST` requests."""

import ssl
from contextlib import suppress

from . import _socket
from ._errors import NetworkError
from ._frames import Frame, ResponseParser, parse_success
from ._http import Reply
from ._socket import NODE_TIMEOUT, UPLOAD_RATE, Address, Socket
from ._target import Host

_PATH = "/v4-graft"
_CONTENT_TYPE = "application/vnd.graft.frames"

# A proxy may hold keep-alive frames back, so a POST probes its node after this many seconds of silence.
_PROBE_INTERVAL = 2.0

# The part of a request that can still be in the system's buffers once it has been sent.
_BUFFERED_BYTES_MAX = 4 << 20

_ERROR_BYTES_MAX = 4096


class StatusError(Exception):
    """An HTTP response that contains no frames."""

    def __init__(self, reply: Reply) -> None:
        self.reply = reply
        self.body = b""
        # The rest of a page that isn't an error could take any time to arrive.
        for block in reply.blocks() if reply.status >= 400 else ():
            self.body += block
            if len(self.body) >= _ERROR_BYTES_MAX:
                break


class Transport:
    """Sends one request at a time. Must be closed after any exception, such as `NetworkError`."""

    def __init__(
        self, host: Host, tls: ssl.SSLContext | None, headers: dict[str, str], address: Address | None = None
    ) -> None:
        self.is_upgraded = False
        self.response_headers: dict[str, str] = {}
        self._host = host
        self._tls = tls
        self._headers = headers
        self._will_close = False
        self.unsent: bytes | None = None
        """The rest of the request that `send_early` has begun."""
        self._received: bytes | None = None
        self._socket: Socket = _socket.connect([address] if address else _socket.resolve(*host), tls, host.name)

    def close(self) -> None:
        self._socket.close()

    def is_reusable(self) -> bool:
        """Whether the peer has kept the idle connection open. Otherwise a request would have an unknown outcome."""
        return self.unsent is not None or not (self._will_close or self._socket.poll_input(0))

    def upgrade(self) -> None:
        """Switches the socket to frames, or raises `StatusError`."""
        self._send("GET", self._headers | {"Connection": "Upgrade", "Upgrade": "graft"})
        reply = Reply(self._receive_while_alive)
        if reply.status != 101:
            raise StatusError(reply)
        self.response_headers, self.is_upgraded = reply.headers, True

    def send_early(self, frame: bytes) -> int | None:
        """Begins an `exchange` on an upgraded socket, without a wait. Returns the descriptor for the response.

        Returns None if `exchange` must send the rest. Even a short statement can fill the socket's buffer, because its
        request contains the connection's temporary tables.
        """
        self.unsent = frame
        # The exchange then fails in the same way.
        with suppress(NetworkError):
            self.unsent = frame[self._socket.send_some(frame) :]
        return None if self.unsent else self._socket.fileno()

    def has_success(self) -> bool:
        """Whether the request of `send_early` has succeeded, so that `exchange` won't wait."""
        if self._received is None:
            try:
                self._received = self._socket.receive(0)
            except NetworkError:
                self._received = b""
        return self.unsent == b"" and parse_success(self._received or b"") is not None

    def exchange(self, frame: bytes) -> Frame:
        """Sends a request. The response can take any time, as long as the node shows that it is alive."""
        if not self.is_upgraded:
            return self._post(frame)
        unsent, data = frame if self.unsent is None else self.unsent, self._received
        self.unsent = self._received = None
        if unsent:
            self._socket.send(unsent)
        if data is None:
            data = self._socket.receive(NODE_TIMEOUT + min(len(frame), _BUFFERED_BYTES_MAX) / UPLOAD_RATE)
        if data is None:
            raise NetworkError("timed out")
        if (response := parse_success(data)) is None:
            parser = ResponseParser()
            while (response := parser.feed(data)) is None:
                data = self._receive_in_time()
        return response

    def _post(self, frame: bytes) -> Frame:
        # Without Accept-Encoding, a proxy may compress the response (RFC 9110, section 12.5.3).
        headers = {"Content-Type": _CONTENT_TYPE, "Content-Length": str(len(frame)), "Accept-Encoding": "identity"}
        self._send("POST", self._headers | headers, frame)
        reply = Reply(self._receive_while_alive)
        if reply.status != 200 or not reply.headers.get("content-type", "").startswith(_CONTENT_TYPE):
            raise StatusError(reply)
        parser, response = ResponseParser(), None
        for block in filter(None, reply.blocks()):
            if response:
                raise NetworkError("the response continues after its last frame")
            response = parser.feed(block)
        if response is None:
            raise NetworkError("the response was cut off")
        self.response_headers, self._will_close = reply.headers, reply.will_close
        return response

    def _send(self, method: str, headers: dict[str, str], body: bytes = b"") -> None:
        fields = "".join([f"{name}: {value}\r\n" for name, value in headers.items()])
        self._socket.send(f"{method} {_PATH} HTTP/1.1\r\nHost: {self._host}\r\n{fields}\r\n".encode("latin-1") + body)

    def _receive_while_alive(self) -> bytes:
        while (data := self._socket.receive(_PROBE_INTERVAL)) is None:
            self._probe()
        return data

    def _receive_in_time(self) -> bytes:
        if (data := self._socket.receive(NODE_TIMEOUT)) is None:
            raise NetworkError("timed out")
        return data

    def _probe(self) -> None:
        try:
            # A name can have several addresses, and a probe must reach this node.
            probe = Transport(self._host, self._tls, {}, self._socket.address)
        except NetworkError as error:
            # A node that is stopping closes its port, but still completes its requests.
            if isinstance(error.__cause__, ConnectionRefusedError):
                return
            raise
        try:
            probe._send("GET", {})
            Reply(probe._receive_in_time)
        finally:
            probe.close()
