"""The SQL functions and collations that an application defines in Python, where the server can't call them."""

import re
import sqlite3

from ._errors import ERROR, sqlite_error

# The protocol's limit for all names together.
_NAMES_BYTES_MAX = 8 << 10

# An extension can't add a collation to these.
_SERVER_COLLATIONS = (b"binary", b"nocase", b"rtrim", b"ef_decimal")

_MISSING = re.compile(r"(?:no such|unknown|number of arguments to) (function|collation)(?: sequence)?:? ([^(;]+)")
_ALTERNATIVES = {
    "function": "compute the value in Python, or load a SQLite extension on the nodes (graft help extensions)",
    "collation": "use a built-in collation such as NOCASE, or store a sort key",
}


class Functions:
    """Libraries define functions that they may never call, so only a statement that calls one fails."""

    def __init__(self) -> None:
        self.encoded = b""
        """The names of the functions, as a request contains them. The server then refuses its own of those names."""
        self._functions: frozenset[tuple[bytes, int]] = frozenset()
        self._collations: set[bytes] = set()

    def set_function(self, name: str, arguments: int, implementation: object) -> None:
        """Adds a function, or removes it if `implementation` is None."""
        function = {(_fold(name), arguments)}
        if not -1 <= arguments <= 1000:
            raise sqlite_error(ERROR, f"the number of arguments must be from -1 to 1000, but was {arguments}")
        functions = self._functions - function if implementation is None else self._functions | function
        names = b"\0".join(sorted({name for name, _ in functions}))
        if (size := len(names)) > _NAMES_BYTES_MAX:
            raise sqlite_error(ERROR, f"the names of a connection's functions can have {_NAMES_BYTES_MAX} bytes")
        length = bytes([size] if size < 128 else [size & 127 | 128, size >> 7])
        self._functions, self.encoded = functions, length + names if functions else b""

    def set_collation(self, name: str, implementation: object) -> None:
        """Adds a collation, or removes it if `implementation` is None."""
        folded = _fold(name)
        if implementation is None:
            self._collations.discard(folded)
        elif not callable(implementation):
            raise TypeError("parameter must be callable")
        elif folded in _SERVER_COLLATIONS:
            # Columns and indexes use a collation without a statement naming it, and SQLite doesn't report that.
            raise sqlite3.NotSupportedError(f"can't replace the collation {name}, because SQL runs on the server")
        else:
            self._collations.add(folded)

    def explain(self, message: str) -> str:
        """Returns the text to append to an error, which is empty unless the server lacks one of the definitions."""
        if not (match := _MISSING.search(message)):
            return ""
        kind, name = match.groups()
        defined = {name for name, _ in self._functions} if kind == "function" else self._collations
        if name.encode().lower() not in defined:
            return ""
        return f"; this {kind} is defined in Python, but SQL runs on the server; {_ALTERNATIVES[kind]}"


def _fold(name: str) -> bytes:
    """Like SQLite, ignores only the case of ASCII letters."""
    if not isinstance(name, str):
        raise TypeError(f"the name must be str, not {type(name).__name__}")
    if "\0" in name:
        raise ValueError("embedded null character")
    return name.encode().lower()
