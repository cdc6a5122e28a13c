"""Conversion between Python values and those of the driver protocol."""

import sqlite3
import struct
import sys
from collections.abc import Iterable, Iterator
from io import BytesIO
from itertools import islice, repeat
from typing import Any, TypeAlias

from ._signals import is_from_handler

# A bytearray stands for text that isn't valid UTF-8, which only a text factory or a converter can read.
Value: TypeAlias = int | float | str | bytes | bytearray | None

_NULL, _INTEGER, _REAL, _TEXT, _BLOB = range(5)
_INTEGER_MIN, _INTEGER_MAX = -(2**63), 2**63 - 1

_pack_integer, _pack_real = struct.Struct("<Bq").pack, struct.Struct("<Bd").pack
_read_integer, _read_real = struct.Struct("<xq").unpack_from, struct.Struct("<xd").unpack_from
_SHORT_TEXT_PREFIXES = [bytes((_TEXT, size)) for size in range(128)]

_SMALL_COUNT_MAX, _SMALL_BYTES_MAX = 200, 8192

_NATIVE = frozenset({int, float, str, bytes, type(None)})
_ADAPTERS: dict[Any, Any] = sqlite3.adapters
_NATIVE_ADAPTERS = frozenset((kind, sqlite3.PrepareProtocol) for kind in _NATIVE)
_INT_ADAPTER, _STR_ADAPTER = (int, sqlite3.PrepareProtocol), (str, sqlite3.PrepareProtocol)


def bind(parameters: Any, names: tuple[str | None, ...] | None) -> tuple[int, bytes]:
    """Returns the number of values and their encoding, by the rules of `sqlite3`.

    A dict needs the names of the statement's parameters. Without them, the node checks the length of a sequence.
    """
    values: Iterable[Any] = parameters
    if type(parameters) is tuple:
        count = len(parameters)
    elif names is not None and isinstance(parameters, dict):
        count = len(names)
        values = [_look_up(parameters, name, number) for number, name in enumerate(names, 1)]
    elif hasattr(parameters, "__getitem__"):
        count = len(parameters)
        values = map(parameters.__getitem__, range(count))
    else:
        raise sqlite3.ProgrammingError("parameters are of unsupported type")
    if names is not None and count != len(names):
        raise wrong_count(len(names), count)

    parts: list[bytes] = []
    for value in values:
        kind = type(value)
        if kind is int and _INTEGER_MIN <= value <= _INTEGER_MAX and _INT_ADAPTER not in _ADAPTERS:
            parts.append(_pack_integer(_INTEGER, value))
        elif kind is str and len(value) < 128 and value.isascii() and _STR_ADAPTER not in _ADAPTERS:
            parts.append(_SHORT_TEXT_PREFIXES[len(value)] + value.encode())
        else:
            parts.append(_encode(value, len(parts) + 1))
    return count, b"".join(parts)


def are_small(parameters: Any) -> bool:
    """Whether `bind` is quick, because the values are few, short, and of types that need no adapter."""
    if type(parameters) not in (tuple, list, dict) or len(parameters) > _SMALL_COUNT_MAX:
        return False
    if not _NATIVE_ADAPTERS.isdisjoint(_ADAPTERS):
        return False
    values = parameters.values() if type(parameters) is dict else parameters
    return _NATIVE.issuperset(map(type, values)) and sum(map(sys.getsizeof, values)) <= _SMALL_BYTES_MAX


def wrong_count(expected: int, supplied: int) -> sqlite3.Error:
    return sqlite3.ProgrammingError(
        f"Incorrect number of bindings supplied. The current statement uses {expected}, "
        f"and there are {supplied} supplied."
    )


def decode(data: bytes, at: int, count: int) -> tuple[list[Value], bool]:
    """Returns the values that start at an offset, and whether all of their text is valid UTF-8."""
    values: list[Value] = []
    append = values.append
    is_valid = True
    for _ in range(count):
        tag = data[at]
        if tag == _INTEGER:
            values += _read_integer(data, at)
            at += 9
        elif tag >= _TEXT:
            size, start = data[at + 1], at + 2
            if size > 127:
                size, start = read_varint(data, at + 1)
            at = start + size
            try:
                append(data[start:at].decode() if tag == _TEXT else data[start:at])
            except UnicodeDecodeError as error:
                if is_from_handler(error):
                    raise
                append(bytearray(data[start:at]))
                is_valid = False
        elif tag == _REAL:
            values += _read_real(data, at)
            at += 9
        else:
            append(None)
            at += 1
    return values, is_valid


def decode_grouped(data: bytes, at: int, rows: int, width: int) -> Iterator[tuple[Value, ...]]:
    """Returns the rows of a body whose values are grouped by type. No Python code runs for each value."""
    tags = data[at : at + rows * width]
    at += len(tags)
    numbers = []
    for tag, code, size in (_INTEGER, "q", 8), (_REAL, "d", 8), (_BLOB, "I", 4):
        count = tags.count(tag)
        numbers.append(struct.unpack_from(f"<{count}{code}", data, at))
        at += count * size
    integers, reals, sizes = numbers
    blobs = BytesIO(data)
    blobs.seek(at)
    texts = str(memoryview(data)[at + sum(sizes) :], "utf-8").split("\0")
    by_tag: list[Iterator[Value]] = [repeat(None), iter(integers), iter(reals), iter(texts), map(blobs.read, sizes)]

    # zip() advances its arguments from left to right.
    first_row = tags[:width]
    if tags == first_row * rows:
        return islice(zip(*[by_tag[tag] for tag in first_row]), rows)  # noqa: B905
    values: Iterator[Value] = map(next, map(by_tag.__getitem__, tags))
    return zip(*[values] * width)  # noqa: B905


def read_varint(data: bytes, at: int) -> tuple[int, int]:
    """Returns the number at an offset, and the offset after it."""
    value = shift = 0
    while (byte := data[at]) > 127:
        value, shift, at = value | (byte & 127) << shift, shift + 7, at + 1
    return value | byte << shift, at + 1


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


def _encode(value: Any, number: int) -> bytes:
    if type(value) not in _NATIVE or (type(value), sqlite3.PrepareProtocol) in _ADAPTERS:
        value = sqlite3.adapt(value, sqlite3.PrepareProtocol, value)

    if value is None:
        return b"\0"
    if isinstance(value, float):
        # SQLite stores NaN as NULL.
        return _pack_real(_REAL, value) if value == value else b"\0"
    if isinstance(value, str):
        return _encode_string(_TEXT, str.encode(value))
    if isinstance(value, int):
        if not _INTEGER_MIN <= value <= _INTEGER_MAX:
            raise OverflowError("Python int too large to convert to SQLite INTEGER")
        return _pack_integer(_INTEGER, value)

    try:
        blob = memoryview(value)
    except TypeError as error:
        if is_from_handler(error):
            raise
        message = f"Error binding parameter {number}: type '{type(value).__name__}' is not supported"
        raise sqlite3.ProgrammingError(message) from None
    if not blob.c_contiguous:
        raise BufferError("memoryview: underlying buffer is not C-contiguous")
    return _encode_string(_BLOB, value if type(value) is bytes else blob.tobytes())


def _encode_string(tag: int, data: bytes) -> bytes:
    prefix, size = [tag], len(data)
    while size > 127:
        prefix.append(size & 127 | 128)
        size >>= 7
    prefix.append(size)
    return bytes(prefix) + data
