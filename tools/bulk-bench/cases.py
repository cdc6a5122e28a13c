"""The measured work. Each case verifies its result after the measurement."""

import random
import sqlite3
import subprocess
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from typing import Any, NamedTuple

import sqlalchemy as sa
from inputs import Input
from meter import BenchmarkError, Meter, Sample, run
from sqlalchemy import orm
from systems import PASSWORD, Database, Graft, Sqlite

TYPES: dict[str, Any] = {"INTEGER": sa.Integer, "DOUBLE PRECISION": sa.Double, "TEXT": sa.Text, "BLOB": sa.LargeBinary}
TABLES_PER_CHAIN = 20
UNMEASURED_LOGINS = 5


def expect(actual: object, expected: object) -> None:
    if actual != expected:
        raise BenchmarkError(f"Expected {expected!r:.200}, but got {actual!r:.200}.")


def expect_rows(database: Database, data: Input) -> None:
    with closing(sqlite3.connect(data.database())) as source:
        expect(database.execute(data.checksum()), source.execute(data.checksum()).fetchall())


def open_engine(database: Database) -> sa.Engine:
    engine = sa.create_engine(database.engine_url)
    engine.connect().close()
    return engine


def describe_table(name: str, metadata: sa.MetaData, data: Input) -> sa.Table:
    columns = (sa.Column(column.name, TYPES[column.type]) for column in data.shape.columns)
    indexes = (sa.Index(f"{name}_by{number}", *key.split(", ")) for number, key in enumerate(data.shape.indexes))
    return sa.Table(name, metadata, sa.Column("id", sa.Integer, primary_key=True), *columns, *indexes)


def describe_schema(data: Input) -> sa.MetaData:
    """Most tables have an indexed foreign key to the previous table."""
    metadata = sa.MetaData()
    for number in range(data.count):
        table = describe_table(f"t{number}", metadata, data)
        if number % TABLES_PER_CHAIN:
            table.append_column(sa.Column("parent", sa.ForeignKey(f"t{number - 1}.id"), index=True))
    return metadata


def summarize(metadata: sa.MetaData) -> dict[str, object]:
    return {name: (t.columns.keys(), len(t.indexes), len(t.foreign_keys)) for name, t in metadata.tables.items()}


def load_rows(database: Database, data: Input) -> None:
    database.load(data)


def load_schema(database: Database, data: Input) -> None:
    engine = open_engine(database)
    describe_schema(data).create_all(engine)
    engine.dispose()


def add_all(database: Database, data: Input) -> Sample:
    database.execute(*data.schema(database.is_postgres))
    mapping, model = orm.registry(), type("Item", (), {})
    mapping.map_imperatively(model, describe_table("item", mapping.metadata, data))
    items = [model(**dict(zip(data.names[1:], row[1:], strict=True))) for row in data.read()]
    session = orm.Session(open_engine(database))
    meter = Meter(database.pids)
    session.add_all(items)
    session.flush()
    keys = [item.id for item in items]
    session.commit()
    sample = meter.stop()

    values = (row[1] for row in data.read())
    expect(dict(database.execute(f"SELECT id, {data.names[1]} FROM item")), dict(zip(keys, values, strict=True)))
    expect_rows(database, data)
    return sample


def import_csv(database: Database, data: Input) -> Sample:
    # Graft detects the column types and creates the table, unless the table needs indexes.
    if data.shape.indexes or not isinstance(database, Graft):
        database.execute(*data.schema(database.is_postgres))
    command = database.import_csv(data.csv())
    sample = Meter(database.pids).run(command)
    expect_rows(database, data)
    return sample


def fetchall(database: Database, data: Input) -> Sample:
    connection = database.connect()
    meter = Meter(database.pids)
    rows = connection.execute("SELECT * FROM item").fetchall()
    sample = meter.stop()

    # PostgreSQL's order of rows is arbitrary.
    rows.sort()
    expect(len(rows), data.count)
    for row, expected in zip(rows, data.read(), strict=True):
        expect(row, expected)
    return sample


def copy(database: Database, data: Input) -> Sample:
    target = replace(database, name=f"{database.name}copy")
    sample = Meter(database.pids).run(database.copy_to(target))
    expect_rows(target, data)
    target.drop()
    return sample


def reflect(database: Database, data: Input) -> Sample:
    engine, found = open_engine(database), sa.MetaData()
    meter = Meter(database.pids)
    found.reflect(engine)
    sample = meter.stop()
    expect(summarize(found), summarize(describe_schema(data)))
    return sample


def dump(database: Database, data: Input) -> Sample:
    output, verified = (database.folder / f"{database.name}.{extension}" for extension in ("sql", "size"))
    sample = Meter(database.pids).run(database.dump(), stdout=output)

    # Loading a dump takes longer than writing it, so later rounds only compare its size with the first.
    if not verified.exists():
        reader = database if database.is_postgres else Sqlite("sqlite3", "", database.folder)
        with reader.create() as target, output.open("rb") as script:
            run(*target.shell(), stdin=script)
            expect_rows(target, data)
        verified.write_text(str(output.stat().st_size))
    expect(output.stat().st_size, int(verified.read_text()))
    output.unlink()
    return sample


def login(database: Database, data: Input) -> Sample:
    settings = f"{database.connection_string()};Username=app;Password={PASSWORD};Pooling=false"
    settings += f";Root Certificate={database.keys}/ca.pem"
    command = ["dotnet", database.data_bench, "log-in", database.title.lower(), settings]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:

        def log_in(times: int) -> None:
            assert client.stdout
            print(times, file=client.stdin, flush=True)
            expect(client.stdout.readline(), f"{times}\n")

        log_in(UNMEASURED_LOGINS)
        meter = Meter(database.pids, client.pid)
        log_in(data.count)
        return meter.stop()


def create_all(database: Database, data: Input) -> Sample:
    engine, metadata = open_engine(database), describe_schema(data)
    meter = Meter(database.pids)
    metadata.create_all(engine)
    sample = meter.stop()

    tables = "pg_tables WHERE schemaname = 'public'" if database.is_postgres else "sqlite_schema WHERE type = 'table'"
    expect(database.execute(f"SELECT count(*) FROM {tables}"), [(data.count,)])
    return sample


def script(database: Database, data: Input) -> Sample:
    path = data.script(database.is_postgres)
    sample = Meter(database.pids).run(database.shell(), stdin=path)
    expect_rows(database, data)
    return sample


def executemany(database: Database, data: Input) -> Sample:
    database.execute(*data.schema(database.is_postgres))
    connection, rows = database.connect(), list(data.read())
    meter = Meter(database.pids)
    connection.cursor().executemany(data.insert(database.is_postgres), rows)
    connection.commit()
    sample = meter.stop()
    expect_rows(database, data)
    return sample


def blob(database: Database, data: Input) -> Sample:
    kind, mark = ("BYTEA", "%s") if database.is_postgres else ("BLOB", "?")
    database.execute(f"CREATE TABLE item(body {kind})")
    connection, body = database.connect(), random.Random(1).randbytes(data.count)
    meter = Meter(database.pids)
    connection.execute(f"INSERT INTO item VALUES ({mark})", (body,))
    connection.commit()
    sample = meter.stop()
    expect(database.execute("SELECT body FROM item"), [(body,)])
    return sample


class Case(NamedTuple):
    title: str
    measure: Callable[[Database, Input], Sample]
    size: int
    unit: str = "rows"
    load: Callable[[Database, Input], None] | None = None
    """Fills a database that all rounds read. Without it, each round gets an empty database."""
    needs_fresh_servers: bool = False
    needs_password: bool = False


CASES = {
    "add_all": Case("SQLAlchemy `add_all`", add_all, 20_000),
    "import": Case("`graft import` of CSV", import_csv, 1_000_000),
    "fetchall": Case("Python `fetchall`", fetchall, 1_000_000, load=load_rows),
    "copy": Case("Database copy on a fresh node", copy, 100_000, load=load_rows, needs_fresh_servers=True),
    "reflect": Case("SQLAlchemy `reflect`", reflect, 500, "tables", load_schema),
    "dump": Case("`graft dump`", dump, 1_000_000, load=load_rows),
    "login": Case("ADO.NET login, unpooled", login, 50, "logins", needs_password=True),
    "create_all": Case("SQLAlchemy `create_all`", create_all, 500, "tables"),
    "sql": Case("`graft sql < dump`", script, 100_000),
    "executemany": Case("Python `executemany`", executemany, 200_000),
    "blob": Case("Python insert of a blob", blob, 40_000_000, "bytes"),
}
