"""Write sessions, which number a connection's writes so that the cluster applies each at most once."""

import os
import time
from collections.abc import Hashable

from ._errors import Key
from ._signals import is_from_handler

# The cluster keeps a session for an hour after its last write. Half of that remains for resolving the write.
_USE_SECONDS = 30 * 60


class Session:
    """Serves one request at a time, because using a number discards the results of the lower ones."""

    def __init__(self, identifier: int, last_number: int) -> None:
        self.identifier = identifier
        self._number = last_number
        self._process = os.getpid()
        self._expiry = time.monotonic() + _USE_SECONDS

    @property
    def is_usable(self) -> bool:
        # The cluster would take the writes of a forked child for repeats of its parent's. No hook can replace this
        # check, because a program that embeds Python, such as uWSGI, can fork without running the hooks.
        return self._process == os.getpid() and time.monotonic() < self._expiry

    def next_key(self) -> Key:
        self._number += 1
        return Key(self.identifier, self._number)


# Opening a session is a replicated write, so connections reuse those of closed connections. The operations on this
# pool are atomic without a lock, which a finalizer or a forked child couldn't take safely.
_idle: dict[Hashable, list[Session]] = {}


def acquire(database: Hashable) -> Session | None:
    try:
        while not (session := _idle[database].pop()).is_usable:
            pass
    except LookupError as error:
        if is_from_handler(error):
            raise
        return None
    return session


def release(database: Hashable, session: Session) -> None:
    for other, sessions in _idle.copy().items():
        if not any(each.is_usable for each in sessions.copy()):
            _idle.pop(other, None)
    _idle.setdefault(database, []).append(session)
