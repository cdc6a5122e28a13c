"""Functions and collations that the application defines in Python."""

import sqlite3
from contextlib import closing

import pytest

import graft


def test_only_a_statement_that_uses_a_definition_fails(db: graft.Connection) -> None:
    db.create_function("Twice", 1, abs)
    db.create_function("upper", 2, max)
    db.create_aggregate("product", 1, object)
    db.create_window_function("moving", 1, object)
    db.create_collation("reverse", max)
    db.executescript("""
        CREATE VIEW doubled AS SELECT twice(n) FROM t;
        CREATE TRIGGER doubling AFTER DELETE ON t BEGIN SELECT twice(old.n); END;
        INSERT INTO t(n) VALUES (1)
    """)

    for sql in (
        "SELECT TWICE(1)",
        "SELECT upper(1, 2)",
        "SELECT product(n) FROM t",
        "SELECT moving(n) OVER () FROM t",
        "SELECT n FROM t ORDER BY n COLLATE Reverse",
        "SELECT * FROM doubled",
        "DELETE FROM t",
    ):
        with pytest.raises(sqlite3.OperationalError, match="is defined in Python, but SQL runs on the server"):
            db.execute(sql)
    with pytest.raises(sqlite3.OperationalError, match=r"^no such function: other$"):
        db.execute("SELECT other()")
    assert db.execute("SELECT n FROM t").fetchall() == [(1,)]


def test_the_servers_function_does_not_replace_the_applications(db: graft.Connection, url: str) -> None:
    db.execute("CREATE VIEW later AS SELECT 1")
    db.create_function("regexp", 2, max)
    db.create_function("lower", 1, str.lower)
    db.create_function("a" * 200, 0, max)
    assert db.execute("SELECT * FROM later").fetchall() == [(1,)]
    with closing(graft.connect(url)) as other:
        other.executescript("""
            DROP VIEW later; CREATE VIEW later AS SELECT lower('A');
            CREATE TRIGGER matching AFTER INSERT ON t BEGIN SELECT lower(new.n); END
        """)

    def execute_in_transaction(sql: str) -> None:
        db.rollback()
        db.execute("DELETE FROM t")
        db.execute(sql)

    for sql in ("SELECT 'a' REGEXP 'a'", "SELECT * FROM later", "INSERT INTO t(n) VALUES (1)"):
        for run in (db.executescript, db.execute, execute_in_transaction):
            with pytest.raises(sqlite3.DatabaseError, match=r"can't call (regexp|lower)\(\): the application has"):
                run(sql)
    db.create_function("lower", 1, None)

    db.execute("INSERT INTO t(n) VALUES (2)")
    assert db.execute("SELECT * FROM later, (SELECT n FROM t)").fetchall() == [("a", 2)]


def test_an_invalid_definition_is_refused(db: graft.Connection) -> None:
    with pytest.raises(sqlite3.NotSupportedError, match="can't replace the collation NOCASE"):
        db.create_collation("NOCASE", max)
    with pytest.raises(sqlite3.OperationalError, match="8192 bytes"):
        db.create_function("f" * 9000, 1, abs)
    with pytest.raises(sqlite3.OperationalError, match="number of arguments"):
        db.create_function("f", -2, abs)
    with pytest.raises(ValueError, match="null character"):
        db.create_function("a\0b", 1, abs)

    assert db.execute("SELECT 1").fetchall() == [(1,)]
