"""The messages of Hrana 3 with Graft's additions (docs/reference/driver-protocol.md)."""

import json
import sqlite3
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from ._errors import AUTH, CANTOPEN, ERROR, TOOBIG, sqlite_error
from ._http import Reply
from ._signals import is_from_handler
from ._socket import NetworkError
from ._spool import Spool
from ._values import Json, decode

# The result codes for errors that don't come from SQLite.
_CODES = {
    "AUTH_FAILED": AUTH,
    "NAMESPACE_NOT_FOUND": CANTOPEN,
    "INVALID_NAMESPACE": CANTOPEN,
    "RESPONSE_TOO_LARGE": TOOBIG,
    "SQLITE_TOOBIG": TOOBIG,
}


class Request(NamedTuple):
    """The steps of an HTTP request, which run until the first error."""

    steps: list[Json]
    is_cursor: bool = False
    """Whether the steps are statements whose rows are streamed."""
    may_begin: bool = False
    """Whether a step may begin a transaction."""
    is_trial: bool = False
    """Whether to discard the steps' changes to the connection's state."""

    @property
    def path(self) -> str:
        return "/v3-graft/cursor" if self.is_cursor else "/v3-graft/pipeline"

    def encode(self, fields: Json) -> bytes:
        content = {"batch": {"steps": self.steps}} if self.is_cursor else {"requests": self.steps}
        return json.dumps(fields | content, ensure_ascii=False, separators=(",", ":")).encode()


@dataclass
class Response:
    """The outcome of a request's last step."""

    error: Json | None = None
    fields: Json = field(default_factory=dict)
    """The response to the step, such as the `parts` of a script."""
    end: Json | None = None
    """The stream's baton, state and transaction status. None if the node rejected the whole request."""
    columns: list[Json] = field(default_factory=list)
    rows: Spool = field(default_factory=Spool)
    changes: int = 0
    rowid: int | None = None
    may_have_run: bool = False
    """Whether the error comes from a proxy, which may have forwarded the request."""

    @property
    def code(self) -> str | None:
        return self.error.get("code") if self.error else None

    @property
    def message(self) -> str:
        return str(self.error.get("message")) if self.error else ""

    @property
    def sqlite_code(self) -> int:
        return int((self.error or {}).get("sqlite_code") or _CODES.get(self.code or "", ERROR))

    @property
    def is_result_lost(self) -> bool:
        """Whether this is the resolved outcome of a write whose result the cluster hasn't kept."""
        return "outcome" in self.fields and self.fields.get("result") is None

    def exception(self) -> sqlite3.Error:
        if self.code in ("ARGS_INVALID", "SQL_MANY_STATEMENTS"):
            return sqlite3.ProgrammingError(self.message)
        return sqlite_error(self.sqlite_code, self.message)

    def read_result(self, result: Json) -> None:
        """Reads a statement's result, or the part of it that a cursor's entry contains."""
        self.columns = result.get("cols", self.columns)
        for row in result.get("rows", ()):
            self.rows.add(tuple(map(decode, row)), 0)
        self.changes = result.get("affected_row_count", 0)
        if (rowid := result.get("last_insert_rowid")) is not None:
            self.rowid = int(rowid)


def execute(sql: str, arguments: list[Json] | None = None) -> Json:
    """Returns a step that runs one statement, in a pipeline or in a cursor."""
    return {"type": "execute", "stmt": {"sql": sql, "args": arguments or []}}


def read_pipeline(reply: Reply) -> Response:
    response = Response()
    _parse(_read_results, response, b"".join(reply.blocks()))
    return response


def read_cursor(reply: Reply) -> Response:
    """Reads a cursor to its end, so that the connection is free while the application fetches the rows."""
    response = Response()
    for line in reply.lines():
        _parse(_read_entry, response, line)
    if response.end is None:
        raise NetworkError("the response was cut off")
    return response


def read_rejection(reply: Reply) -> Response:
    """Reads a response with an error status, which can also come from a proxy."""
    body = b""
    for block in reply.blocks():
        if len(body := body + block) >= 4096:
            break
    text = body.decode(errors="replace").strip()
    response = Response({"message": f"HTTP {reply.status} {reply.reason}: {text[:200]}"})
    with suppress(NetworkError):
        _parse(_read_error, response, body)
    return response


def _parse(read: Callable[[Response, Json, int], None], response: Response, text: bytes) -> None:
    try:
        read(response, json.loads(text.decode()), len(text))
    except (ValueError, LookupError, AttributeError, TypeError) as error:
        if is_from_handler(error):
            raise
        raise NetworkError(f"{type(error).__name__}: {error}") from error


def _read_results(response: Response, end: Json, size: int) -> None:
    response.end = end
    if results := end.pop("results"):
        response.fields = results[-1].get("response", {})
        response.error = results[-1].get("error") or response.fields.get("error")
        response.read_result(response.fields.get("result") or {})


def _read_entry(response: Response, entry: Json, size: int) -> None:
    match entry.get("type"):
        case "row":
            response.rows.add(tuple(map(decode, entry["row"])), size)
        case "step_begin" | "step_end":
            response.read_result(entry)
        case "step_error" | "error":
            response.error = entry["error"]
        case "end":
            response.end = entry


def _read_error(response: Response, error: Json, size: int) -> None:
    response.error = {"code": error.get("code"), "message": error.get("message") or error["error"]}
