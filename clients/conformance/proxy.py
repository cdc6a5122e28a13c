"""An HTTP proxy in front of a node, which records the driver protocol's requests and injects faults."""

import http.client
import io
import sys
import threading
from collections.abc import Callable, Iterable
from contextlib import ExitStack, closing, suppress
from enum import Enum, auto
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

import frames
from cluster import HANG_LIMIT


class Fault(Enum):
    DROP_REQUEST = auto()
    DELAY_REQUEST = auto()
    """The client's connection breaks. The node's stays open, and `Proxy.delayed` delivers the request later."""
    DROP_RESPONSE = auto()
    TRUNCATE_RESPONSE = auto()
    BAD_GATEWAY = auto()
    """The node runs the request, and the client receives status 502."""
    NOT_FOUND = auto()
    """The same with status 404, as from nginx if its error page is missing."""
    REDIRECT = auto()
    """The same with status 302."""
    OTHER_JSON = auto()
    """The same with status 200 and a JSON array."""
    JSON_ERROR = auto()
    """The same with status 408 and a JSON error that has the fields of a node's."""
    REPEAT_REQUEST = auto()
    """The node receives the request twice, and the client receives the second response."""
    FORBID_REQUEST = auto()
    """The proxy responds with status 403, and doesn't forward the request."""
    FORBID_RESPONSE = auto()
    """The proxy responds with status 403 after the node has run the request."""
    THROTTLE_REQUEST = auto()
    """The proxy responds with status 429, and doesn't forward the request."""


# The faults that can occur on an upgraded socket. The others need POST requests.
SOCKET_FAULTS = (Fault.DROP_REQUEST, Fault.DELAY_REQUEST, Fault.DROP_RESPONSE, Fault.TRUNCATE_RESPONSE)


class _Response(NamedTuple):
    status: int
    body: bytes
    headers: Iterable[tuple[str, str]] = ()


_REFUSALS = {
    Fault.FORBID_REQUEST: _Response(403, b"<h1>Forbidden</h1>"),
    Fault.THROTTLE_REQUEST: _Response(429, b"<h1>Too Many Requests</h1>"),
}
_ERROR_PAGES = {
    Fault.BAD_GATEWAY: _Response(502, b"<h1>Bad Gateway</h1>"),
    Fault.NOT_FOUND: _Response(404, b"<h1>Not Found</h1>"),
    Fault.REDIRECT: _Response(302, b"<h1>Found</h1>"),
    Fault.OTHER_JSON: _Response(200, b"[]\n"),
    Fault.JSON_ERROR: _Response(408, b'{"code":"TIMEOUT","message":"upstream timeout"}'),
    Fault.FORBID_RESPONSE: _Response(403, b"<h1>Forbidden</h1>"),
}
_STOPPING = _Response(503, b"this node is stopping", [("X-Rqlite-Version", "v0"), ("X-Graft-Outcome", "rejected")])
_HOP_BY_HOP = ("connection", "upgrade", "transfer-encoding", "content-length")

# No session has this ID, and a node can't tell it from that of an expired one.
_EXPIRED_SESSION = 1


class _Injection(NamedTuple):
    text: str
    fault: Fault | None
    action: Callable[[], object]
    needs_key: bool


_NO_FAULT = _Injection("", None, lambda: None, False)


class Proxy(ThreadingHTTPServer):
    """Without `allows_upgrade`, removes the upgrade's headers and buffers responses, as nginx does by default."""

    def __init__(self, upstream: str, *, allows_upgrade: bool = True) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.upstream = upstream
        self.allows_upgrade = allows_upgrade
        self.host = f"127.0.0.1:{self.server_port}"
        self.requests: list[frames.Request] = []
        self.is_down = False
        self.is_stopping = False
        """Refuses upgrades as a stopping node does. Such a node still accepts `POST` requests."""
        self.delayed: Callable[[], object] = lambda: None
        """Delivers the last request that was delayed, and waits for its response."""
        self.faults: list[_Injection] = []
        self.resources = ExitStack()
        self._expired: set[int] = set()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def inject(
        self, text: str, fault: Fault, action: Callable[[], object] = lambda: None, *, needs_key: bool = True
    ) -> None:
        """Fails the next request that runs SQL, and whose `text` contains this one.

        With `needs_key`, the request must have a session. The action runs just before the client sees the failure.
        """
        self.faults.append(_Injection(text, fault, action, needs_key))

    def go_down(self) -> None:
        self.is_down = True

    def expire_sessions(self) -> None:
        """Makes the sessions that requests have used so far unknown to the node."""
        self._expired |= {request.session for request in self.requests} - {0}

    def count(self, text: str) -> int:
        """Returns the number of requests whose `text` starts with this one."""
        return sum(request.text.startswith(text) for request in self.requests)

    def admit(self, frame: bytes, *, is_upgraded: bool) -> tuple[bytes, _Injection]:
        """Records a request, and returns the frame to forward and the fault that applies."""
        request = frames.Request.parse(frame)
        self.requests.append(request)
        if self.is_down or (is_upgraded and not self.allows_upgrade):
            raise ConnectionError("The proxy closes the connection.")
        if request.session in self._expired:
            frame = frames.with_session(frame, _EXPIRED_SESSION)
        with _faults_lock:
            first = self.faults[0] if self.faults else _NO_FAULT
            is_match = request.text.startswith(("EXECUTE", "SCRIPT")) and first.text in request.text
            is_possible = first.fault in (SOCKET_FAULTS if is_upgraded else list(Fault))
            if is_match and is_possible and (request.session or not first.needs_key):
                return frame, self.faults.pop(0)
        return frame, _NO_FAULT

    def server_close(self) -> None:
        self.shutdown()
        self.resources.close()
        super().server_close()

    def handle_error(self, request: object, client_address: object) -> None:
        # A peer that fails closes the other peer's connection.
        if not isinstance(error := sys.exc_info()[1], OSError | http.client.HTTPException):
            raise AssertionError("The proxy has failed.") from error


# Several proxies can share one list of faults.
_faults_lock = threading.Lock()


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def do_GET(self) -> None:
        if self.server.is_down:
            self.close_connection = True
        elif self.server.is_stopping:
            self._respond(_STOPPING)
        elif self.server.allows_upgrade and "Upgrade" in self.headers:
            self._upgrade()
        else:
            self._respond(self._forward("GET", None))

    def do_POST(self) -> None:
        frame = self.rfile.read(int(self.headers["Content-Length"]))
        frame, (_, fault, action, _) = self.server.admit(frame, is_upgraded=False)
        if fault is None:
            self._respond(self._forward("POST", frame))
            return

        self.close_connection = True
        if fault is Fault.DELAY_REQUEST:
            self.server.delayed = lambda: self._forward("POST", frame)
        if fault in (Fault.DROP_REQUEST, Fault.DELAY_REQUEST):
            action()
            return
        response = _REFUSALS.get(fault) or self._forward("POST", frame)
        action()
        if fault is Fault.TRUNCATE_RESPONSE and response.status == 200:
            # As valid HTTP, which is the hardest case to detect.
            self._respond(response._replace(body=_truncate([*frames.read_response(io.BytesIO(response.body))])))
        elif fault is Fault.REPEAT_REQUEST:
            self._respond(self._forward("POST", frame))
        elif fault is not Fault.DROP_RESPONSE:
            self._respond(_ERROR_PAGES.get(fault, response))

    def log_message(self, format: str, *arguments: object) -> None:
        pass

    def _upgrade(self) -> None:
        self.close_connection = True
        with ExitStack() as resources:
            upstream = resources.enter_context(self._connect())
            upstream.request("GET", self.path, headers=dict(self.headers))
            response = upstream.getresponse()
            if response.status != 101:
                self._respond(_Response(response.status, response.read(), response.getheaders()))
                return
            self.send_response_only(101)
            for name, value in response.getheaders():
                self.send_header(name, value)
            self.end_headers()
            self.close_connection = True
            stream = resources.enter_context(upstream.sock.makefile("rb"))

            def forward(frame: bytes) -> Iterable[bytes]:
                upstream.sock.sendall(frame)
                return frames.read_response(stream)

            def deliver(frame: bytes) -> None:
                # The node closes the socket of a transaction that it has given up.
                with suppress(ConnectionError):
                    list(forward(frame))

            while True:
                frame, (_, fault, action, _) = self.server.admit(frames.read_frame(self.rfile), is_upgraded=True)
                if fault is not None:
                    break
                for part in forward(frame):
                    self.wfile.write(part)

            if fault is Fault.DELAY_REQUEST:
                self.server.resources.enter_context(resources.pop_all())
                self.server.delayed = lambda: deliver(frame)
            parts = [] if fault in (Fault.DROP_REQUEST, Fault.DELAY_REQUEST) else [*forward(frame)]
            action()
            if fault is Fault.TRUNCATE_RESPONSE:
                self.wfile.write(_truncate(parts))

    def _connect(self) -> "closing[http.client.HTTPConnection]":
        return closing(http.client.HTTPConnection(self.server.upstream, timeout=HANG_LIMIT))

    def _forward(self, method: str, body: bytes | None) -> _Response:
        with self._connect() as upstream:
            upstream.request(method, self.path, body, dict(_end_to_end(self.headers.items())))
            response = upstream.getresponse()
            return _Response(response.status, response.read(), response.getheaders())

    def _respond(self, response: _Response) -> None:
        self.send_response_only(response.status)
        for name, value in _end_to_end(response.headers):
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(response.body)))
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(response.body)


def _end_to_end(headers: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
    return [(name, value) for name, value in headers if name.lower() not in _HOP_BY_HOP]


def _truncate(response: list[bytes]) -> bytes:
    """Omits the last frame if others have rows, and otherwise its last byte."""
    has_rows = any(frame[4] == frames.ROWS for frame in response)
    return b"".join(response[:-1]) if has_rows else b"".join(response)[:-1]
