"""Gives a connection of the Django backend the driver's interface, for the conformance suite's adapter."""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlsplit

from django.conf import settings
from django.db import Error
from django.db.utils import ConnectionHandler

import graft

# The adapter always runs an event loop.
os.environ["DJANGO_ALLOW_ASYNC_UNSAFE"] = "true"
settings.configure()


class DjangoConnection:
    def __init__(self, url: str, *, isolation_level: None, **options: object) -> None:
        """Django is in autocommit mode by default."""
        parts = urlsplit(url)
        entry = {"ENGINE": "graft.django", "HOST": parts.netloc, "NAME": parts.path[1:] or "default"}
        self._django = ConnectionHandler({"default": entry | {"OPTIONS": options}})["default"]
        with _raise_cause():
            self._django.ensure_connection()

    def execute(self, sql: str, values: list[object]) -> Any:
        with _raise_cause():
            cursor = self._django.cursor()
            if sql == "COMMIT":
                self._django.commit()
            elif sql == "ROLLBACK":
                self._django.rollback()
            else:
                cursor.execute(_to_format(sql), values)
        return cursor

    def executemany(self, sql: str, rows: list[list[object]]) -> Any:
        with _raise_cause():
            return self._django.cursor().executemany(_to_format(sql), rows)

    def executescript(self, sql: str) -> None:
        self._django.cursor().executescript(sql)

    def resolve(self, error: graft.UnknownOutcomeError) -> Any:
        return self._django.connection.resolve(error)

    def close(self) -> None:
        self._django.close()


def _to_format(sql: str) -> str:
    return re.sub(r"\?(?!\d)", "%s", sql.replace("%", "%%"))


@contextmanager
def _raise_cause() -> Iterator[None]:
    """An application finds the driver's error in the `__cause__` of Django's."""
    try:
        yield
    except Error as error:
        raise error.__cause__ or error from None
