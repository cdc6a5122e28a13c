"""A TCP or TLS connection that raises only `NetworkError`, so that no caller has to catch `OSError`."""

import os
import select
import socket
import sqlite3
import ssl
import time
from collections.abc import Callable
from enum import Enum, auto
from typing import Any, TypeVar

from ._errors import NetworkError
from ._signals import is_from_handler
from ._waits import interruptible

# The time in which a working node accepts a connection, responds to a probe or sends a frame, in seconds.
NODE_TIMEOUT = 5.0

# The slowest upload that is tolerated, in bytes per second.
UPLOAD_RATE = 100_000

# Detects a connection that the network has dropped silently while the node itself is reachable.
_KEEPALIVE = {"TCP_KEEPIDLE": 10, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 3, "TCP_USER_TIMEOUT": 30_000}

_Result = TypeVar("_Result")

Address = tuple[socket.AddressFamily, Any]


class _Blocked(Enum):
    READ = auto()
    WRITE = auto()


# Looking up a member of an enum is slow.
_READ, _WRITE = _Blocked.READ, _Blocked.WRITE


class Socket:
    """Never blocks in an operation, but waits separately, where no exception is caught."""

    def __init__(self, address: Address) -> None:
        self.address = address
        self._process = os.getpid()
        self._socket = _call(socket.socket, address[0])
        self.poll_input = interruptible(_create_poll(self._socket.fileno(), _READ))
        """Waits up to a number of milliseconds, and returns whether the socket has input or has failed."""
        self._poll_output = interruptible(_create_poll(self._socket.fileno(), _WRITE))

    def connect(self) -> None:
        _call(self._configure)
        if self._attempt(_WRITE, self._socket.connect, self.address[1]):
            self._wait_until(_WRITE, time.monotonic() + NODE_TIMEOUT)
            if number := _call(self._socket.getsockopt, socket.SOL_SOCKET, socket.SO_ERROR):
                error = OSError(number, os.strerror(number))
                raise NetworkError(error) from error

    def start_tls(self, context: ssl.SSLContext, name: str) -> None:
        deadline = time.monotonic() + NODE_TIMEOUT
        self._socket = secure = _call(
            lambda: context.wrap_socket(self._socket, server_hostname=name, do_handshake_on_connect=False)
        )
        while blocked := self._attempt(_READ, lambda _: secure.do_handshake(), None):
            self._wait_until(blocked, deadline)

    def close(self) -> None:
        """Closes the descriptor without a shutdown, so a forked child doesn't affect its parent's connection."""
        self._socket.close()

    def fileno(self) -> int:
        return self._socket.fileno()

    def send_some(self, data: bytes) -> int:
        """Returns the number of bytes that could be sent without a wait."""
        sent = self._attempt(_WRITE, self._socket.send, data)
        return 0 if isinstance(sent, _Blocked) else sent

    def send(self, data: bytes) -> None:
        sent = self._attempt(_WRITE, self._socket.send, data)
        if sent == len(data):
            return
        deadline = time.monotonic() + NODE_TIMEOUT + len(data) / UPLOAD_RATE
        rest = memoryview(data)
        while True:
            if isinstance(sent, _Blocked) or not sent:
                # The TLS sockets of gevent return 0 if they are blocked.
                self._wait_until(sent or _WRITE, deadline)
            elif not (rest := rest[sent:]):
                return
            sent = self._attempt(_WRITE, self._socket.send, rest)

    def receive(self, timeout: float) -> bytes | None:
        """Returns the next bytes, which are empty at the end of the stream, or None after the timeout."""
        # One read takes a whole TLS record, so no decrypted bytes remain that a wait would miss.
        poll = self.poll_input
        while poll(timeout * 1000):
            result = self._attempt(_READ, self._socket.recv, 1 << 16)
            if isinstance(result, bytes):
                return result
            poll = self.poll_input if result is _READ else self._poll_output
        return None

    def _configure(self) -> None:
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in _KEEPALIVE.items():
            if hasattr(socket, name):
                self._socket.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)

    def _attempt(self, direction: _Blocked, operation: Callable[[Any], _Result], argument: Any) -> _Result | _Blocked:
        # A signal handler can fork during a request.
        if os.getpid() != self._process:
            raise sqlite3.ProgrammingError("the request belongs to the parent of this forked process")
        try:
            return operation(argument)
        except OSError as error:
            if not _is_systems(error):
                raise
            match error:
                case BlockingIOError():
                    return direction
                case ssl.SSLWantReadError():
                    return _READ
                case ssl.SSLWantWriteError():
                    return _WRITE
            raise NetworkError(str(error)) from error

    def _wait_until(self, direction: _Blocked, deadline: float) -> None:
        poll = self.poll_input if direction is _READ else self._poll_output
        if not poll(max(0, deadline - time.monotonic()) * 1000):
            raise NetworkError("timed out")


def _create_poll(descriptor: int, direction: _Blocked) -> Callable[[float], object]:
    if hasattr(select, "poll"):
        # Unlike select(), this accepts descriptors above 1023.
        poll = select.poll()
        poll.register(descriptor, select.POLLIN if direction is _READ else select.POLLOUT)
        return poll.poll
    reads, writes = ([descriptor], []) if direction is _READ else ([], [descriptor])
    return lambda milliseconds: any(select.select(reads, writes, [descriptor], milliseconds / 1000))


def resolve(name: str, port: int) -> list[Address]:
    found = _call(socket.getaddrinfo, name.encode(), port, 0, socket.SOCK_STREAM)
    return [(family, address) for family, _, _, _, address in found]


def connect(addresses: list[Address], tls: ssl.SSLContext | None, name: str) -> Socket:
    """Connects to the first address that accepts. `socket.create_connection` would discard a handler's exception."""
    for address in addresses:
        connection, is_connected = None, False
        try:
            connection = Socket(address)
            connection.connect()
            is_connected = True
            if tls:
                connection.start_tls(tls, name)
            return connection
        except BaseException as error:
            if connection:
                connection.close()
            if is_connected or address is addresses[-1] or not isinstance(error, NetworkError):
                raise
    raise NetworkError("the name has no address")


def _call(operation: Callable[..., _Result], *arguments: Any) -> _Result:
    try:
        return operation(*arguments)
    except OSError as error:
        if not _is_systems(error):
            raise
        raise NetworkError(str(error)) from error


def _is_systems(error: OSError) -> bool:
    # The errors of the system and of OpenSSL have a number.
    return error.errno is not None and not is_from_handler(error)
