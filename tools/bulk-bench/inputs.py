"""The rows that the cases read and write, in several shapes and file formats."""

import csv
import random
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

Value = int | float | str | bytes
WORDS = [f"{start}{middle}{end}" for start in ("ar", "bel", "cor", "dun") for middle in "aeiou" for end in "klmnrst"]


class Column(NamedTuple):
    name: str
    type: str
    generate: Callable[[random.Random], Value]


def integer(name: str) -> Column:
    return Column(name, "INTEGER", lambda source: source.getrandbits(20))


def real(name: str) -> Column:
    return Column(name, "DOUBLE PRECISION", lambda source: (source.getrandbits(20) * 10 + 1) / 1000)


def code(name: str) -> Column:
    return Column(name, "TEXT", lambda source: f"{name}-{source.getrandbits(24)}")


def prose(name: str, words: int) -> Column:
    return Column(name, "TEXT", lambda source: " ".join(source.choices(WORDS, k=words)))


class Shape(NamedTuple):
    columns: list[Column]
    """The columns after the key, `id`."""
    divisor: int = 1
    """Reduces the number of rows, so that all shapes take a similar time."""
    indexes: tuple[str, ...] = ()


ORDINARY = [code("name"), code("city"), real("amount"), integer("quantity"), prose("note", 8)]
SHAPES = {
    "ordinary": Shape(ORDINARY),
    "wide": Shape([(code, real, integer)[number % 3](f"c{number}") for number in range(99)], 20),
    "text": Shape([code("name"), prose("body", 1400)], 100),
    "blobs": Shape([code("name"), Column("body", "BLOB", lambda source: source.randbytes(20_000))], 200),
    "indexes": Shape(ORDINARY, 5, ("name", "city", "amount", "quantity", "note", "city, name", "quantity, amount")),
}


@dataclass(frozen=True)
class Input:
    """The table `item`, with the same rows in every run. Its files are written on first use."""

    folder: Path
    shape_name: str
    count: int

    @property
    def shape(self) -> Shape:
        return SHAPES[self.shape_name]

    @property
    def names(self) -> list[str]:
        return ["id", *(column.name for column in self.shape.columns)]

    def generate(self) -> Iterator[tuple[Value, ...]]:
        source, generators = random.Random(1), [column.generate for column in self.shape.columns]
        return ((key, *[generate(source) for generate in generators]) for key in range(1, self.count + 1))

    def read(self) -> Iterator[tuple[Value, ...]]:
        with closing(sqlite3.connect(self.database())) as connection:
            yield from connection.execute("SELECT * FROM item")

    def schema(self, is_postgres: bool = False) -> list[str]:
        columns = ", ".join(f"{column.name} {column.type}" for column in self.shape.columns)
        table = f"CREATE TABLE item(id INTEGER PRIMARY KEY, {columns})"
        if is_postgres:
            table = table.replace("BLOB", "BYTEA").replace("INTEGER PRIMARY", "SERIAL PRIMARY")
        return [table, *(f"CREATE INDEX by{number} ON item({key})" for number, key in enumerate(self.shape.indexes))]

    def insert(self, is_postgres: bool = False) -> str:
        return f"INSERT INTO item VALUES ({', '.join(['%s' if is_postgres else '?'] * len(self.names))})"

    def checksum(self) -> str:
        """Returns a query that sums each column's numbers or lengths, with the same result in all systems."""
        terms = {"INTEGER": "{}", "DOUBLE PRECISION": "CAST(round({} * 1000) AS bigint)"}
        sums = (f"sum({terms.get(column.type, 'length({})').format(column.name)})" for column in self.shape.columns)
        return f"SELECT count(*), sum(id), {', '.join(sums)} FROM item"

    def database(self) -> Path:
        path = self._path("db")
        if not path.exists():
            with closing(sqlite3.connect(path)) as connection, connection:
                connection.executescript(";".join(self.schema()))
                connection.executemany(self.insert(), self.generate())
        return path

    def csv(self) -> Path:
        """Blobs have PostgreSQL's notation."""
        path = self._path("csv")
        if not path.exists():
            with path.open("w") as file:
                writer = csv.writer(file, lineterminator="\n")
                writer.writerow(self.names)
                writer.writerows(
                    [f"\\x{value.hex()}" if isinstance(value, bytes) else value for value in row] for row in self.read()
                )
        return path

    def script(self, is_postgres: bool) -> Path:
        """One transaction with an INSERT for each row, like a dump of the SQLite shell."""
        path, blob = (self._path("pg.sql"), "'\\x{}'") if is_postgres else (self._path("sql"), "X'{}'")
        if not path.exists():
            table, *indexes = self.schema(is_postgres)
            with path.open("w") as file:
                file.write(f"BEGIN TRANSACTION;\n{table};\n")
                for row in self.read():
                    values = (blob.format(value.hex()) if isinstance(value, bytes) else repr(value) for value in row)
                    file.write(f"INSERT INTO item VALUES({','.join(values)});\n")
                file.writelines(f"{statement};\n" for statement in [*indexes, "COMMIT"])
        return path

    def _path(self, extension: str) -> Path:
        return self.folder / f"{self.count}.{extension}"
