"""The connection URL."""

import base64
import os
import re
import ssl
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, unquote

from ._errors import CANTOPEN, sqlite_error
from ._signals import is_from_handler

_FORMAT = "graft://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]...][/DATABASE][?OPTION=VALUE&...]"
_URL = re.compile(r"graft://(?:([^:/?]*)(?::([^/?]*))?@)?([^/?@]*)(?:/([^?]*))?(?:\?(.*))?", re.DOTALL)
_HOST = re.compile(r"(?:\[([0-9A-Fa-f:.]+)\]|([\w-]{1,63}(?:\.[\w-]{1,63})*\.?))(?::(\d{1,5}))?", re.ASCII)
_OPTIONS = "host user password token tls ca cert key failover_timeout query_timeout consistency foreign_keys".split()
_QUERY_SECONDS_MAX = 600
_BOOLEANS = {"on": True, "true": True, "1": True, "off": False, "false": False, "0": False}


class Host(NamedTuple):
    name: str
    port: int

    def __str__(self) -> str:
        return f"[{self.name}]:{self.port}" if ":" in self.name else f"{self.name}:{self.port}"


@dataclass(frozen=True)
class Target:
    """The cluster and database to connect to, and the credentials."""

    hosts: tuple[Host, ...]
    database: str | None
    authorization: str | None = field(repr=False)
    failover_timeout: float
    query_timeout: float | None = field(compare=False)
    uses_lease: bool = field(compare=False)
    foreign_keys: bool = field(compare=False)
    tls: ssl.SSLContext | None = field(compare=False)


def parse(url: object, overrides: dict[str, Any]) -> Target:
    """Parses a URL, whose options the keyword arguments of `connect` override.

    Messages never quote the URL or a host, because a mistyped URL can have its password in any part.
    """
    if unknown := overrides.keys() - _OPTIONS:
        raise TypeError(f"connect() got an unexpected keyword argument {min(unknown)!r}")
    match = _URL.fullmatch(url) if isinstance(url, str) else None
    if match is None:
        raise _invalid(f"expected a URL of the form {_FORMAT}, with special characters percent-encoded")

    user, password, authority, path, query = match.groups("")
    hosts = [authority] if authority else []
    options: dict[str, Any] = {"user": unquote(user), "password": unquote(password)}
    for name, value in parse_qsl(query, keep_blank_values=True):
        if name in ("database", "db", "dbname"):
            raise _invalid(
                f"the database's name belongs in the path, as in graft://HOST/NAME, not in the option {name}"
            )
        if name not in _OPTIONS or not value:
            # Any other name could be the end of a password that contains '&'.
            option = f"the option {name}" if name in (*_OPTIONS, "ssl", "sslmode", "timeout") else "an option"
            raise _invalid(f"{option} is empty or unknown; the URL's options are {', '.join(_OPTIONS)}")
        if name == "host":
            hosts.append(value)
        else:
            options[name] = value
    if overrides.get("ca", "") is None and not {"ca", "tls"} & options.keys() and overrides.get("tls") is None:
        # An unset variable in ca=os.environ.get(...) must not send the credentials unencrypted.
        raise _invalid("ca is None; pass tls=False to connect without TLS")
    options |= {name: value for name, value in overrides.items() if value is not None}

    # An empty variable in f"graft://host/{tenant}" must not select the default database.
    database = None if match[4] is None else unquote(path)
    if database == "":
        raise _invalid("the database name after '/' is empty; name a database, or omit '/' for the default one")
    if database is not None and not re.fullmatch(r"[\w.-]+", database, re.ASCII):
        raise _invalid("the database name must consist of letters, digits, '_', '-' and '.'")
    if (foreign_keys := _BOOLEANS.get(str(options.get("foreign_keys", False)).lower())) is None:
        raise _invalid("foreign_keys must be on or off")
    if (consistency := str(options.get("consistency", "linearizable")).lower()) not in ("linearizable", "lease"):
        raise _invalid("consistency must be linearizable or lease")
    query_timeout = _parse_seconds("query_timeout", options["query_timeout"]) if "query_timeout" in options else None
    if query_timeout is not None and not 0 < query_timeout <= _QUERY_SECONDS_MAX:
        raise _invalid(f"query_timeout must be above 0 and at most {_QUERY_SECONDS_MAX} seconds")

    return Target(
        _parse_hosts(options.get("host") or ",".join(hosts)),
        database,
        _authorization(options["user"], options["password"], options.get("token")),
        _parse_seconds("failover_timeout", options.get("failover_timeout", 30)),
        query_timeout,
        consistency == "lease",
        foreign_keys,
        _create_tls_context(options),
    )


def _invalid(reason: str) -> Exception:
    return sqlite_error(CANTOPEN, f"unable to open database: {reason}")


def _parse_hosts(text: str) -> tuple[Host, ...]:
    hosts: list[Host] = []
    port = 8080

    # A host without a port uses that of the next host, because SQLAlchemy's URLs allow only one port: a,b,c:4001.
    for each in reversed(text.split(",")):
        match = _HOST.fullmatch(each)
        if match is None or not 0 < (port := int(match[3] or port)) < 65536:
            raise _invalid("hosts must have the form HOST[:PORT], separated by commas")
        hosts.insert(0, Host(match[1] or match[2], port))
    return tuple(dict.fromkeys(hosts))


def _parse_seconds(name: str, value: str | float) -> float:
    try:
        if float(value) >= 0:
            return float(value)
    except ValueError as error:
        if is_from_handler(error):
            raise
    raise _invalid(f"{name} must be a non-negative number of seconds")


def _authorization(user: str, password: str, token: str | None) -> str | None:
    if user and token is not None:
        raise _invalid("pass either a user and a password, or a token, but not both")
    if user:
        return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
    if token is None and not password:
        return None

    # A password without a user is a token. SQLAlchemy hides that part of a URL in its logs.
    token = (password if token is None else token).strip()
    if not re.fullmatch(r"[!-~]+", token):
        raise _invalid("the token is empty or contains invalid characters")
    return f"Bearer {token}"


def _create_tls_context(options: dict[str, Any]) -> ssl.SSLContext | None:
    files = {name: os.fspath(options[name]) for name in ("ca", "cert", "key") if name in options}
    uses_tls = _BOOLEANS.get(str(options.get("tls", bool(files))).lower())
    if uses_tls is None or (files and not uses_tls):
        raise _invalid("tls must be true or false, and can't be false with ca, cert or key")
    if "key" in files and "cert" not in files:
        raise _invalid("key requires cert")
    if not uses_tls:
        return None

    try:
        context = ssl.create_default_context(cafile=files.get("ca"))
        if "cert" in files:
            context.load_cert_chain(files["cert"], files.get("key"))
    except OSError as error:
        if is_from_handler(error):
            raise
        raise _invalid(f"can't load {' or '.join(map(str, files.values()))}: {error}") from error
    return context
