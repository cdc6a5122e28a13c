"""Runs the same calls on a local file and on Graft, and compares everything that a program can observe."""

import datetime
import decimal
import enum
import math
import sqlite3
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

import graft


class Color(enum.IntEnum):
    RED = 1


class Point:
    def __conform__(self, protocol: object) -> str:
        return "1;2"


def rows_then_error() -> Iterator[tuple[int]]:
    yield from [(50,), (51,)]
    raise KeyError("from the generator")


def rows_with_checkpoints(connection: Any) -> Iterator[tuple[int]]:
    for number in range(60, 70):
        yield (number + 1000 * connection.execute("SELECT count(*) FROM t").fetchone()[0] * (number == 62),)
        if number % 4 == 0 and connection.in_transaction:
            connection.commit()


SCHEMA = """
    CREATE TABLE t(id INTEGER PRIMARY KEY, n UNIQUE CHECK (n IS NOT 'bad'));
    CREATE TABLE child(id REFERENCES t DEFERRABLE INITIALLY DEFERRED);
    CREATE TABLE typed(day date, amount "money(10, 2)");
"""
INSERT = "INSERT INTO t(n) VALUES (?)"
VALUES: list[object] = [None, 0, 2**63 - 1, -(2**63), True, Color.RED]
VALUES += [1.0, -0.0, 5e-324, 0.1 + 0.2, math.inf, -math.inf, math.nan]
VALUES += ["", "a\0b", "Infinity", '"\\\n\u2028é😀', b"", b"\0", b"\xff\xfe", bytearray(b"abc"), memoryview(b"abcd")]

# Each call is a statement or a Python expression, in which c is the connection.
SCRIPTS = {
    "values": [
        *(f"c.execute('SELECT ?1, typeof(?1)', [VALUES[{index}]])" for index in range(len(VALUES))),
        "c.executemany('INSERT INTO typed VALUES (NULL, ?)', [[value] for value in VALUES])",
        "SELECT amount, typeof(amount) FROM typed",
        "SELECT 9e999, -9e999",
        "c.execute('SELECT ?', [2**63])",
        "c.execute('SELECT ?', ['\\ud800'])",
        "c.execute('SELECT ?', [Point()])",
        "SELECT CAST(x'61ff' AS TEXT)",
        "setattr(c, 'text_factory', bytes)",
        "SELECT CAST(x'61ff' AS TEXT), 'é', x'00', 1",
    ],
    "parameters": [
        "c.execute('SELECT :a, @b, $c, :a', {'a': 1, 'b': 2, 'c': 3, 'unused': object()})",
        "c.execute('SELECT ?3, ?, ?1', [1, 2, 3, 4])",
        "c.execute('SELECT :a, ?1, ?3, ?02, ?2', {'a': 1, '1': 0, '02': 2, '2': 0, '3': 3})",
        "c.execute('SELECT ?', {'1': 1})",
        "c.execute('SELECT :é', {'é': 1})",
        """c.execute('SELECT \\'?:a\\', 1 AS "?", 2 AS [:b], 3 AS `@c`, 4 AS a$b /* ? */, ? -- ?', [5])""",
        "c.execute('SELECT ?, ?', [1])",
        "c.execute('SELECT 1', [1])",
        "c.execute('SELECT ?', {'a': 1})",
        "c.execute('SELECT :a', {})",
        "c.execute('SELECT ?0', [])",
    ],
    "counters": [
        "INSERT INTO t VALUES (7, 1), (9, 2)",
        "SELECT last_insert_rowid(), changes()",
        "/* comment */ UPDATE t SET n = n + 10",
        "INSERT OR IGNORE INTO t VALUES (7, 0)",
        "INSERT INTO t VALUES (0, 0)",
        "c.commit()",
        "c.total_changes",
        "WITH v(n) AS (VALUES (5)) INSERT INTO t(n) SELECT n FROM v",
        "WITH v(n) AS (VALUES (5)) SELECT replace(n, 5, 6) FROM v",
        "DELETE FROM t WHERE n > 10 RETURNING n",
        "SELECT * FROM t WHERE 0",
        "-- nothing",
        "SELECT 1; /*",
    ],
    "errors": [
        "INSERT INTO missing VALUES (1)",
        "SELEC 1",
        "PRAGMA foreign_keys = ON",
        "INSERT INTO t VALUES (1, 1)",
        "INSERT INTO t VALUES (1, 2)",
        "INSERT INTO t VALUES (2, 'bad')",
        "INSERT INTO t VALUES ('x', 3)",
        "INSERT OR FAIL INTO t VALUES (3, 3), (1, 4)",
        "SELECT * FROM t",
        "INSERT OR ROLLBACK INTO t VALUES (1, 1)",
        "INSERT INTO child VALUES (5)",
        "c.commit()",
        "INSERT INTO t VALUES (5, 5)",
        "c.commit()",
    ],
    "transactions": [
        "PRAGMA foreign_keys = ON",
        "INSERT INTO t(n) VALUES (1)",
        "CREATE TABLE other(a)",
        "c.rollback()",
        "SELECT * FROM other",
        "COMMIT",
        "ROLLBACK",
        "SAVEPOINT a",
        "INSERT INTO t(n) VALUES (2)",
        "SAVEPOINT b",
        "INSERT INTO t(n) VALUES (3)",
        "ROLLBACK TO b",
        "RELEASE b",
        "RELEASE a",
        "BEGIN IMMEDIATE",
        "BEGIN",
        "INSERT INTO t(n) VALUES (4)",
        "ROLLBACK TRANSACTION",
        "INSERT INTO t(n) VALUES (5)",
        "bool(c.__exit__(KeyError, KeyError(), None))",
        "INSERT INTO child VALUES (99)",
        "bool(c.__exit__(None, None, None))",
        "INSERT INTO t(n) VALUES (6)",
        "setattr(c, 'isolation_level', None)",
        "INSERT INTO t(n) VALUES (7) RETURNING id",
        "PRAGMA user_version = 3",
        "PRAGMA user_version",
        "VACUUM",
    ],
    "executemany": [
        "c.executemany('INSERT INTO missing VALUES (?)', [[1]])",
        "c.executemany(INSERT, [])",
        "c.executemany(INSERT, rows_with_checkpoints(c))",
        "c.rollback()",
        "c.executemany(INSERT, ([n] for n in range(100, 2600)))",
        "c.executemany('UPDATE t SET n = -n WHERE n < :n', [{'n': 102}, {'n': 0}])",
        "c.executemany(INSERT, [[1], [2], ['bad'], [3]])",
        "c.executemany(INSERT, [[4], [5, 6]])",
        "c.executemany(INSERT, rows_then_error())",
        "c.executemany('SELECT ?', [[1]])",
        "setattr(c, 'isolation_level', None)",
        "c.executemany(INSERT, [[10], [11], [12], [13], [14], [10], [15]])",
        "c.executemany('INSERT OR ROLLBACK INTO t(n) VALUES (?)', [[20], [21], [20]])",
    ],
    "executescript": [
        "INSERT INTO t(n) VALUES (1)",
        """c.executescript('''
            CREATE TRIGGER log AFTER INSERT ON t BEGIN INSERT INTO child VALUES (new.id); SELECT ';'; END;
            BEGIN; INSERT INTO t(n) VALUES (2); COMMIT; SELECT 1; INSERT INTO t(n) VALUES (3) -- ;''') and None""",
        "c.executescript('INSERT INTO t(n) VALUES (4); INSERT INTO t(n) VALUES (4); INSERT INTO t(n) VALUES (5)')",
        "c.executescript('BEGIN; INSERT INTO t(n) VALUES (6); INSERT INTO t(n) VALUES (6); COMMIT')",
        "c.rollback()",
        "c.executescript('SAVEPOINT a; DELETE FROM t; INSERT INTO missing VALUES (1); RELEASE a; DROP TABLE t')",
        "c.rollback()",
        "c.executescript('BEGIN; INSERT INTO t(n) VALUES (7)') and None",
        "c.executescript('') and None",
        "CREATE TRIGGER other AFTER DELETE ON t BEGIN SELECT 1; SELECT 2; END; -- comment",
        "list(c.iterdump())",
    ],
    "foreign keys": [
        "PRAGMA foreign_keys",
        "CREATE TABLE owned(id REFERENCES t ON DELETE CASCADE)",
        "c.executescript('INSERT INTO t VALUES (1, 1); INSERT INTO owned VALUES (1)') and None",
        "REPLACE INTO t VALUES (1, 2)",
        "SELECT * FROM owned",
        "c.executescript('INSERT INTO owned VALUES (2); INSERT INTO t VALUES (2, 3)') and None",
        "INSERT INTO t VALUES (4, 5)",
        "c.commit()",
        "PRAGMA foreign_keys",
        "PRAGMA foreign_keys = ON",
        "c.executescript('INSERT INTO owned VALUES (3); INSERT INTO t VALUES (3, 4)')",
        "DELETE FROM t WHERE id = 1",
        "SELECT * FROM owned",
    ],
    "factories": [
        "setattr(c, 'row_factory', sqlite3.Row)",
        """[(row['A'], row.keys(), type(row)) for row in c.execute('SELECT 1 AS a, 2 AS "b""c", 3 AS a')]""",
        "setattr(c, 'row_factory', lambda cursor, row: (cursor.description[0][0], row))",
        "SELECT 1 AS a",
        "setattr(c, 'row_factory', None)",
        "c.execute('INSERT INTO typed VALUES (?, 1.5), (NULL, 2)', [datetime.date(2024, 2, 29)])",
        """SELECT day, amount, 3 AS "three [money]", '' AS "empty [money]", 4 AS "four [other]" FROM typed""",
        """SELECT column1 AS "x [text]" FROM (VALUES (1e14), (1e16), (1e-7), (0.1 + 0.2), (9e999), (-9e999))""",
        "(lambda r: (r.fetchone(), r.fetchmany(), r.fetchmany(2), r.fetchall(), r.fetchone()))"
        "(c.execute('VALUES (1), (2), (3), (4), (5)'))",
    ],
    "temporary tables": [
        "CREATE TEMP TABLE scratch(a)",
        "INSERT INTO scratch VALUES (1)",
        "c.commit()",
        "INSERT INTO scratch VALUES (2)",
        "c.rollback()",
        "SELECT * FROM scratch",
        "PRAGMA foreign_keys = ON",
        "PRAGMA foreign_keys",
    ],
}


def observe(connection: Any, call: str) -> object:
    try:
        is_python = "c." in call or "(c, " in call
        result = eval(call, globals() | {"c": connection}) if is_python else connection.execute(call)
        if isinstance(result, sqlite3.Cursor | graft.Cursor):
            rows = result.fetchall()
            # Before Python 3.11, sqlite3 counts the rows of RETURNING too early.
            count = len(rows) if "RETURNING" in call and isinstance(result, sqlite3.Cursor) else result.rowcount
            result = rows, result.description, count, result.lastrowid
    except Exception as error:
        # Only the driver's executemany reads ahead, and reports that.
        message = str(error).partition("; this exception's list 'unexecuted'")[0]
        result = type(error), message if isinstance(error, sqlite3.IntegrityError) else ""
    return call, repr(result), connection.in_transaction


@pytest.mark.parametrize("script", SCRIPTS)
def test_calls_have_the_same_effects(script: str, url: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sqlite3.converters, "MONEY", lambda text: decimal.Decimal(text.decode()))
    monkeypatch.setitem(sqlite3.converters, "TEXT", bytes)
    adapters: Any = sqlite3.adapters
    monkeypatch.setitem(adapters, (datetime.date, sqlite3.PrepareProtocol), datetime.date.isoformat)
    types = sqlite3.PARSE_DECLTYPES | sqlite3.PARSE_COLNAMES if script == "factories" else 0
    calls = [*SCRIPTS[script], "c.commit()", "SELECT * FROM t", "SELECT * FROM child"]
    if sys.version_info < (3, 11):
        # That version of sqlite3 doesn't skip comments when it looks for INSERT and UPDATE.
        calls = [call.removeprefix("/* comment */ ") for call in calls]

    with (
        closing(sqlite3.connect(tmp_path / "local.db", detect_types=types)) as local,
        closing(graft.connect(url, detect_types=types)) as remote,
    ):
        local.executescript(SCHEMA)
        remote.executescript(SCHEMA)

        assert [observe(remote, call) for call in calls] == [observe(local, call) for call in calls]
