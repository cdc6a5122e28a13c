import datetime
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from alembic.operations import Operations
from cluster import Cluster
from sqlalchemy import orm
from sqlalchemy.dialects.sqlite import insert
from sqlalchemy.engine import ObjectKind, ObjectScope

import graft


class Base(orm.DeclarativeBase):
    pass


class Author(Base):
    __tablename__ = "author"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    name: orm.Mapped[str] = orm.mapped_column(unique=True)
    born: orm.Mapped[datetime.date | None]
    books: orm.Mapped[list["Book"]] = orm.relationship(passive_deletes="all")


class Book(Base):
    __tablename__ = "book"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    author_id: orm.Mapped[int] = orm.mapped_column(sa.ForeignKey("author.id", ondelete="CASCADE"), index=True)
    price: orm.Mapped[str]


REVIEW = sa.Table(
    "review", Base.metadata, sa.Column("book_id", sa.ForeignKey("book.id", ondelete="CASCADE")), sa.Column("n", sa.Text)
)


@pytest.fixture
def engine(url: str) -> Iterator[sa.Engine]:
    engine = sa.create_engine(url, pool_size=1, pool_pre_ping=True)
    Base.metadata.create_all(engine)
    yield engine
    engine.dispose()


def names(engine: sa.Engine) -> list[str]:
    with engine.connect() as connection:
        return list(connection.scalars(sa.select(Author.name).order_by(Author.id)))


def test_the_orm_and_sqlites_constructs_work(engine: sa.Engine) -> None:
    born = datetime.date(1815, 12, 10)

    with orm.Session(engine) as session:
        session.add_all([Author(name="ada", books=[Book(price="1"), Book(price="2")]), Author(name="bob")])
        session.commit()
        session.execute(insert(Author).values(name="ada").on_conflict_do_update(["name"], set_={"born": born}))
        session.commit()
        ada = session.scalars(sa.select(Author).where(Author.name.regexp_match("^a"), Author.id // 0.6 == 1)).one()

        assert (ada.born, len(ada.books)) == (born, 2)


KEYS = {
    "rowid": "CREATE TABLE item(id INTEGER PRIMARY KEY, n)",
    "random": "CREATE TABLE item(id INT PRIMARY KEY DEFAULT (random()), n)",
    "without rowid": "CREATE TABLE item(id INTEGER PRIMARY KEY DEFAULT (random()), n) WITHOUT ROWID",
    # The trigger lowers the largest rowid in the middle of a batch.
    "trigger": """
        CREATE TABLE item(id INTEGER PRIMARY KEY, n);
        INSERT INTO item VALUES (100000, NULL);
        CREATE TRIGGER lower BEFORE INSERT ON item WHEN new.n = 7 BEGIN UPDATE item SET id = -id WHERE id > 0; END
    """,
}


@pytest.mark.parametrize("begin", ["BEGIN", "BEGIN CONCURRENT"])
@pytest.mark.parametrize("keys", KEYS)
def test_add_all_sends_batches_and_gives_each_object_its_own_key(
    engine: sa.Engine, db: graft.Connection, keys: str, begin: str
) -> None:
    class Row:
        id: int | None
        n: int

    columns = sa.Column("id", sa.Integer, primary_key=True), sa.Column("n", sa.Integer)
    orm.registry().map_imperatively(Row, sa.Table("item", sa.MetaData(), *columns))
    db.executescript(KEYS[keys])
    rows, sent = [Row() for _ in range(1200)], list[str]()
    for n, row in enumerate(rows):
        row.id, row.n = 500_000 if n == 1100 else None, n

    with orm.Session(engine, expire_on_commit=False) as session:
        session.execute(sa.text(begin))
        driver: Any = session.connection().connection.dbapi_connection
        driver.set_trace_callback(sent.append)
        session.add_all(rows)
        session.commit()

    stored = db.execute("SELECT id, n FROM item WHERE n NOT NULL ORDER BY n").fetchall()
    # The trigger negates the keys of the first rows after they have been returned.
    expected = [(-key if keys == "trigger" and n < 7 else key, n) for key, n in stored]
    assert [(row.id, row.n) for row in rows] == expected
    assert len(sent) < 10


@pytest.mark.parametrize("level", ["SERIALIZABLE", "AUTOCOMMIT"])
def test_returning_follows_the_order_of_the_parameters(engine: sa.Engine, level: str) -> None:
    wanted = [f"{n * 7919 % 900:0300}" for n in range(1001)]
    upsert = insert(Author).on_conflict_do_update(["name"], set_={"born": None})

    with engine.connect().execution_options(isolation_level=level) as connection:
        result = connection.execute(upsert.returning(Author.name), [{"name": name} for name in wanted])
        skipped = connection.execute(
            insert(Author).on_conflict_do_nothing().returning(Author.id), [{"name": name} for name in wanted[:2]]
        )

        assert (result.scalars().all(), skipped.all()) == (wanted, [])


REFLECTED = """
    CREATE TABLE parent(a, b TEXT NOT NULL DEFAULT 'x', c AS (a + 1), CONSTRAINT pk PRIMARY KEY(b, a)) WITHOUT ROWID;
    CREATE TABLE "it's ""odd"" é"(id INTEGER PRIMARY KEY, n INT UNIQUE CHECK (n > 0), m INT, UNIQUE(m, n)) STRICT;
    CREATE TABLE child(a, b, c REFERENCES missing, CONSTRAINT fk FOREIGN KEY(b, a) REFERENCES Parent ON DELETE CASCADE);
    CREATE INDEX partial ON child(b DESC, a) WHERE a > 0;
    CREATE VIEW seen AS SELECT a FROM child;
    CREATE VIRTUAL TABLE words USING fts5(body);
    CREATE TABLE hidden(stored);
    CREATE TEMP TABLE Hidden(temporary UNIQUE);
"""


def reflect(engine: sa.Engine, script: str) -> tuple[list[str], int]:
    """Returns the results of all `get_multi_*` methods, and the number of queries for one pass over all tables."""
    kinds = "columns pk_constraint foreign_keys indexes unique_constraints check_constraints".split()
    choices: list[dict[str, Any]] = [
        {},
        {"schema": "main"},
        {"kind": ObjectKind.ANY, "scope": ObjectScope.ANY},
        {"kind": ObjectKind.ANY, "scope": ObjectScope.ANY, "filter_names": ["CHILD", "parent", "hidden", "absent"]},
    ]
    with engine.connect() as connection:
        driver: Any = connection.connection.dbapi_connection
        driver.executescript(script)
        results = [
            re.sub(r" at 0x\w+", "", repr(getattr(sa.inspect(connection), f"get_multi_{kind}")(**options)))
            for kind in kinds
            for options in choices
        ]
        sent: list[str] = []
        driver.set_trace_callback(sent.append)
        sa.MetaData().reflect(connection, only=lambda name, _: name.startswith("plain"))
    return results, len(sent)


@pytest.mark.parametrize("more", ["", "CREATE TABLE json_each(a);"])
def test_reflection_gives_the_results_of_a_file_with_few_queries(engine: sa.Engine, tmp_path: Path, more: str) -> None:
    local = sa.create_engine(f"sqlite:///{tmp_path}/local.db", poolclass=sa.NullPool)
    Base.metadata.create_all(local)
    script = more + "".join(f"CREATE TABLE plain{n}(a UNIQUE);" for n in range(30)) + REFLECTED

    results, queries = reflect(engine, script)

    assert results == reflect(local, script)[0]
    assert more or queries < 30


def test_a_savepoint_before_any_write_is_part_of_the_transaction(engine: sa.Engine) -> None:
    with orm.Session(engine) as session:
        with session.begin_nested():
            session.add(Author(name="undone"))
        session.rollback()
        session.add(Author(name="kept"))
        with pytest.raises(sa.exc.IntegrityError), session.begin_nested():
            session.add_all([Author(name="nested"), Author(name="kept")])
        session.commit()

    assert names(engine) == ["kept"]


@pytest.mark.parametrize("arguments", [{}, {"autocommit": False}, {"isolation_level": "IMMEDIATE"}])
def test_autocommit_commits_until_the_connection_returns_to_the_pool(
    engine: sa.Engine, url: str, arguments: dict[str, object]
) -> None:
    writer = sa.create_engine(url, pool_size=1, pool_pre_ping=True, connect_args=arguments)

    for name in ("first", "second"):
        with writer.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
            connection.execute(sa.insert(Author).values(name=name))
        with writer.connect() as connection:
            connection.execute(sa.insert(Author).values(name="undone"))
            settings = {name: getattr(connection.connection.dbapi_connection, name) for name in arguments}
    writer.dispose()

    assert (names(engine), settings) == (["first", "second"], arguments)


def test_an_empty_database_name_is_refused(node: Cluster) -> None:
    for url in (sa.make_url(f"graft://{node.hosts[0]}/"), sa.make_url(node.url()).set(database="")):
        with pytest.raises(sa.exc.OperationalError, match="name after '/' is empty"):
            sa.create_engine(url).connect()


def test_a_failed_commit_leaves_a_usable_connection_in_the_pool(engine: sa.Engine) -> None:
    with engine.connect() as other, engine.connect() as connection:
        connection.exec_driver_sql("BEGIN CONCURRENT")
        connection.execute(sa.insert(Author).values(name="same"))
        other.execute(sa.insert(Author).values(name="same"))
        other.commit()

        with pytest.raises(sa.exc.OperationalError) as caught:
            connection.commit()

    assert isinstance(caught.value.orig, graft.TransactionLostError)
    assert names(engine) == ["same"]


@pytest.mark.parametrize("options", ["token=hunter2", "password=hunter2", "user=me@127.0.0.1"])
def test_options_that_would_expose_credentials_are_refused(options: str) -> None:
    with pytest.raises(sa.exc.ArgumentError, match="connect_args"):
        sa.create_engine(f"graft://127.0.0.1:1?{options}")


def migrate(engine: sa.Engine) -> object:
    """Rebuilds a parent table and its child, then deletes a parent row. Returns the rows and schema at both points."""
    with engine.connect() as connection:

        def dump() -> object:
            tables = ["author", "book", "review", "sqlite_master"]
            columns = {"sqlite_master": "name, sql"}
            return [
                connection.exec_driver_sql(f"SELECT {columns.get(table, '*')} FROM {table} ORDER BY 1").all()
                for table in tables
            ]

        connection.execute(sa.insert(Author), [{"name": f"author {n}"} for n in range(5)])
        connection.execute(sa.insert(Book), [{"author_id": n % 5 + 1, "price": f"{n}.50"} for n in range(20)])
        connection.execute(sa.insert(REVIEW), [{"book_id": n + 1, "n": "good"} for n in range(20)])
        connection.commit()
        context = MigrationContext.configure(connection)
        assert compare_metadata(context, Base.metadata) == []

        operations = Operations(context)
        with operations.batch_alter_table("author") as batch:
            batch.alter_column("name", new_column_name="full_name")
            batch.drop_column("born")
        with operations.batch_alter_table("book") as batch:
            batch.alter_column("price", type_=sa.Float)
            batch.add_column(sa.Column("stock", sa.Integer, nullable=False, server_default="3"))
        connection.commit()
        migrated = dump()

        connection.exec_driver_sql("PRAGMA foreign_keys = ON")
        connection.exec_driver_sql("DELETE FROM author WHERE id = 1")
        connection.commit()
        assert connection.exec_driver_sql("SELECT count(*) FROM review").scalar() == 16
        return migrated, dump()


def test_an_alembic_batch_migration_gives_the_same_rows_as_on_a_file(engine: sa.Engine, tmp_path: Path) -> None:
    local = sa.create_engine(f"sqlite:///{tmp_path}/local.db", poolclass=sa.NullPool)
    Base.metadata.create_all(local)

    assert migrate(engine) == migrate(local)
