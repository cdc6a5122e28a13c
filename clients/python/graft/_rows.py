"""Turns the values of a result into what the application asked for: converters, text factories and `Row`."""

import re
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import lru_cache
from typing import Any, TypeAlias

from ._frames import GROUPED, Frame
from ._spool import Spool
from ._values import Value, decode, decode_grouped, read_varint

Description: TypeAlias = tuple[tuple[str, None, None, None, None, None, None], ...]


class RowReader:
    """Decodes and converts the rows of a result."""

    def __init__(self, columns: bytes, detect_types: int) -> None:
        self._names, self.description, types = _parse_columns(columns, detect_types)
        self._width = len(self._names)
        find = sqlite3.converters.get
        self._converters = {
            column: converter for column, names in enumerate(types) for converter in filter(None, map(find, names))
        }
        self._has_converters = bool(self._converters)

    def decode(self, frame: Frame) -> tuple[Iterator[tuple[Value, ...]], bool]:
        """Returns the rows of a frame, and whether they need `convert` even with the default text factory."""
        if frame.flags & GROUPED:
            return decode_grouped(frame.data, frame.body, frame.count, self._width), self._has_converters
        values, is_valid = decode(frame.data, frame.body, frame.count * self._width)
        return zip(*[iter(values)] * self._width), self._has_converters or not is_valid  # noqa: B905

    def convert(self, row: tuple[Value, ...], text_factory: Callable[[bytes], Any]) -> tuple[Any, ...]:
        values = list(row)
        is_text_ready = text_factory is str and bytearray not in map(type, row)
        for column in self._converters if is_text_ready else range(self._width):
            values[column] = self._convert(column, row[column], text_factory)
        return tuple(values)

    def create(self, row_factory: Any, cursor: object, row: tuple[Any, ...]) -> Any:
        """Calls a row factory. `sqlite3.Row` accepts only a cursor of `sqlite3`, from which it reads the names."""
        if isinstance(row_factory, type) and issubclass(row_factory, sqlite3.Row):
            cursor = _cursor_with_columns(self._names)
        return row_factory(cursor, row)

    def _convert(self, column: int, value: Value, text_factory: Callable[[bytes], Any]) -> Any:
        converter = self._converters.get(column)
        if value is None or (converter is None and not isinstance(value, str | bytearray)):
            return value

        data = _to_bytes(value)
        if converter is not None:
            return converter(data) if data else None
        if text_factory is not str:
            return text_factory(data)
        if isinstance(value, bytearray):
            raise sqlite3.OperationalError(
                f"Could not decode to UTF-8 column '{self._names[column]}' with text '{data.decode(errors='replace')}'"
            )
        return value


@lru_cache(maxsize=128)
def plain_reader(columns: bytes) -> RowReader:
    """Returns a reader without converters. Other readers can't be cached, because registrations can change."""
    return RowReader(columns, 0)


def read_column(response: Frame) -> list[Any]:
    """Returns the values of `SPLIT` or `DESCRIBE`, which have one column and are never grouped."""
    return [value for frame in _frames_of(response) for value in decode(frame.data, frame.body, frame.count)[0]]


def join_rows(responses: list[Frame]) -> Spool:
    """Returns the frames of several responses as one result."""
    spool = Spool()
    for response in responses:
        for frame in _frames_of(response):
            spool.add(frame.data)
    return spool


def _frames_of(response: Frame) -> list[Frame]:
    spool = response.spool
    return [Frame(spool.read(index)) for index in range(len(spool))] if spool else [response]


def _to_bytes(value: str | float | bytes | bytearray) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, float):
        # SQLite formats floats unlike Python, and its number of digits depends on its version.
        with closing(sqlite3.connect(":memory:")) as local:
            value = str(local.execute("SELECT CAST(? AS TEXT)", [value]).fetchone()[0])
    return bytes(value) if isinstance(value, bytes | bytearray) else str(value).encode()


@lru_cache(maxsize=128)
def _parse_columns(columns: bytes, detect_types: int) -> tuple[tuple[str, ...], Description, list[list[str]]]:
    """Returns the names, the description, and the types under which each column may have a converter."""
    width, at = read_varint(columns, 0)
    texts = []
    for _ in range(3 * width):
        size, at = read_varint(columns, at)
        texts.append(columns[at : at + size].decode(errors="replace"))
        at += size
    names = tuple(texts[::3])
    types = [_find_types(*column, detect_types) for column in zip(names, texts[1::3], strict=True)]
    if detect_types & sqlite3.PARSE_COLNAMES:
        names = tuple(re.split(r" ?\[", name)[0] for name in names)
    return names, tuple((name, None, None, None, None, None, None) for name in names), types


def _find_types(name: str, declared: str, detect_types: int) -> list[str]:
    """The last type that has a converter applies."""
    types = [re.split(r"[ (]", declared)[0].upper()] if detect_types & sqlite3.PARSE_DECLTYPES and declared else []
    hint = re.search(r"\[([^\[\]]*)\]", name) if detect_types & sqlite3.PARSE_COLNAMES else None
    return [*types, hint[1].upper()] if hint else types


@lru_cache(maxsize=128)
def _cursor_with_columns(names: tuple[str, ...]) -> sqlite3.Cursor:
    columns = ", ".join('NULL AS "{}"'.format(name.replace('"', '""')) for name in names)
    with closing(sqlite3.connect(":memory:")) as local:
        return local.execute(f"SELECT {columns} WHERE 0")
