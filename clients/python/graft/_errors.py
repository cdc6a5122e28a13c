"""The driver's exceptions, and the mapping from SQLite's result codes to those of `sqlite3`."""

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, NamedTuple, TypeVar

from ._signals import is_from_handler

ERROR = 1
BUSY = 5
INTERRUPT = 9
FULL = 13
CANTOPEN = 14
TOOBIG = 18
CONSTRAINT = 19
MISUSE = 21
AUTH = 23
RANGE = 25
BUSY_SNAPSHOT = 517
CONSTRAINT_FOREIGNKEY = 787

# The primary result codes, starting at 1 (https://sqlite.org/rescode.html).
_PRIMARY = """
    ERROR INTERNAL PERM ABORT BUSY LOCKED NOMEM READONLY INTERRUPT IOERR CORRUPT NOTFOUND FULL CANTOPEN PROTOCOL EMPTY
    SCHEMA TOOBIG CONSTRAINT MISMATCH MISUSE NOLFS AUTH FORMAT RANGE NOTADB
""".split()

# The extended codes that a server returns. The nth name of a primary code has the number `primary + 256 * n`.
_EXTENDED = {
    "ERROR": "MISSING_COLLSEQ RETRY SNAPSHOT",
    "BUSY": "RECOVERY SNAPSHOT TIMEOUT",
    "CORRUPT": "VTAB SEQUENCE INDEX",
    "CONSTRAINT": "CHECK COMMITHOOK FOREIGNKEY FUNCTION NOTNULL PRIMARYKEY TRIGGER UNIQUE VTAB ROWID PINNED DATATYPE",
}

_NAMES = dict(enumerate(_PRIMARY, 1)) | {
    _PRIMARY.index(primary) + 1 + 256 * number: f"{primary}_{name}"
    for primary, names in _EXTENDED.items()
    for number, name in enumerate(names.split(), 1)
}

# Any other code is an OperationalError. That includes NOMEM, which is about the server's memory here.
_CLASSES: dict[str, type[sqlite3.Error]] = {
    **dict.fromkeys(["INTERNAL", "NOTFOUND"], sqlite3.InternalError),
    **dict.fromkeys(["CORRUPT", "NOLFS", "AUTH", "FORMAT", "NOTADB"], sqlite3.DatabaseError),
    **dict.fromkeys(["CONSTRAINT", "MISMATCH"], sqlite3.IntegrityError),
    **dict.fromkeys(["MISUSE", "RANGE"], sqlite3.InterfaceError),
    "TOOBIG": sqlite3.DataError,
}

_Error = TypeVar("_Error", bound=sqlite3.Error)


class Key(NamedTuple):
    """Identifies a write, so that the cluster applies it at most once and can report its outcome."""

    session: int
    number: int


class NetworkError(Exception):
    """The connection has failed, or its peer has violated the protocol. `__cause__` is the system's error, if any."""


class NodeError(Exception):
    """A node didn't serve a request, but another node might."""

    def __init__(self, message: str, *, may_have_run: bool = False, is_temporary: bool = True) -> None:
        super().__init__(message)
        self.may_have_run = may_have_run
        self.is_temporary = is_temporary


class RefusedError(Exception):
    """A node or a proxy has refused a request with an HTTP status, and would refuse it again."""

    def __init__(self, error: sqlite3.Error, *, may_have_run: bool = False) -> None:
        super().__init__(error)
        self.error = error
        self.may_have_run = may_have_run


class TransactionLostError(sqlite3.OperationalError):
    """The transaction was rolled back, for example after a conflict or a failover, and had no effect.

    The connection rejects statements and `commit()` until you call `rollback()`. Then retry the whole transaction.
    """


class UnknownOutcomeError(sqlite3.DatabaseError):
    """A write or commit may have been applied. `Connection.resolve` finds out once the cluster is available.

    This isn't an `OperationalError`, because applications commonly retry those. If an exception of a signal handler,
    such as `KeyboardInterrupt`, interrupts a write's request, this error is that exception's `__cause__`.
    """

    key: Key


class PartialWriteError(sqlite3.DatabaseError):
    """A script, or `executemany` outside a transaction, was interrupted between or during its commits.

    Don't repeat the whole call. The message says how far it got, and `__cause__` is the error of the next step.
    """

    completed: int
    """How many rows, or parts of the script, were committed before that step."""


def with_code(error: _Error, code: int) -> _Error:
    """Adds the attributes `sqlite_errorcode` and `sqlite_errorname`, which `sqlite3` has since Python 3.11."""
    name = _NAMES.get(code) or _NAMES.get(code & 0xFF, "UNKNOWN")
    vars(error).update(sqlite_errorcode=code, sqlite_errorname=f"SQLITE_{name}")
    return error


def code_of(error: BaseException | None) -> int:
    """Returns the primary result code of an exception, or 0 if it has none."""
    return int(getattr(error, "sqlite_errorcode", 0)) & 0xFF


def sqlite_error(code: int, message: str) -> sqlite3.Error:
    """Returns the exception that `sqlite3` raises for an extended result code."""
    return with_code(_CLASSES.get(_NAMES.get(code & 0xFF, ""), sqlite3.OperationalError)(message), code)


def transaction_lost(reason: object, code: int = BUSY_SNAPSHOT) -> TransactionLostError:
    message = f"the transaction was rolled back; call rollback(), then retry the transaction ({reason})"
    return with_code(TransactionLostError(message), code)


def unknown_outcome(key: Key, reason: object) -> UnknownOutcomeError:
    error = UnknownOutcomeError(
        f"the write may have been applied; pass this exception to Connection.resolve() before you retry ({reason})"
    )
    error.key = key
    return with_code(error, ERROR)


def add_unexecuted(error: sqlite3.Error, rows: list[Any], *, is_consumed: bool) -> None:
    """Adds the attribute `unexecuted` to an error of `executemany`. Its message mentions consumed rows."""
    vars(error)["unexecuted"] = rows
    if rows and is_consumed:
        count = "1 row that was" if len(rows) == 1 else f"{len(rows)} rows that were"
        error.args = (f"{error}; this exception's list 'unexecuted' contains {count} read ahead, but didn't run",)


def is_drivers(error: BaseException) -> bool:
    """Whether an exception is the driver's report on a call, and not an interruption of the call."""
    return isinstance(error, sqlite3.Error) and not is_from_handler(error)


@contextmanager
def commit_step(completed: int, count: int, unit: str, *, is_whole_call: bool) -> Iterator[None]:
    """Keeps the advice to retry or resolve one step of a call from being taken as advice for the whole call.

    `completed` counts the call's units, such as rows, that are already committed, and `count` those of this step.
    """
    try:
        yield
    except BaseException as error:
        is_own = is_drivers(error)
        cause = error if is_own else error.__cause__
        if isinstance(cause, UnknownOutcomeError) and not is_whole_call:
            rest = f"the next {count} may have been (pass __cause__ to Connection.resolve()), and no others ran"
        elif completed and is_own and code_of(error) == BUSY:
            rest = "and the others were not"
        else:
            raise
        message = f"the first {completed} {unit} were committed, {rest}; the next step failed: {cause}"
        partial = with_code(PartialWriteError(message), ERROR)
        partial.completed, partial.__cause__ = completed, cause
        if is_own:
            raise partial from cause
        raise error from partial
