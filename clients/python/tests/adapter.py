"""Connects the driver to the conformance suite (docs/reference/driver-conformance.md)."""

import json
import sqlite3
import struct
import sys
from typing import Any

import graft

connections: dict[int, graft.Connection] = {}
unknown_outcomes: dict[int, graft.UnknownOutcomeError] = {}


def encode(value: object) -> str | None:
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


def decode(text: str | None) -> object:
    match text and (text[0], text[2:]):
        case "i", digits:
            return int(digits)
        case "r", bits:
            return struct.unpack(">d", bytes.fromhex(bits))[0]
        case "t", characters:
            return characters
        case "b", digits:
            return bytes.fromhex(digits)
    return None


def run(request: dict[str, Any]) -> dict[str, object]:
    identifier = request["connection"]
    match request["op"]:
        case "connect":
            connections[identifier] = graft.connect(
                f"graft://{','.join(request['hosts'])}/{request['database'] or ''}".removesuffix("/"),
                timeout=request["lock_timeout"],
                isolation_level=None,
                failover_timeout=request["failover_timeout"],
                consistency=request["consistency"],
            )
        case "execute":
            cursor = connections[identifier].execute(request["sql"], [*map(decode, request["values"])])
            return {
                "columns": [column[0] for column in cursor.description or ()],
                "rows": [[*map(encode, row)] for row in cursor.fetchall()],
                "changes": cursor.rowcount,
                "last_rowid": cursor.lastrowid,
            }
        case "execute_many":
            rows = [[*map(decode, row)] for row in request["rows"]]
            return {"changes": connections[identifier].executemany(request["sql"], rows).rowcount}
        case "script":
            connections[identifier].executescript(request["sql"])
        case "resolve":
            return {"applied": connections[identifier].resolve(unknown_outcomes[request["writer"]])}
        case "close" if identifier in connections:
            connections.pop(identifier).close()
    return {}


def respond(request: dict[str, Any]) -> dict[str, object]:
    try:
        return run(request)
    except sqlite3.Error as error:
        kind = "transaction_lost" if isinstance(error, graft.TransactionLostError) else "failed"
        if isinstance(error, graft.UnknownOutcomeError):
            kind, unknown_outcomes[request["connection"]] = "unknown_outcome", error
        return {"error": kind, "code": vars(error).get("sqlite_errorcode"), "message": str(error)}


if __name__ == "__main__":
    for line in sys.stdin.buffer:
        print(json.dumps(respond(json.loads(line))), flush=True)
