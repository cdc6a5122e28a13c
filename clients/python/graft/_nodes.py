"""Chooses the node for each request, and classifies the failures of nodes."""

import random
import ssl
import time

from ._errors import TOOBIG
from ._hrana import Request, Response, read_cursor, read_pipeline, read_rejection
from ._http import NodeConnection, Reply
from ._socket import NetworkError
from ._target import Host, Target
from ._values import Json

_BODY_BYTES_MAX = 96 << 20
_DATABASE_ID = "x-graft-database-id"

# Every response of a node has this header.
_NODE_HEADER = "x-rqlite-version"

# For this many seconds, the search for the leader skips a host that has failed or that isn't the leader.
_SKIP_SECONDS = 30.0

_RENEW = "renew the node's certificate, for example with 'graft init DIRECTORY --cert HOSTS --force'"

# Verification errors that no option of the client can fix, by their codes in OpenSSL's x509_vfy.h.
_CERTIFICATE_ADVICE = {
    10: _RENEW,  # X509_V_ERR_CERT_HAS_EXPIRED
    85: f"Python 3.13 and later require this extension; {_RENEW}",  # X509_V_ERR_MISSING_AUTHORITY_KEY_IDENTIFIER
}

# Forked workers would share the state of the module's generator, and retry in step.
_random = random.SystemRandom()

# The host that responded last, for each list of hosts. New connections start there.
_last_hosts: dict[tuple[Host, ...], Host] = {}


class NodeError(Exception):
    """A node didn't serve a request, but another node might."""

    def __init__(
        self, message: str, *, code: str | None = None, may_have_run: bool = False, is_temporary: bool = True
    ) -> None:
        super().__init__(message)
        self.code = code
        self.may_have_run = may_have_run
        self.is_temporary = is_temporary


class UnavailableError(Exception):
    """No node served a request in time."""


class Retries:
    """The back-off and the deadline of one call. The time counts from the first failure."""

    def __init__(self, target: Target) -> None:
        self._target = target
        self._deadline: float | None = None
        self._failures: list[NodeError] = []
        self._delay = 0.02

    def wait(self, failure: NodeError) -> None:
        """Returns when the next host should be tried, or raises `UnavailableError`. Each host gets one attempt."""
        if self._deadline is None:
            self._deadline = time.monotonic() + self._target.failover_timeout
        self._failures.append(failure)
        if len(self._failures) < len(self._target.hosts):
            return

        failures, self._failures = self._failures, []
        remaining = self._deadline - time.monotonic()
        if remaining <= 0 or not any(each.is_temporary for each in failures):
            raise UnavailableError("; ".join(map(str, failures)))
        time.sleep(min(remaining, self._delay * _random.uniform(0.5, 1)))
        self._delay = min(2 * self._delay, 0.5)


class Nodes:
    """A connection's link to the cluster, through one node at a time."""

    def __init__(self, target: Target) -> None:
        self._target = target
        self._host = _last_hosts.get(target.hosts, target.hosts[0])
        self._connection: NodeConnection | None = None
        self._skipped: dict[Host, float] = {}
        self._has_connected = False
        # Without Accept-Encoding, a proxy may compress the response (RFC 9110, section 12.5.3).
        self._headers = {"Content-Type": "application/json", "Accept-Encoding": "identity"}
        if target.authorization:
            self._headers["Authorization"] = target.authorization
        if target.database:
            self._headers["x-namespace"] = target.database

    @property
    def database_id(self) -> str | None:
        """Distinguishes the database from an earlier or later one with the same name."""
        return self._headers.get(_DATABASE_ID)

    def disconnect(self) -> None:
        connection, self._connection = self._connection, None
        if connection:
            connection.close()

    def send(self, request: Request, fields: Json) -> Response:
        """Sends a request once. After a `NodeError`, the next request goes to the next host."""
        body = request.encode(fields)
        if len(body) > _BODY_BYTES_MAX:
            return Response({"message": "string or blob too big: a request can have 96 MiB", "sqlite_code": TOOBIG})
        try:
            response = self._exchange(request, body)
        except NodeError:
            hosts = self._target.hosts
            self._skipped[self._host] = time.monotonic() + _SKIP_SECONDS
            self._move_to(hosts[(hosts.index(self._host) + 1) % len(hosts)])
            raise
        _last_hosts[self._target.hosts] = self._host
        return response

    def seek_leader(self) -> None:
        """Leaves a follower for a host that may be the leader, where transactions are faster."""
        now = time.monotonic()
        self._skipped[self._host] = now + _SKIP_SECONDS
        if others := [host for host in self._target.hosts if self._skipped.get(host, now) <= now]:
            self._move_to(others[0])

    def _move_to(self, host: Host) -> None:
        self.disconnect()
        self._host = host

    def _connect(self) -> NodeConnection:
        try:
            return NodeConnection(self._host, self._target.tls)
        except NetworkError as error:
            if isinstance(cause := error.__cause__, ssl.SSLCertVerificationError):
                advice = _CERTIFICATE_ADVICE.get(
                    cause.verify_code,
                    "pass the cluster's CA certificate as ca, and use a host name from the node's certificate",
                )
                raise NodeError(f"{self._host}: {cause.verify_message}; {advice}", is_temporary=False) from error
            advice = "; check that the node uses TLS" if isinstance(cause, ssl.SSLError) else ""
            # A wrong address shouldn't keep connect() waiting.
            raise NodeError(f"{self._host}: {error}{advice}", is_temporary=self._has_connected) from error

    def _exchange(self, request: Request, body: bytes) -> Response:
        if self._connection and not self._connection.is_reusable():
            self.disconnect()

        # The connection is put back only after a whole response, so no interruption can leave one for a later request.
        connection, self._connection = self._connection or self._connect(), None
        try:
            reply = connection.post(request.path, self._headers, body)
            if reply.status != 200:
                return self._reject(reply)
            response = read_cursor(reply) if request.is_cursor else read_pipeline(reply)
            if not reply.will_close:
                self._connection = connection
        except NetworkError as error:
            advice = "" if self._has_connected else "; check the port, and the options tls, ca and cert"
            message = f"{self._host}: no valid response ({error}){advice}"
            raise NodeError(message, may_have_run=True, is_temporary=self._has_connected) from error
        finally:
            if self._connection is None:
                connection.close()

        self._has_connected = True
        if database_id := reply.headers.get(_DATABASE_ID):
            self._headers.setdefault(_DATABASE_ID, database_id)
        if response.code == "UNAVAILABLE":
            raise NodeError(f"{self._host}: {response.message}")
        return response

    def _reject(self, reply: Reply) -> Response:
        response = read_rejection(reply)
        message = f"{self._host}: {response.message}"
        if reply.status in (404, 405) and response.code != "NAMESPACE_NOT_FOUND":
            message = (
                f"{self._host} isn't a SQLite server of Graft 0.6.0 or later (HTTP {reply.status}); "
                "check the address, or upgrade the cluster (graft help upgrade)"
            )
            # nginx replaces status 504 with 404 if its error page is missing.
            raise NodeError(message, may_have_run=True, is_temporary=self._has_connected)
        if reply.status == 400 and not (response.code or self._has_connected or self._target.tls):
            raise NodeError(f"{message}; if the node uses TLS, add ca=FILE or tls=true", is_temporary=False)
        is_rejected = response.code == "UNAVAILABLE" or reply.headers.get("x-graft-outcome") == "rejected"
        if reply.status == 429 or (reply.status == 503 and is_rejected):
            raise NodeError(message)
        if reply.status >= 500:
            raise NodeError(message, code=response.code, may_have_run=True)
        # A proxy can report a timeout with any status, such as a redirect to a maintenance page.
        response.may_have_run = _NODE_HEADER not in reply.headers and reply.status != 413
        return response
