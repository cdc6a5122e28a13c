"""What the driver must know about a SQL statement before it is sent: its kind and its parameters."""

import re
import sqlite3
from dataclasses import dataclass
from functools import lru_cache

# SQLITE_MAX_VARIABLE_NUMBER
_PARAMETERS_MAX = 32766

_CACHED_LENGTH_MAX = 50_000

# SQLite's tokens (https://sqlite.org/draft/tokenreq.html). A doubled quote scans as two adjacent literals.
_TOKEN = re.compile(
    r"""
    (?P<space> [ \t\n\f\r\ufeff]+ | --[^\n]* | /\*.*?(?:\*/|\Z) )
    | (?P<parameter> \?\d* | [:@$][\w$\x80-\U0010ffff]+ )
    | (?P<word> [\w$\x80-\U0010ffff]+ )
    | '[^']*'? | "[^"]*"? | `[^`]*`? | \[[^\]]*\]? | .
    """,
    re.VERBOSE | re.DOTALL | re.ASCII,
)

_DML = frozenset({"INSERT", "UPDATE", "DELETE", "REPLACE"})
_COMMITS = frozenset({"COMMIT", "END", "RELEASE"})
_CONTROL = _COMMITS | {"BEGIN", "SAVEPOINT", "ROLLBACK"}


@dataclass(frozen=True)
class Statement:
    sql: str
    keyword: str | None
    """The first token in upper case, or None if the text contains only comments."""
    parameters: tuple[str | None, ...]
    """The name of each parameter number, including its prefix, or None for a plain `?`."""
    writes: bool
    """Whether the statement is expected to change the database. The server decides for a pragma."""
    has_returning: bool
    is_rollback: bool
    """Whether the statement rolls back the whole transaction, not only to a savepoint."""

    @property
    def is_dml(self) -> bool:
        """Whether `sqlite3` begins a transaction for the statement, and counts its rows. That excludes `WITH`."""
        return self.keyword in _DML

    @property
    def may_begin(self) -> bool:
        return self.keyword in ("BEGIN", "SAVEPOINT")

    @property
    def may_commit(self) -> bool:
        return self.keyword in _COMMITS

    @property
    def may_return_rows(self) -> bool:
        return self.has_returning if self.is_dml else self.keyword not in _CONTROL


def parse(sql: str) -> Statement:
    if not isinstance(sql, str):
        raise TypeError(f"the SQL statement must be str, not {type(sql).__name__}")
    return _parse_cached(sql) if len(sql) <= _CACHED_LENGTH_MAX else _parse(sql)


def _parse(sql: str) -> Statement:
    sql.encode()  # Rejects lone surrogates.
    if "\0" in sql:
        raise sqlite3.ProgrammingError("the query contains a null character")

    keyword = None
    words: set[str] = set()
    numbers: dict[str, int] = {}
    count = 0
    end = None
    for token in _TOKEN.finditer(sql):
        text = token[0]
        if text == ";":
            # The body of a trigger contains semicolons.
            if keyword and end is None and sqlite3.complete_statement(sql[: token.end()]):
                end = token.end()
        elif token.lastgroup != "space":
            if end is not None:
                raise sqlite3.ProgrammingError("You can only execute one statement at a time.")
            keyword = keyword or text.upper()
            if token.lastgroup == "word":
                words.add(text.upper())
            elif text == "?":
                count += 1
            elif token.lastgroup == "parameter":
                number = int(text[1:20]) if text[0] == "?" else count + 1
                if not 0 < number <= _PARAMETERS_MAX:
                    raise sqlite3.OperationalError(f"variable number must be between ?1 and ?{_PARAMETERS_MAX}")
                count = max(count, numbers.setdefault(text, number))

    names = {number: name for name, number in reversed(numbers.items())}
    if keyword == "WITH":
        writes = not words.isdisjoint({"INTO", "UPDATE", "DELETE"})
    else:
        writes = keyword not in _CONTROL | {None, "SELECT", "VALUES", "EXPLAIN", "PRAGMA"}
    return Statement(
        sql[:end],
        keyword,
        tuple(names.get(number) for number in range(1, count + 1)),
        writes,
        has_returning="RETURNING" in words,
        is_rollback=keyword == "ROLLBACK" and "TO" not in words,
    )


_parse_cached = lru_cache(maxsize=128)(_parse)
