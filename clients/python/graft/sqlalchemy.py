"""The SQLAlchemy 2 dialect for `graft://` and `sqlite+graft://` URLs.

Its name remains "sqlite", so that Alembic, `sqlite_*` arguments and `with_variant(..., "sqlite")` apply to it.
"""

import copy
import re
from collections.abc import Callable
from types import MethodType
from typing import Any
from urllib.parse import quote, urlencode

from sqlalchemy import URL, Connection, QueuePool, exc, util
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite

import graft

from ._catalog import Catalog
from ._errors import CANTOPEN, code_of

# The options of sqlite:// URLs. They are arguments of connect().
_ARGUMENTS: dict[str, Callable[[str], object]] = {
    "timeout": float,
    "isolation_level": str,
    "detect_types": int,
    "check_same_thread": util.asbool,
    "cached_statements": int,
}


class GraftDialect(SQLiteDialect_pysqlite):
    driver = "graft"
    supports_statement_cache = True

    # The node runs an INSERT for each row of a batch, and returns the rows of RETURNING in that order. One INSERT with
    # many rows wouldn't do: SQLite returns them in no defined order (https://sqlite.org/lang_returning.html), and
    # sorting them by key fails for a key that a default or a trigger determines.
    use_insertmanyvalues = False
    insert_executemany_returning = True
    insert_executemany_returning_sort_by_parameter_order = True

    @classmethod
    def import_dbapi(cls) -> Any:
        return graft

    @classmethod
    def get_async_dialect_cls(cls, url: URL) -> Any:
        from ._sqlalchemy_aio import GraftAsyncDialect

        return GraftAsyncDialect

    @classmethod
    def get_pool_class(cls, url: URL) -> type[QueuePool]:
        return QueuePool

    def create_connect_args(self, url: URL) -> tuple[list[str], dict[str, Any]]:
        # SQLAlchemy doesn't hide options in its logs, and takes the text before an '@' in an option for credentials.
        if {"password", "token"} & url.query.keys() or re.search(r"\?\w+=", f"{url.username}:{url.password}"):
            raise exc.ArgumentError(
                "a URL's options can't contain credentials or '@'; use USER:PASSWORD@HOST, :TOKEN@HOST or connect_args"
            )

        arguments: dict[str, Any] = {"check_same_thread": False, "user": url.username, "password": url.password}
        options = []
        for name, values in url.normalized_query.items():
            if name in _ARGUMENTS:
                arguments[name] = _ARGUMENTS[name](values[-1])
            else:
                options += [(name, value) for value in values]

        host = f"[{url.host}]" if url.host and ":" in url.host else url.host or ""
        port = "" if url.port is None else f":{url.port}"
        path = "" if url.database is None else f"/{quote(url.database)}"
        return [f"graft://{host}{port}{path}?{urlencode(options)}"], arguments

    def on_connect(self) -> Any:
        """Defines no functions in Python. The server has its own `regexp` and `floor`."""
        return None

    def get_isolation_level(self, dbapi_connection: Any) -> Any:
        return getattr(dbapi_connection, "sqlalchemy_isolation_level", "SERIALIZABLE")

    def set_isolation_level(self, dbapi_connection: Any, level: str) -> None:
        """Transactions are always serializable, which also satisfies READ UNCOMMITTED."""
        driver = dbapi_connection
        if level == "AUTOCOMMIT":
            # The driver ignores isolation_level while autocommit is False.
            vars(driver).setdefault("sqlalchemy_control", (driver.autocommit, driver.isolation_level))
            driver.autocommit = graft.LEGACY_TRANSACTION_CONTROL if driver.autocommit is False else driver.autocommit
            driver.isolation_level = None
            return
        driver.sqlalchemy_isolation_level = level
        autocommit, begin = vars(driver).pop("sqlalchemy_control", (driver.autocommit, driver.isolation_level))
        driver.isolation_level = begin or ""
        if autocommit is False:
            driver.autocommit = False

    def detect_autocommit_setting(self, dbapi_conn: Any) -> bool:
        mode = dbapi_conn.autocommit
        return mode if isinstance(mode, bool) else dbapi_conn.isolation_level is None

    def do_executemany(self, cursor: Any, statement: str, parameters: Any, context: Any = None) -> None:
        if context is not None and context.isinsert and context.compiled.effective_returning:
            cursor._executemany_returning(statement, parameters)
        else:
            cursor.executemany(statement, parameters)

    def do_savepoint(self, connection: Connection, name: str) -> None:
        # The driver begins a transaction only before a write. A savepoint outside one would commit when it is released.
        driver: Any = connection.connection.dbapi_connection
        if not driver.in_transaction and driver.isolation_level is not None and driver.autocommit is not True:
            connection.exec_driver_sql(f"BEGIN {driver.isolation_level}")
        super().do_savepoint(connection, name)  # type: ignore[no-untyped-call]

    def do_commit(self, dbapi_connection: Any) -> None:
        # SQLAlchemy assumes that a failed commit ends the transaction, and would return it to the pool unfinished.
        try:
            dbapi_connection.commit()
        except Exception:
            dbapi_connection.rollback()
            raise

    def is_disconnect(self, e: Any, connection: Any, cursor: Any) -> bool:
        # A connection survives failovers, but never continues with another database of the same name.
        return code_of(e) == CANTOPEN or super().is_disconnect(e, connection, cursor)

    def _default_multi_reflect(  # type: ignore[override]
        self, single_tbl_method: Any, connection: Connection, **options: Any
    ) -> Any:
        # Every `get_multi_*` method calls this, which runs about two queries for each table. A copy of the dialect gets
        # their results from a catalog instead, so that SQLAlchemy's own code still interprets them.
        names = options["filter_names"]
        if options["schema"] in (None, "main") and len(names or ()) != 1:
            catalog, dialect = Catalog(self, connection, options["schema"], names), copy.copy(self)
            vars(dialect).update(_get_table_pragma=catalog.get_pragma, _get_table_sql=catalog.get_sql)
            if getattr(single_tbl_method, "__self__", None) is self:
                single_tbl_method = MethodType(single_tbl_method.__func__, dialect)
        return super()._default_multi_reflect(single_tbl_method, connection, **options)  # type: ignore[no-untyped-call]

    def _get_server_version_info(self, connection: Connection) -> tuple[int, ...]:
        version: str = connection.exec_driver_sql("SELECT sqlite_version()").scalar_one()
        return tuple(map(int, version.split(".")))
