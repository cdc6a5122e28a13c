"""Conversion between Python values and Hrana's JSON values."""

import base64
import math
import sqlite3
from typing import Any, TypeAlias

from ._signals import is_from_handler
from ._statement import Statement

Json: TypeAlias = dict[str, Any]

# A bytearray stands for text that isn't valid UTF-8, which only a text factory or a converter can read.
Value: TypeAlias = int | float | str | bytes | bytearray | None

_NULL: Json = {"type": "null"}
_NATIVE = frozenset({int, float, str, bytes, type(None)})


def bind(statement: Statement, parameters: Any) -> list[Json]:
    """Returns the argument for each parameter number, by the rules of `sqlite3`."""
    names = statement.parameters
    if isinstance(parameters, dict):
        return [_encode(_look_up(parameters, name, number), number) for number, name in enumerate(names, 1)]
    if not hasattr(parameters, "__getitem__"):
        raise sqlite3.ProgrammingError("parameters are of unsupported type")
    if len(parameters) != len(names):
        raise sqlite3.ProgrammingError(
            f"Incorrect number of bindings supplied. The current statement uses {len(names)}, "
            f"and there are {len(parameters)} supplied."
        )
    return [_encode(parameters[index], index + 1) for index in range(len(names))]


def decode(value: Json) -> Value:
    match value["type"]:
        case "integer":
            return int(value["value"])
        case "text":
            return value["value"] if "value" in value else bytearray(_decode_base64(value))
        case "float":
            return float(value["value"])
        case "blob":
            return _decode_base64(value)
        case _:
            return None


def _decode_base64(value: Json) -> bytes:
    text: str = value["base64"]
    return base64.b64decode(text + "=" * (-len(text) % 4))


def _look_up(parameters: dict[str, object], name: str | None, number: int) -> object:
    if name is None:
        raise sqlite3.ProgrammingError(
            f"Binding {number} has no name, but you supplied a dictionary (which has only names)."
        )
    try:
        return parameters[name[1:]]
    except LookupError as error:
        if is_from_handler(error):
            raise
        raise sqlite3.ProgrammingError(f"You did not supply a value for binding parameter {name}.") from None


def _encode(value: Any, number: int) -> Json:
    if type(value) not in _NATIVE or (type(value), sqlite3.PrepareProtocol) in sqlite3.adapters:
        value = sqlite3.adapt(value, sqlite3.PrepareProtocol, value)

    if value is None:
        return _NULL
    if isinstance(value, int):
        if not -(2**63) <= value < 2**63:
            raise OverflowError("Python int too large to convert to SQLite INTEGER")
        return {"type": "integer", "value": int.__repr__(value)}
    if isinstance(value, str):
        if not value.isascii():
            value.encode()  # Rejects lone surrogates.
        return {"type": "text", "value": value}
    if isinstance(value, float):
        if math.isfinite(value):
            return {"type": "float", "value": value}
        # SQLite stores NaN as NULL.
        return _NULL if math.isnan(value) else {"type": "float", "value": "Infinity" if value > 0 else "-Infinity"}

    try:
        blob = memoryview(value)
    except TypeError as error:
        if is_from_handler(error):
            raise
        message = f"Error binding parameter {number}: type '{type(value).__name__}' is not supported"
        raise sqlite3.ProgrammingError(message) from None
    return {"type": "blob", "base64": base64.b64encode(blob).decode()}
