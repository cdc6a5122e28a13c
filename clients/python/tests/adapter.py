"""Connects the driver to the conformance suite (docs/reference/driver-conformance.md).

Usage: adapter.py [--aio | --django]
"""

import asyncio
import json
import sqlite3
import struct
import sys
from importlib import import_module
from inspect import isawaitable
from typing import Any

import graft
import graft.aio

if sys.argv[1:] == ["--django"]:
    connect: Any = import_module("tests.django_site.connection").DjangoConnection
else:
    connect = graft.aio.connect if sys.argv[1:] == ["--aio"] else graft.connect
connections: dict[int, Any] = {}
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


async def finish(result: Any) -> Any:
    return await result if isawaitable(result) else result


async def run(request: dict[str, Any]) -> dict[str, object]:
    identifier = request["connection"]
    match request["op"]:
        case "connect":
            opening = connect(
                f"graft://{','.join(request['hosts'])}/{request['database'] or ''}".removesuffix("/"),
                timeout=request["lock_timeout"],
                isolation_level=None,
                failover_timeout=request["failover_timeout"],
                consistency=request["consistency"],
            )
            connections[identifier] = await finish(opening)
        case "execute":
            cursor = await finish(connections[identifier].execute(request["sql"], [*map(decode, request["values"])]))
            return {
                "columns": [column[0] for column in cursor.description or ()],
                "rows": [[*map(encode, row)] for row in await finish(cursor.fetchall())],
                "changes": cursor.rowcount,
                "last_rowid": cursor.lastrowid,
            }
        case "execute_many":
            rows = [[*map(decode, row)] for row in request["rows"]]
            return {"changes": (await finish(connections[identifier].executemany(request["sql"], rows))).rowcount}
        case "script":
            await finish(connections[identifier].executescript(request["sql"]))
        case "resolve":
            return {"applied": await finish(connections[identifier].resolve(unknown_outcomes[request["writer"]]))}
        case "close" if identifier in connections:
            await finish(connections.pop(identifier).close())
    return {}


async def respond(request: dict[str, Any]) -> dict[str, object]:
    try:
        return await run(request)
    except sqlite3.Error as error:
        kind = "transaction_lost" if isinstance(error, graft.TransactionLostError) else "failed"
        if isinstance(error, graft.UnknownOutcomeError):
            kind, unknown_outcomes[request["connection"]] = "unknown_outcome", error
        return {"error": kind, "code": vars(error).get("sqlite_errorcode"), "message": str(error)}


async def serve() -> None:
    for line in sys.stdin.buffer:
        print(json.dumps(await respond(json.loads(line))), flush=True)


if __name__ == "__main__":
    asyncio.run(serve())
