"""Calls a driver through its adapter, which reads and writes lines of JSON (docs/reference/driver-conformance.md)."""

import json
import struct
import subprocess
import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from itertools import count
from typing import Any, NamedTuple, TypeAlias

import pytest
from cluster import HANG_LIMIT

Value: TypeAlias = int | float | str | bytes | None


class DriverError(Exception):
    def __init__(self, kind: str, code: int | None, message: str) -> None:
        super().__init__(f"{kind} ({code}): {message}")
        self.kind, self.code, self.message = kind, code, message


class Result(NamedTuple):
    columns: list[str]
    rows: list[tuple[Value, ...]]
    changes: int | None
    last_rowid: int | None


class Adapter:
    """The adapter's process. It is started again after it has crashed or hung."""

    def __init__(self, command: list[str]) -> None:
        self._command = command
        self._process: subprocess.Popen[bytes] | None = None
        self.identifiers = count(1)

    def call(self, request: dict[str, object]) -> dict[str, Any]:
        process = self._process or subprocess.Popen(self._command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._process = process
        assert process.stdin
        assert process.stdout
        watchdog = threading.Timer(2 * HANG_LIMIT, process.kill)
        watchdog.start()
        try:
            process.stdin.write(json.dumps(request).encode() + b"\n")
            process.stdin.flush()
            line = process.stdout.readline()
            assert line, f"The adapter crashed or hung during '{request['op']}'."
            response: dict[str, Any] = json.loads(line)
        except BaseException:
            self.close()
            raise
        finally:
            watchdog.cancel()

        if response.get("error") == "unsupported" and request["op"] in ("execute_many", "script"):
            pytest.skip(f"The driver doesn't support '{request['op']}'.")
        if "error" in response:
            raise DriverError(response["error"], response.get("code"), response.get("message", ""))
        return response

    def close(self) -> None:
        process, self._process = self._process, None
        if process:
            with process:
                process.kill()


class Connection:
    def __init__(self, adapter: Adapter) -> None:
        self._adapter = adapter
        self.identifier = next(adapter.identifiers)

    def call(self, operation: str, **fields: object) -> dict[str, Any]:
        return self._adapter.call({"op": operation, "connection": self.identifier, **fields})

    def execute(self, sql: str, *values: Value) -> Result:
        response = self.call("execute", sql=sql, values=[*map(encode, values)])
        rows = [tuple(map(decode, row)) for row in response.get("rows") or ()]
        return Result(response.get("columns") or [], rows, response.get("changes"), response.get("last_rowid"))

    def execute_many(self, sql: str, rows: Sequence[Sequence[Value]]) -> int:
        return int(self.call("execute_many", sql=sql, rows=[[*map(encode, row)] for row in rows])["changes"])

    def script(self, sql: str) -> None:
        self.call("script", sql=sql)

    def resolve(self, writer: "Connection") -> bool:
        """Returns whether the last write of a connection that had an unknown outcome was applied."""
        return bool(self.call("resolve", writer=writer.identifier)["applied"])

    def close(self) -> None:
        self.call("close")

    def count(self) -> Value:
        return self.execute("SELECT count(*) FROM t").rows[0][0]


class Driver(ExitStack):
    """Opens connections, and closes them at the end of a test."""

    def __init__(self, adapter: Adapter) -> None:
        super().__init__()
        self._adapter = adapter

    def connect(self, hosts: list[str], database: str | None, **options: object) -> Connection:
        connection = Connection(self._adapter)
        defaults = {"failover_timeout": HANG_LIMIT, "lock_timeout": HANG_LIMIT, "consistency": "linearizable"}
        connection.call("connect", hosts=hosts, database=database, **defaults | options)
        self.callback(connection.close)
        return connection


@contextmanager
def fails(kind: str = "failed", code: int | None = None, match: str | None = None) -> Iterator[None]:
    with pytest.raises(DriverError, match=match) as caught:
        yield
    assert caught.value.kind == kind, caught.value
    assert code in (None, caught.value.code), caught.value


def encode(value: Value) -> str | None:
    match value:
        case int():
            return f"i:{value}"
        case float():
            return f"r:{struct.pack('>d', value).hex()}"
        case str():
            return f"t:{value}"
        case bytes():
            return f"b:{value.hex()}"
    return None


def decode(text: str | None) -> Value:
    if text is None:
        return None
    match text[:2]:
        case "i:":
            return int(text[2:])
        case "r:":
            return float(struct.unpack(">d", bytes.fromhex(text[2:]))[0])
        case "t:":
            return text[2:]
        case "b:":
            return bytes.fromhex(text[2:])
    raise ValueError(f"The value {text[:40]!r} has no type prefix.")
