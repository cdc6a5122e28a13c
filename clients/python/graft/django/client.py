"""`manage.py dbshell`, which runs `graft sql`."""

import os
from collections.abc import Iterable, Mapping
from typing import Any

from django.db.backends.base.client import BaseDatabaseClient

from . import _settings


class DatabaseClient(BaseDatabaseClient):
    executable_name = "graft"

    @classmethod
    def settings_to_cmd_args_env(
        cls, settings_dict: Mapping[str, Any], parameters: Iterable[str]
    ) -> tuple[list[str], dict[str, str]]:
        target = _settings.target(settings_dict)
        options = _settings.options(settings_dict) | settings_dict["OPTIONS"]
        arguments = [cls.executable_name, "sql", "--cluster", ",".join(map(str, target.hosts))]
        arguments += ["--database", settings_dict["NAME"]]
        for name in ("ca", "cert", "key"):
            if path := options.get(name):
                arguments += [f"--{name}", os.fspath(path)]
        if target.tls and not options.get("ca"):
            arguments.append("--tls")

        # Other users of the machine can see a process's arguments, but not its environment.
        environment = {}
        if options["user"]:
            environment = {"GRAFT_USER": options["user"], "GRAFT_PASSWORD": options["password"]}
        elif target.authorization:
            environment = {"GRAFT_TOKEN": target.authorization.removeprefix("Bearer ")}
        return [*arguments, *parameters], environment
