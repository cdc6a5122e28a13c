"""The back-off and the deadline of a request."""

import random
import time

from ._errors import NodeError
from ._target import Target

# Forked workers would share the state of the module's generator, and retry in step.
_random = random.SystemRandom()


class Retries:
    """Tries the hosts in rounds, and pauses between them. The time counts from the first failure."""

    def __init__(self, target: Target) -> None:
        self.has_given_up = False
        self._hosts = len(target.hosts)
        self._deadline = time.monotonic() + target.failover_timeout
        # The messages of this round. The exceptions' tracebacks would keep the connection alive.
        self._messages: list[str] = []
        self._is_temporary = False
        self._has_lost_response = False
        self._delay = 0.02

    @property
    def summary(self) -> str:
        return "; ".join(self._messages)

    def next_delay(self, failure: NodeError) -> float | None:
        """Returns the seconds to wait before the next attempt, or None to give up."""
        # Only another attempt can find the outcome, so each host gets one even if the time is up.
        if failure.may_have_run and failure.is_temporary and not self._has_lost_response:
            self._has_lost_response = True
            self._messages.clear()
            return 0

        self._messages.append(str(failure))
        self._is_temporary |= failure.is_temporary
        if len(self._messages) < self._hosts:
            return 0
        remaining = self._deadline - time.monotonic()
        if remaining <= 0 or not self._is_temporary:
            self.has_given_up = True
            return None

        delay = min(remaining, self._delay * _random.uniform(0.5, 1))
        self._messages.clear()
        self._is_temporary = False
        self._delay = min(2 * self._delay, 0.5)
        return delay
