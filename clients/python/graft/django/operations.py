"""The SQL and conversions that differ from those of Django's SQLite backend."""

import sqlite3
from collections.abc import Iterable
from contextlib import closing
from typing import Any

from django.db.backends.sqlite3 import operations as sqlite


class DatabaseOperations(sqlite.DatabaseOperations):
    compiler_module = "graft.django.compiler"

    def combine_expression(self, connector: str, sub_expressions: list[str]) -> Any:
        if connector == "#":
            return f"graft_bitxor({', '.join(sub_expressions)})"
        return super().combine_expression(connector, sub_expressions)

    def _quote_params_for_last_executed_query(self, params: Iterable[Any]) -> tuple[str, ...]:
        # Django would send a second query for each one that it logs, which fails in a lost transaction.
        with closing(sqlite3.connect(":memory:")) as local:
            return tuple(local.execute("SELECT quote(?)", (value,)).fetchone()[0] for value in params)
