"""Reads the schema for SQLAlchemy's reflection with one query for all tables."""

import json
from collections.abc import Collection, Sequence
from typing import Any

from sqlalchemy import Connection, exc

from ._errors import AUTH, ERROR, code_of

# A broken view or virtual table would fail the whole query, and a temporary object can hide a stored one. Those are
# left to the dialect.
_OBJECTS = """
    m.rootpage > 0 AND m.name COLLATE NOCASE NOT IN (SELECT name FROM sqlite_temp_master)
    AND (?1 IS NULL OR m.tbl_name IN (SELECT value FROM json_each(?1)))
"""

# The type of object that each pragma describes.
_PRAGMAS = dict.fromkeys(["table_info", "table_xinfo", "foreign_key_list", "index_list"], "table") | {
    "index_info": "index"
}

_Rows = list[Sequence[Any]]


class Catalog:
    """Stands in for the two methods with which the SQLite dialect reads a table, for one call of `get_multi_*`.

    Each kind of information is read at its first use. The dialect reads any object that the result lacks.
    """

    def __init__(self, dialect: Any, connection: Connection, schema: str | None, names: Collection[str] | None) -> None:
        self._dialect = dialect
        self._connection = connection
        self._schema = schema
        self._names = json.dumps(list(names)) if names else None
        self._results: dict[str, dict[str, _Rows]] = {}

    def get_pragma(self, connection: Connection, pragma: str, table_name: str, schema: str | None = None) -> Any:
        if kind := _PRAGMAS.get(pragma):
            query = f"SELECT m.name, p.* FROM sqlite_master m LEFT JOIN pragma_{pragma}(m.name, 'main') p"
            if (rows := self._find(query, kind, table_name, schema)) is not None:
                return rows
        return self._dialect._get_table_pragma(connection, pragma, table_name, schema=schema)

    def get_sql(self, connection: Connection, table_name: str, schema: str | None = None, **options: Any) -> Any:
        if rows := self._find("SELECT m.name, m.sql FROM sqlite_master m", "table", table_name, schema):
            return rows[0][0]
        return self._dialect._get_table_sql(connection, table_name, schema=schema, **options)

    def _find(self, query: str, kind: str, name: str, schema: str | None) -> _Rows | None:
        if schema != self._schema:
            return None
        if query not in self._results:
            self._results[query] = self._read(f"{query} WHERE m.type = '{kind}' AND {_OBJECTS}")
        return self._results[query].get(name)

    def _read(self, query: str) -> dict[str, _Rows]:
        try:
            rows = self._connection.exec_driver_sql(query, (self._names,)).all()
        except exc.DBAPIError as error:
            # The account's permissions may forbid the query, or a table may have the name of one of its functions.
            if error.orig is None or code_of(error.orig) not in (AUTH, ERROR):
                raise
            return {}
        found: dict[str, _Rows] = {}
        for name, *row in rows:
            of_object = found.setdefault(name, [])
            # The join yields NULLs for a pragma without rows.
            if row[0] is not None:
                of_object.append(row)
        return found
