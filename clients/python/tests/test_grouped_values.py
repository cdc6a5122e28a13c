"""Reads results that are large enough for the node to group their values by type."""

import math
import sqlite3
from contextlib import closing
from typing import Any

import pytest

import graft
from graft import _rows, _values

MIXED = [None, 0, 2**63 - 1, -(2**63), 0.1, -math.inf, "", "é😀", "x" * 200, b"", b"\0\xff", b"y" * 300]
SHAPES: dict[str, list[tuple[object, ...]]] = {
    "same types": [(n, f"é{n}", n / 7) for n in range(9000)],
    "blobs": [(b"a" * (n % 3), None, bytes([n])) for n in range(200)],
    "only nulls": [(None, None, None)] * 100,
    "mixed": [(MIXED[n % 12], MIXED[n % 11], MIXED[n % 7]) for n in range(3000)],
    "one nul character": [(n, "a\0b" if n == 5000 else "a" * 20, "") for n in range(9000)],
}


@pytest.mark.parametrize("shape", SHAPES)
def test_grouped_values_arrive_unchanged(db: graft.Connection, shape: str, monkeypatch: pytest.MonkeyPatch) -> None:
    rows, grouped = SHAPES[shape], []

    def decode_grouped(*arguments: Any) -> Any:
        grouped.append(arguments)
        return _values.decode_grouped(*arguments)

    monkeypatch.setattr(_rows, "decode_grouped", decode_grouped)
    db.execute("CREATE TABLE shape(a, b, c)")
    db.executemany("INSERT INTO shape VALUES (?, ?, ?)", rows)
    in_transaction = db.execute("SELECT * FROM shape").fetchall()
    db.commit()
    cursor = db.execute("SELECT * FROM shape")

    assert [cursor.fetchone(), *cursor.fetchmany(70), *cursor.fetchall()] == in_transaction == rows
    assert grouped


def test_text_that_is_not_utf8_reaches_the_text_factory(db: graft.Connection) -> None:
    # The two halves of a character must not be joined.
    sql = """
        WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100)
        SELECT CAST(x'c3' AS TEXT), CAST(x'a9' AS TEXT) FROM n
    """
    with closing(db.cursor()) as cursor, pytest.raises(sqlite3.OperationalError, match="Could not decode"):
        cursor.execute(sql).fetchall()

    db.text_factory = bytes

    assert db.execute(sql).fetchall() == [(b"\xc3", b"\xa9")] * 100
