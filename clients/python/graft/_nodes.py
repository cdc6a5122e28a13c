"""Chooses the node for each request, and classifies the failures of nodes."""

import copy
import json
import ssl
import time

from ._errors import AUTH, CANTOPEN, ERROR, TOOBIG, NetworkError, NodeError, RefusedError, sqlite_error
from ._frames import MAY_HAVE_RUN, RESEND, Frame
from ._http import Reply
from ._signals import is_from_handler
from ._target import Host, Target
from ._transport import StatusError, Transport

_DATABASE_ID = "x-graft-database-id"

# Every HTTP response of a node has this header.
_NODE_HEADER = "x-rqlite-version"

# The result codes for the statuses with which a request fails instead of being resent.
_REFUSALS = {400: ERROR, 401: AUTH, 403: AUTH, 413: TOOBIG, 421: ERROR}

# For this many seconds, the search for the leader skips a host that has failed or that isn't the leader.
_SKIP_SECONDS = 30.0

_RENEW = "renew the node's certificate, for example with 'graft init DIRECTORY --cert HOSTS --force'"

# Verification errors that no option of the client can fix, by their codes in OpenSSL's x509_vfy.h.
_CERTIFICATE_ADVICE = {
    10: _RENEW,  # X509_V_ERR_CERT_HAS_EXPIRED
    85: f"Python 3.13 and later require this extension; {_RENEW}",  # X509_V_ERR_MISSING_AUTHORITY_KEY_IDENTIFIER
}

# The host that accepted a connection last, for each list of hosts. New connections start there.
_last_hosts: dict[tuple[Host, ...], Host] = {}


class Nodes:
    """A connection's link to the cluster, through one node at a time."""

    def __init__(self, target: Target) -> None:
        self._target = target
        self._host = _last_hosts.get(target.hosts, target.hosts[0])
        self._hosts_by_address = {str(host).encode(): host for host in target.hosts}
        self._transport: Transport | None = None
        self._has_connected = False
        self._has_posted = False
        self._refuses_upgrade = False
        # When the search for the leader may return to a host.
        self._failed: dict[Host, float] = {}
        self._followers: dict[Host, float] = {}
        self._headers: dict[str, str] = {}
        if target.authorization:
            self._headers["Authorization"] = target.authorization
        if target.database:
            self._headers["x-namespace"] = target.database

    @property
    def database_id(self) -> str | None:
        """Distinguishes the database from an earlier or later one with the same name."""
        return self._headers.get(_DATABASE_ID)

    @property
    def may_have_transaction(self) -> bool:
        """A transaction ends with its socket, unless a `POST` began it."""
        return self._transport is not None or self._has_posted

    @property
    def ready_transport(self) -> Transport | None:
        """The upgraded socket that the next `exchange` will use, if it is already open."""
        transport = self._transport
        return transport if transport and transport.is_upgraded and transport.is_reusable() else None

    def copy(self) -> "Nodes":
        """Returns a link to the same database with a socket of its own."""
        other = copy.copy(self)
        other._transport = None
        return other

    def disconnect(self) -> None:
        transport, self._transport = self._transport, None
        if transport:
            transport.close()

    def exchange(self, frame: bytes, skips_check: bool = False) -> Frame:
        """Sends a request once. After a `NodeError`, the next request goes to the next host.

        `skips_check` saves the system call that detects a closed socket before the request is sent.
        """
        # The transport is put back only after a whole response, so no interruption can leave one for a later request.
        transport, self._transport = self._transport, None
        is_new = False
        try:
            try:
                if transport is None or not ((skips_check and transport.is_upgraded) or transport.is_reusable()):
                    if transport:
                        transport.close()
                    transport, is_new = self._connect(), True
                response = transport.exchange(frame)
            except StatusError as error:
                raise self._classify(error.reply, error.body) from None
            except NetworkError as error:
                raise self._no_response(error, may_have_run=True) from error
            if response.action == RESEND:
                raise NodeError(f"{self._host}: {response.message}", may_have_run=bool(response.flags & MAY_HAVE_RUN))
            if is_new:
                self._remember(transport)
            self._transport = transport
            return response
        except NodeError:
            hosts = self._target.hosts
            self._failed[self._host] = time.monotonic() + _SKIP_SECONDS
            self._move_to(hosts[(hosts.index(self._host) + 1) % len(hosts)])
            raise
        finally:
            if self._transport is None and transport:
                transport.close()

    def seek_leader(self, address: bytes) -> None:
        """Leaves a follower for a host that may be the leader, where statements are faster.

        The follower's address for the leader is only a hint. The driver connects to no host outside the URL.
        """
        now = time.monotonic()
        self._followers[self._host] = now + _SKIP_SECONDS
        if leader := self._hosts_by_address.get(address):
            hosts = [leader]
        else:
            hosts = [host for host in self._target.hosts if self._followers.get(host, now) <= now]
        if hosts := [host for host in hosts if host != self._host and self._failed.get(host, now) <= now]:
            self._move_to(hosts[0])

    def _move_to(self, host: Host) -> None:
        self.disconnect()
        self._host, self._refuses_upgrade = host, False

    def _remember(self, transport: Transport) -> None:
        """Records what the first response on a new transport has shown."""
        self._has_connected = True
        self._refuses_upgrade = not transport.is_upgraded
        self._has_posted |= self._refuses_upgrade
        _last_hosts[self._target.hosts] = self._host
        if database_id := transport.response_headers.get(_DATABASE_ID):
            self._headers.setdefault(_DATABASE_ID, database_id)

    def _connect(self) -> Transport:
        """Returns an upgraded socket, or else one for `POST` requests."""
        transport = self._open()
        if self._refuses_upgrade:
            return transport
        try:
            transport.upgrade()
            return transport
        except NetworkError as error:
            raise self._no_response(error, may_have_run=False) from error
        except StatusError as error:
            # A node's own refusal stands. A POST would count as a second failed login, or begin a transaction on a
            # node that is stopping.
            if error.reply.status != 426 and _NODE_HEADER in error.reply.headers:
                raise
        finally:
            if not transport.is_upgraded:
                transport.close()
        return self._open()

    def _open(self) -> Transport:
        try:
            return Transport(self._host, self._target.tls, self._headers)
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

    def _no_response(self, error: NetworkError, *, may_have_run: bool) -> NodeError:
        advice = "" if self._has_connected else "; check the port, and the options tls, ca and cert"
        message = f"{self._host}: no valid response ({error}){advice}"
        return NodeError(message, may_have_run=may_have_run, is_temporary=self._has_connected)

    def _classify(self, reply: Reply, body: bytes) -> NodeError | RefusedError:
        """Interprets an HTTP response without frames, which can also come from a proxy."""
        status, is_from_node = reply.status, _NODE_HEADER in reply.headers
        code, message = _read_error(reply, body)
        if code in ("NAMESPACE_NOT_FOUND", "INVALID_NAMESPACE"):
            return RefusedError(sqlite_error(CANTOPEN, message))
        if status in (404, 405):
            message = (
                f"{self._host} runs Graft 0.6.0 or earlier, or isn't a SQLite server (HTTP {status}); "
                "upgrade the nodes first (graft help upgrade), or check the address"
            )
            # nginx replaces status 504 with 404 if its error page is missing.
            return NodeError(message, may_have_run=not is_from_node, is_temporary=self._has_connected)
        if status == 400 and not (code or self._has_connected or self._target.tls):
            return NodeError(
                f"{self._host}: {message}; if the node uses TLS, add ca=FILE or tls=true", is_temporary=False
            )
        if status == 401 and is_from_node and self._target.authorization:
            # A named database has its own accounts, and a node doesn't reveal whether a database exists.
            name = self._target.database
            message += f" for the database {name}" if name else " for the default database; the URL names no other"
        if status in _REFUSALS:
            # A proxy can also refuse the response of a request that it has forwarded.
            may_have_run = not is_from_node and status != 413
            return RefusedError(sqlite_error(_REFUSALS[status], message), may_have_run=may_have_run)
        is_rejected = status == 429 or (status == 503 and reply.headers.get("x-graft-outcome") == "rejected")
        is_temporary = self._has_connected or is_rejected or status >= 500
        return NodeError(f"{self._host}: {message}", may_have_run=not is_rejected, is_temporary=is_temporary)


def _read_error(reply: Reply, body: bytes) -> tuple[object, str]:
    """Returns the code, if any, and the message of an HTTP error."""
    text = body.decode(errors="replace").strip()
    try:
        fields = json.loads(text)
    except ValueError as error:
        if is_from_handler(error):
            raise
        fields = None
    if isinstance(fields, dict) and (message := fields.get("message") or fields.get("error")):
        return fields.get("code"), str(message)
    return None, f"HTTP {reply.status} {reply.reason}: {text[:200]}"
