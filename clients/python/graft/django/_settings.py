"""Translates an entry of Django's `DATABASES` to the arguments of the driver."""

import re
from collections.abc import Mapping
from typing import Any
from urllib.parse import quote

from django.core.exceptions import ImproperlyConfigured

from .. import _target

_ACCESS_OPTIONS = ("host", "user", "password", "token", "tls", "ca", "cert", "key")


def url(settings: Mapping[str, Any]) -> str:
    name = settings["NAME"]
    if not isinstance(name, str) or not name or "/" in name:
        raise ImproperlyConfigured(
            "NAME in settings.DATABASES must be the name of a database in the Graft cluster, such as 'default'. "
            "List the nodes in HOST."
        )
    return f"graft:///{quote(name)}"


def options(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the driver's options that `HOST`, `PORT`, `USER` and `PASSWORD` stand for."""
    hosts = [host.strip() for host in (settings["HOST"] or "127.0.0.1").split(",")]
    if port := settings["PORT"]:
        hosts = [host if re.search(r":\d+$", host) else f"{host}:{port}" for host in hosts]
    return {"host": ",".join(hosts), "user": settings["USER"], "password": settings["PASSWORD"]}


def target(settings: Mapping[str, Any]) -> _target.Target:
    """Returns the hosts and credentials for a client other than the driver."""
    given = {name: value for name, value in settings["OPTIONS"].items() if name in _ACCESS_OPTIONS}
    return _target.parse(url(settings), options(settings) | given)
