"""An HTTP proxy in front of a node, which records requests and injects faults."""

import http.client
import threading
from collections.abc import Callable
from enum import Enum, auto
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cluster import HANG_LIMIT


class Fault(Enum):
    DROP_REQUEST = auto()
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


_ERROR_PAGES = {
    Fault.BAD_GATEWAY: (502, b"<h1>Bad Gateway</h1>"),
    Fault.NOT_FOUND: (404, b"<h1>Not Found</h1>"),
    Fault.REDIRECT: (302, b"<h1>Found</h1>"),
    Fault.OTHER_JSON: (200, b"[]\n"),
    Fault.JSON_ERROR: (408, b'{"code":"TIMEOUT","message":"upstream timeout"}'),
}


class Proxy(ThreadingHTTPServer):
    def __init__(self, upstream: str) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.upstream = upstream
        self.host = f"127.0.0.1:{self.server_port}"
        self.requests: list[str] = []
        self.is_down = False
        self.dropped: Callable[[], bytes] | None = None
        """Delivers the last request that was dropped, and returns the response."""
        self.faults: list[tuple[str, Fault, Callable[[], object]]] = []
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def inject(self, text: str, fault: Fault, action: Callable[[], object] = lambda: None) -> None:
        """Fails the next request that contains the text. The action runs just before the client sees the failure."""
        self.faults.append((text, fault, action))

    def go_down(self) -> None:
        self.is_down = True


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def do_GET(self) -> None:
        self._respond(200, b"")

    def do_POST(self) -> None:
        proxy = self.server
        body = self.rfile.read(int(self.headers["Content-Length"]))
        proxy.requests.append(body.decode())
        if proxy.is_down:
            self.close_connection = True
            return
        if not proxy.faults or proxy.faults[0][0] not in body.decode():
            self._respond(*self._forward(body))
            return

        _, fault, action = proxy.faults.pop(0)
        self.close_connection = True
        if fault is Fault.DROP_REQUEST:
            proxy.dropped = lambda: self._forward(body)[1]
            action()
            return
        if fault is Fault.FORBID_REQUEST:
            self._respond(403, b"<h1>Forbidden</h1>")
            return
        status, response = self._forward(body)
        action()
        if fault is Fault.TRUNCATE_RESPONSE and status == 200:
            # As valid HTTP that ends at a line break, which is the hardest case to detect.
            self._respond(status, response[: response.rfind(b"\n", 0, len(response) * 2 // 3) + 1])
        elif fault in _ERROR_PAGES:
            self._respond(*_ERROR_PAGES[fault])
        elif fault is Fault.REPEAT_REQUEST:
            self._respond(*self._forward(body))

    def log_message(self, format: str, *arguments: object) -> None:
        pass

    def _forward(self, body: bytes) -> tuple[int, bytes]:
        connection = http.client.HTTPConnection(self.server.upstream, timeout=HANG_LIMIT)
        try:
            connection.request("POST", self.path, body, dict(self.headers))
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def _respond(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if self.close_connection:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)
