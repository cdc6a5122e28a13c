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

from ._signals import is_from_handler

# The time in which a working node accepts a connection, or responds to a probe, in seconds.
NODE_TIMEOUT = 5.0

# The slowest upload that is tolerated, in bytes per second.
_UPLOAD_RATE = 100_000

# Detects a connection that the network has dropped silently while the node itself is reachable.
_KEEPALIVE = {"TCP_KEEPIDLE": 10, "TCP_KEEPINTVL": 5, "TCP_KEEPCNT": 3, "TCP_USER_TIMEOUT": 30_000}

_Result = TypeVar("_Result")

Address = tuple[socket.AddressFamily, Any]


class NetworkError(Exception):
    """The connection has failed, or its peer has violated the protocol. `__cause__` is the system's error, if any."""


class _Blocked(Enum):
    READ = auto()
    WRITE = auto()


class Socket:
    """Never blocks in an operation, but waits separately, where no exception is caught."""

    def __init__(self, address: Address) -> None:
        self.address = address
        self._process = os.getpid()
        self._socket = _call(socket.socket, address[0])

    def connect(self) -> None:
        _call(self._configure)
        if self._attempt(_Blocked.WRITE, self._socket.connect, self.address[1]):
            self._wait_until(_Blocked.WRITE, time.monotonic() + NODE_TIMEOUT)
            if number := _call(self._socket.getsockopt, socket.SOL_SOCKET, socket.SO_ERROR):
                error = OSError(number, os.strerror(number))
                raise NetworkError(error) from error

    def start_tls(self, context: ssl.SSLContext, name: str) -> None:
        deadline = time.monotonic() + NODE_TIMEOUT
        self._socket = secure = _call(
            lambda: context.wrap_socket(self._socket, server_hostname=name, do_handshake_on_connect=False)
        )
        while blocked := self._attempt(_Blocked.READ, secure.do_handshake):
            self._wait_until(blocked, deadline)

    def close(self) -> None:
        """Closes the descriptor without a shutdown, so a forked child doesn't affect its parent's connection."""
        self._socket.close()

    def is_idle(self) -> bool:
        """Whether the peer has neither sent anything nor closed the connection."""
        return not self._wait(_Blocked.READ, 0)

    def send(self, data: bytes) -> None:
        deadline = time.monotonic() + NODE_TIMEOUT + len(data) / _UPLOAD_RATE
        rest = memoryview(data)
        while rest:
            # The TLS sockets of gevent return 0 if they are blocked.
            sent = self._attempt(_Blocked.WRITE, self._socket.send, rest) or _Blocked.WRITE
            if isinstance(sent, _Blocked):
                self._wait_until(sent, deadline)
            else:
                rest = rest[sent:]

    def receive(self, timeout: float) -> bytes | None:
        """Returns the next bytes, which are empty at the end of the stream, or None after the timeout."""
        # One read takes a whole TLS record, so no decrypted bytes remain that a wait would miss.
        result: bytes | _Blocked = _Blocked.READ
        while isinstance(result, _Blocked):
            if not self._wait(result, timeout):
                return None
            result = self._attempt(_Blocked.READ, self._socket.recv, 1 << 16)
        return result

    def _configure(self) -> None:
        self._socket.setblocking(False)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in _KEEPALIVE.items():
            if hasattr(socket, name):
                self._socket.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)

    def _attempt(self, direction: _Blocked, operation: Callable[..., _Result], *arguments: Any) -> _Result | _Blocked:
        # A signal handler can fork during a request.
        if os.getpid() != self._process:
            raise sqlite3.ProgrammingError("the request belongs to the parent of this forked process")
        try:
            return _call(operation, *arguments)
        except NetworkError as error:
            match error.__cause__:
                case BlockingIOError():
                    return direction
                case ssl.SSLWantReadError():
                    return _Blocked.READ
                case ssl.SSLWantWriteError():
                    return _Blocked.WRITE
            raise

    def _wait_until(self, direction: _Blocked, deadline: float) -> None:
        if not self._wait(direction, max(0, deadline - time.monotonic())):
            raise NetworkError("timed out")

    def _wait(self, direction: _Blocked, timeout: float) -> bool:
        """Returns whether the socket became ready, or failed, in time."""
        is_read = direction is _Blocked.READ
        if hasattr(select, "poll"):
            # Unlike select(), this accepts descriptors above 1023.
            poll = select.poll()
            poll.register(self._socket, select.POLLIN if is_read else select.POLLOUT)
            return bool(poll.poll(timeout * 1000))
        sockets = [self._socket]
        return any(select.select(sockets if is_read else [], [] if is_read else sockets, sockets, timeout))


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
        # The errors of the system and of OpenSSL have a number.
        if error.errno is None or is_from_handler(error):
            raise
        raise NetworkError(str(error)) from error
