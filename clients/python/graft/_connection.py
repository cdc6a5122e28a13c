"""The DB-API connection."""

from __future__ import annotations

import importlib
import sqlite3
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NoReturn, TypeVar, cast, overload

from . import _target
from ._client import Client
from ._cursor import Cursor
from ._errors import UnknownOutcomeError
from ._executor import Executor

LEGACY_TRANSACTION_CONTROL = -1

_Connection = TypeVar("_Connection", bound="Connection")
_Cursor = TypeVar("_Cursor", bound=Cursor)


def connect(database: str, *arguments: Any, **options: Any) -> Connection:
    """Connects to a cluster. Takes the arguments of `Connection`, and returns an instance of `factory`."""
    factory: Callable[..., Connection] = arguments[4] if len(arguments) > 4 else options.get("factory", Connection)
    return factory(database, *arguments, **options)


def _unsupported(name: str, alternative: str, *, can_remove: bool = False) -> Callable[..., None]:
    def method(self: Connection, *arguments: object, **options: object) -> None:
        self._check()
        if not (can_remove and arguments and not arguments[0]):
            raise sqlite3.NotSupportedError(f"{name}() isn't supported, because SQL runs on the server; {alternative}")

    method.__name__ = name
    method.__doc__ = f"Raises `NotSupportedError`. Instead, {alternative}."
    return method


class Connection:
    """A connection to a Graft cluster, like `sqlite3.Connection`.

    `database` is a URL such as `graft://user:password@node1:8080,node2:8080/shop?ca=ca.pem`. The URL's options can
    also be keyword arguments: `host`, `user`, `password`, `token`, `tls`, `ca`, `cert`, `key`, `failover_timeout`,
    `query_timeout`, `consistency` and `foreign_keys`. `timeout` limits the wait for the write lock, in seconds.
    `cached_statements` and `uri` are ignored.
    """

    Warning = sqlite3.Warning
    Error = sqlite3.Error
    InterfaceError = sqlite3.InterfaceError
    DatabaseError = sqlite3.DatabaseError
    DataError = sqlite3.DataError
    OperationalError = sqlite3.OperationalError
    IntegrityError = sqlite3.IntegrityError
    InternalError = sqlite3.InternalError
    ProgrammingError = sqlite3.ProgrammingError
    NotSupportedError = sqlite3.NotSupportedError

    _executor: Executor | None = None

    def __init__(
        self,
        database: str,
        timeout: float = 5.0,
        detect_types: int = 0,
        isolation_level: str | None = "",
        check_same_thread: bool = True,
        factory: object = None,
        cached_statements: int = 128,
        uri: bool = False,
        *,
        autocommit: bool | int = LEGACY_TRANSACTION_CONTROL,
        **options: Any,
    ) -> None:
        self._executor = None
        client = Client(_target.parse(database, options), timeout)
        executor = Executor(client)
        executor.isolation_level = parse_isolation_level(isolation_level)
        executor.autocommit = _parse_autocommit(autocommit)
        client.open()

        self.row_factory: Callable[..., Any] | None = None
        self.text_factory: Callable[[bytes], Any] = str
        self._detect_types = detect_types
        self._thread = threading.get_ident() if check_same_thread else None
        self._executor = executor
        self._is_closed = False

    @property
    def in_transaction(self) -> bool:
        """Whether a transaction is open. A lost transaction counts as open until `rollback()`."""
        return self._check(any_thread=True).in_transaction

    @property
    def total_changes(self) -> int:
        return int(Cursor(self).execute("SELECT total_changes()").fetchone()[0])

    @property
    def isolation_level(self) -> str | None:
        """The kind of `BEGIN` that precedes a write, or None to commit each statement."""
        return self._check(any_thread=True).isolation_level

    @isolation_level.setter
    def isolation_level(self, value: str | None) -> None:
        self._check().set_isolation_level(parse_isolation_level(value))

    @property
    def autocommit(self) -> bool | int:
        """The transaction control of Python 3.12's `sqlite3`, available here in all versions."""
        value = self._check().autocommit
        return LEGACY_TRANSACTION_CONTROL if value is None else value

    @autocommit.setter
    def autocommit(self, value: bool | int) -> None:
        self._check().set_autocommit(_parse_autocommit(value))

    @overload
    def cursor(self) -> Cursor: ...
    @overload
    def cursor(self, factory: Callable[[Any], _Cursor]) -> _Cursor: ...
    def cursor(self, factory: Callable[[Any], Cursor] = Cursor) -> Cursor:
        self._check()
        cursor = factory(self)
        if not issubclass(type(cursor), Cursor):
            raise TypeError(f"factory must return a cursor, not {type(cursor).__name__}")
        if self.row_factory is not None:
            cursor.row_factory = self.row_factory
        return cursor

    def execute(self, sql: str, parameters: Any = (), /) -> Cursor:
        return self.cursor().execute(sql, parameters)

    def executemany(self, sql: str, parameters: Iterable[Any], /) -> Cursor:
        return self.cursor().executemany(sql, parameters)

    def executescript(self, script: str, /) -> Cursor:
        return self.cursor().executescript(script)

    def commit(self) -> None:
        """Commits the transaction exactly once, also across a failover."""
        self._check().commit()

    def rollback(self) -> None:
        """Rolls back the transaction. Succeeds even if the cluster is unreachable.

        Doesn't undo a commit that was interrupted or has an unknown outcome; see `resolve`.
        """
        self._check().rollback()

    def resolve(self, error: UnknownOutcomeError) -> bool:
        """Returns whether the write or commit that raised `error` succeeded. If not, it never will.

        Any connection to the same database can resolve the write, for at least 30 minutes. Raises
        `UnknownOutcomeError` again while the cluster is unavailable.
        """
        return self._check().resolve(error.key)

    def close(self) -> None:
        """Rolls back the open transaction, if any, and closes the connection."""
        if self._executor is None or not self._is_closed:
            self._check().close()
            self._is_closed = True

    def iterdump(self, **options: Any) -> Iterator[str]:
        """Returns the database as SQL. For a consistent dump while others write, call this in a transaction."""
        self._check()
        # The implementation of sqlite3 is plain Python that needs only a cursor.
        return cast(Iterator[str], importlib.import_module("sqlite3.dump")._iterdump(self, **options))

    def set_trace_callback(self, trace_callback: Callable[[str], object] | None) -> None:
        """Calls a function with each statement that the driver sends, without the values of its parameters."""
        self._check().trace = trace_callback

    def create_function(self, name: str, narg: int, func: object, *, deterministic: bool = False) -> None:
        """Records the name. SQL runs on the server, so a statement that calls the function fails.

        That includes a function that the server has too, because its results may differ. None removes the definition.
        """
        self._check().functions.set_function(name, narg, func)

    def create_aggregate(self, name: str, n_arg: int, aggregate_class: object) -> None:
        """See `create_function`."""
        self._check().functions.set_function(name, n_arg, aggregate_class)

    def create_window_function(self, name: str, num_params: int, aggregate_class: object, /) -> None:
        """See `create_function`."""
        self._check().functions.set_function(name, num_params, aggregate_class)

    def create_collation(self, name: str, callable: object, /) -> None:
        """Records the name, so that a statement that uses the collation fails. Can't replace a built-in collation."""
        self._check().functions.set_collation(name, callable)

    load_extension = _unsupported("load_extension", "load the extension on the nodes (graft help extensions)")
    enable_load_extension = _unsupported(
        "enable_load_extension", "load the extension on the nodes (graft help extensions)", can_remove=True
    )
    set_authorizer = _unsupported("set_authorizer", "use an account with table permissions", can_remove=True)
    set_progress_handler = _unsupported("set_progress_handler", "use 'graft cancel'", can_remove=True)
    interrupt = _unsupported("interrupt", "use 'graft cancel'")
    backup = _unsupported("backup", "use 'graft backup'")
    serialize = _unsupported("serialize", "use 'graft backup'")
    deserialize = _unsupported("deserialize", "use 'graft restore'")
    blobopen = _unsupported("blobopen", "read part of a blob with substr(), and write it with UPDATE")
    getlimit = _unsupported("getlimit", "see 'graft help limits'")
    setlimit = _unsupported("setlimit", "see 'graft help limits'")
    getconfig = _unsupported("getconfig", "use a pragma")
    setconfig = _unsupported("setconfig", "use a pragma")

    def __enter__(self: _Connection) -> _Connection:
        self._check()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: object, traceback: object) -> None:
        """Commits, or rolls back if the block or the commit fails. Doesn't close the connection."""
        if kind is not None:
            self.rollback()
            return
        try:
            self.commit()
        except BaseException:
            self.rollback()
            raise

    def __reduce__(self) -> NoReturn:
        # A copy would use the same keys for different writes.
        raise TypeError(f"cannot pickle {type(self).__name__!r} object")

    def _check(self, any_thread: bool = False) -> Executor:
        if self._executor is None:
            raise sqlite3.ProgrammingError("Base Connection.__init__ not called.")
        if not any_thread and self._thread not in (None, threading.get_ident()):
            raise sqlite3.ProgrammingError(
                "SQLite objects created in a thread can only be used in that same thread. The object was created in "
                f"thread id {self._thread} and this is thread id {threading.get_ident()}."
            )
        if self._is_closed:
            raise sqlite3.ProgrammingError("Cannot operate on a closed database.")
        return self._executor


def parse_isolation_level(value: object) -> str | None:
    if value is None:
        return None
    if not isinstance(value, str):
        raise TypeError("isolation_level must be str or None")
    level = str.upper(value)
    if level not in ("", "DEFERRED", "IMMEDIATE", "EXCLUSIVE"):
        raise ValueError("isolation_level string must be '', 'DEFERRED', 'IMMEDIATE', or 'EXCLUSIVE'")
    return level


def _parse_autocommit(value: object) -> bool | None:
    if isinstance(value, bool):
        return value
    if value != LEGACY_TRANSACTION_CONTROL:
        raise ValueError("autocommit must be True, False, or sqlite3.LEGACY_TRANSACTION_CONTROL")
    return None
