"""What the rules of `sqlite3` need to know about a statement before it is sent. The node parses the rest."""

import re
import sqlite3
from functools import lru_cache

_CACHED_LENGTH_MAX = 50_000

# The next word after any spaces, comments and semicolons. Since the word can be empty, a match never backtracks.
_WORD = re.compile(r"(?:[ \t\n\f\r\ufeff;]+|--[^\n]*|/\*.*?(?:\*/|\Z))*(\w+|.?)", re.DOTALL)
_WRITING_WORD = re.compile(r"\b(?:INTO|UPDATE|DELETE)\b", re.IGNORECASE)
_RETURNING = re.compile(r"\bRETURNING\b", re.IGNORECASE)

_DML = frozenset({"INSERT", "UPDATE", "DELETE", "REPLACE"})
_COMMITS = frozenset({"COMMIT", "END", "RELEASE"})
_NOT_WRITES = _COMMITS | {"", "BEGIN", "SAVEPOINT", "ROLLBACK", "SELECT", "VALUES", "EXPLAIN", "PRAGMA"}


class Statement:
    def __init__(self, sql: str) -> None:
        self.sql = sql
        # After the statement, sqlite3 accepts a final "/*" as a comment, but SQLite does only if more text follows.
        self.encoded = sql.encode() + (b" " if sql.endswith("/*") and ";" in sql else b"")
        if "\0" in sql:
            raise sqlite3.ProgrammingError("the query contains a null character")

        keyword, end = _read_word(sql, 0)
        self.is_empty = not keyword
        self.is_dml = keyword in _DML
        """Whether `sqlite3` begins a transaction for the statement, and counts its rows. That excludes `WITH`."""
        self.is_rollback = keyword == "ROLLBACK" and _is_end_of_rollback(sql, end)
        """Whether the statement rolls back the whole transaction, not only to a savepoint."""
        self.commits = keyword in _COMMITS
        """Whether the statement can commit an open transaction."""
        self.writes = bool(_WRITING_WORD.search(sql)) if keyword == "WITH" else keyword not in _NOT_WRITES
        """Whether the statement is expected to change the database. If another one does, the node asks for a key."""
        self.parameters: tuple[str | None, ...] | None = () if self.is_empty or self.is_rollback else None
        """The name of each parameter, with its prefix, or None for `?`. Unknown until a node has been asked.

        A lost transaction blocks that request, so a rollback must not need it.
        """

    @property
    def may_have_returning(self) -> bool:
        return not self.commits and bool(_RETURNING.search(self.sql))


def parse(sql: str) -> Statement:
    if not isinstance(sql, str):
        raise TypeError(f"the SQL statement must be str, not {type(sql).__name__}")
    return _parse_cached(sql) if len(sql) <= _CACHED_LENGTH_MAX else Statement(sql)


def _read_word(sql: str, start: int) -> tuple[str, int]:
    match = _WORD.match(sql, start)
    assert match
    return match[1].upper(), match.end()


def _is_end_of_rollback(sql: str, start: int) -> bool:
    word, end = _read_word(sql, start)
    return not (_read_word(sql, end)[0] if word == "TRANSACTION" else word)


_parse_cached = lru_cache(maxsize=512)(Statement)
