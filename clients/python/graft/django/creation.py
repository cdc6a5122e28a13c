"""Creates, copies and drops the named databases of Django's test runner, through the HTTP API."""

import http.client
import json
import sys
import uuid
from contextlib import closing
from http import HTTPStatus
from urllib.parse import urlencode

from django.core.exceptions import ImproperlyConfigured
from django.db import OperationalError, connections
from django.db.backends.base.creation import BaseDatabaseCreation

from . import _settings

# The node's time limit for each step. A copy has many steps.
_STEP_TIMEOUT = "60s"
_RESPONSE_SECONDS = 600
_CONNECT_SECONDS = 5


class DatabaseCreation(BaseDatabaseCreation):
    def _create_test_db(self, verbosity: int, autoclobber: bool, keepdb: bool = False) -> str:
        name: str = self._get_test_db_name()
        self._create({"name": name}, autoclobber=autoclobber, keepdb=keepdb)
        return name

    def _clone_test_db(self, suffix: str, verbosity: int, keepdb: bool = False) -> None:
        name = self.get_test_db_clone_settings(suffix)["NAME"]
        self._create({"name": name, "from": self.connection.settings_dict["NAME"]}, autoclobber=True, keepdb=keepdb)

    def _destroy_test_db(self, test_database_name: str, verbosity: int) -> None:
        # Without force, the name stays taken until the database's last writes are archived.
        self._request("DELETE", {"name": test_database_name, "force": "true"}, None)

    def _create(self, fields: dict[str, str], *, autoclobber: bool, keepdb: bool) -> None:
        name = fields["name"]
        self._refuse_real_database(name)
        existing = json.loads(self._request("GET", {}, None))["databases"]
        if any(each["name"].lower() == name.lower() for each in existing):
            if keepdb:
                return
            question = f"The test database '{name}' already exists. Type 'yes' to drop it, or 'no' to cancel: "
            if not autoclobber and input(question) != "yes":
                self.log("Tests canceled.")
                sys.exit(1)
            self._destroy_test_db(name, 0)
        self._request("POST", {}, json.dumps(fields | {"request_id": str(uuid.uuid4())}))

    def _refuse_real_database(self, name: str) -> None:
        """The test runner drops or empties its database. The cluster ignores the letter case of names."""
        own = self.connection.settings_dict
        for alias, other in connections.settings.items():
            is_same_cluster = all(other[key] == own[key] for key in ("ENGINE", "HOST", "PORT"))
            if is_same_cluster and str(other["NAME"]).lower() == name.lower():
                raise ImproperlyConfigured(
                    f"The tests would destroy the database '{other['NAME']}', which is the NAME of '{alias}' in "
                    f"settings.DATABASES. Set TEST['NAME'] of '{self.connection.alias}' to another name."
                )

    def _request(self, method: str, query: dict[str, str], body: str | None) -> bytes:
        """Tries each host in turn. Every request is safe to repeat."""
        target = _settings.target(self.connection.settings_dict)
        path = f"/api/v1/databases?{urlencode(query | {'timeout': _STEP_TIMEOUT})}"
        headers = {"Authorization": target.authorization} if target.authorization else {}
        failures = []
        for host in target.hosts:
            connection = (
                http.client.HTTPSConnection(*host, timeout=_CONNECT_SECONDS, context=target.tls)
                if target.tls
                else http.client.HTTPConnection(*host, timeout=_CONNECT_SECONDS)
            )
            try:
                with closing(connection):
                    connection.connect()
                    connection.sock.settimeout(_RESPONSE_SECONDS)
                    connection.request(method, path, body, headers)
                    response = connection.getresponse()
                    content = response.read()
            except (OSError, http.client.HTTPException) as error:
                failures.append(f"{host}: {error}")
                continue
            if response.status < 300 or (method == "DELETE" and response.status == HTTPStatus.NOT_FOUND):
                return content
            failures.append(f"{host}: HTTP {response.status}: {content.decode(errors='replace').strip()[:500]}")
            if response.status < 500:
                break
        raise OperationalError(
            "can't manage the test databases, which requires a reachable cluster and an account with the admin "
            f"permission: {'; '.join(failures)}"
        )
