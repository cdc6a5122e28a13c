"""The entry point that Django loads for `ENGINE`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from itertools import chain, islice
from typing import Any

from django.db import Error
from django.db.backends.sqlite3 import base as sqlite
from django.utils.asyncio import async_unsafe

import graft

from . import _settings
from .client import DatabaseClient
from .creation import DatabaseCreation
from .features import DatabaseFeatures
from .operations import DatabaseOperations


class DatabaseWrapper(sqlite.DatabaseWrapper):
    display_name = "Graft"
    Database = graft
    client_class = DatabaseClient
    creation_class = DatabaseCreation
    features_class = DatabaseFeatures
    ops_class = DatabaseOperations

    def get_connection_params(self) -> dict[str, Any]:
        url = _settings.url(self.settings_dict)
        defaults = _settings.options(self.settings_dict) | {"foreign_keys": True}
        parameters: dict[str, Any] = super().get_connection_params()
        return defaults | parameters | {"database": url}

    @async_unsafe
    def get_new_connection(self, conn_params: dict[str, Any]) -> graft.Connection:
        connection = graft.connect(**conn_params)
        try:
            for command in filter(str.strip, self.init_commands):
                connection.execute(command)
        except BaseException:
            connection.close()
            raise
        return connection

    def create_cursor(self, name: str | None = None) -> Any:
        return self.connection.cursor(_Cursor)

    def is_usable(self) -> bool:
        # The driver reconnects by itself, except to a database that was dropped and created again.
        try:
            self.connection.execute("SELECT 1")
        except graft.Error:
            return False
        return True

    def is_in_memory_db(self) -> bool:
        return False

    def _savepoint_rollback(self, sid: str) -> None:
        with self._defer_transaction_loss():
            super()._savepoint_rollback(sid)

    def _savepoint_commit(self, sid: str) -> None:
        with self._defer_transaction_loss():
            super()._savepoint_commit(sid)

    @contextmanager
    def _defer_transaction_loss(self) -> Iterator[None]:
        """Leaves the report of a lost transaction to the next statement, or to the commit of the outermost block.

        If an inner `atomic` block fails to roll back its savepoint, Django discards the error. The outermost block
        would then roll back without an exception.
        """
        try:
            yield
        except Error:
            if self.closed_in_transaction or not (self.in_atomic_block and self.commit_on_exit):
                raise
            if not self.connection._check().has_failed:
                raise


class _Cursor(graft.Cursor):
    """Accepts Django's placeholders, `%s` and `%(name)s`."""

    def execute(self, sql: str, parameters: Any = None, /) -> _Cursor:
        if parameters is None:
            return super().execute(sql)
        return super().execute(self._convert(sql, parameters), parameters)

    def executemany(self, sql: str, parameters: Iterable[Any], /) -> _Cursor:
        rows = iter(parameters)
        first = list(islice(rows, 1))
        return super().executemany(self._convert(sql, first[0] if first else ()), chain(first, rows))

    def _convert(self, sql: str, parameters: Any) -> str:
        names = list(parameters) if isinstance(parameters, Mapping) else None
        return str(sqlite.SQLiteCursorWrapper.convert_query(self, sql, param_names=names))
