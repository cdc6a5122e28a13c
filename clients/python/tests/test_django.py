"""The Django backend, and the server's functions beside Django's own."""

import os
import random
import sqlite3
import subprocess
import sys
from contextlib import closing
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from cluster import HANG_LIMIT, ROOT, Cluster, prepared, run
from django.core.exceptions import ImproperlyConfigured
from django.db.backends.sqlite3 import _functions

import graft
from graft.django.client import DatabaseClient

SETTINGS = {"NAME": "shop", "HOST": "a, b:1", "PORT": 2, "USER": "", "PASSWORD": "", "OPTIONS": {}}

# Their rules from 1975 to 2020 are the same in all recent releases of tzdata.
ZONES = ["UTC", "Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Kathmandu"]
DATE_PARTS = ["year", "quarter", "month", "week", "day"]
TIME_PARTS = ["hour", "minute", "second"]


def site_variables(hosts: str, database: str) -> dict[str, str]:
    return os.environ | {
        "DJANGO_SETTINGS_MODULE": "django_site.settings",
        "PYTHONPATH": str(ROOT / "clients/python"),
        "SITE_HOST": hosts,
        "SITE_DATABASE": database,
    }


@pytest.mark.parametrize("environment", ["python", pytest.param("python-latest", marks=pytest.mark.long)])
def test_the_test_runner_creates_copies_and_drops_its_databases(node: Cluster, environment: str) -> None:
    # The first host is down, and an earlier run has left its database behind.
    node.create_database("test_site")
    variables = site_variables(f"{node.reserve_address()},{node.hosts[0]}", "site")
    command = "-m", "django", "test", "django_site", "--parallel", "2", "--noinput"

    output = run(prepared(environment) / "env/bin/python", *command, cwd=Path(__file__).parent, env=variables)

    assert "Found 8 test(s)" in output
    assert "test_site" not in node.command("database", "list", "-c", node.hosts[0])


def test_the_test_runner_refuses_the_real_database(db: graft.Connection, node: Cluster, database: str) -> None:
    variables = site_variables(node.hosts[0], database) | {"SITE_TEST_DATABASE": database.upper()}
    command = sys.executable, "-m", "django", "test", "django_site", "--noinput"

    result = subprocess.run(command, cwd=Path(__file__).parent, env=variables, capture_output=True, timeout=HANG_LIMIT)

    assert b"The tests would destroy the database" in result.stderr
    assert db.execute("SELECT count(*) FROM t").fetchone() == (0,)


def test_dbshell_passes_credentials_only_in_the_environment() -> None:
    account = SETTINGS | {"USER": "ann", "PASSWORD": "secret", "OPTIONS": {"tls": True, "timeout": 9}}

    arguments, environment = DatabaseClient.settings_to_cmd_args_env(account, ["SELECT 1"])

    assert arguments == ["graft", "sql", "--cluster", "a:2,b:1", "--database", "shop", "--tls", "SELECT 1"]
    assert environment == {"GRAFT_USER": "ann", "GRAFT_PASSWORD": "secret"}


@pytest.mark.parametrize("name", ["", "/srv/db.sqlite3", Path("db.sqlite3"), "graft://host/shop"])
def test_a_name_that_is_no_database_is_an_error(name: object) -> None:
    with pytest.raises(ImproperlyConfigured, match="name of a database"):
        DatabaseClient.settings_to_cmd_args_env(SETTINGS | {"NAME": name}, [])


def draw_calls(draw: random.Random) -> list[tuple[Any, ...]]:
    def draw_time() -> datetime:
        # Clocks change in these months and hours, and ISO years around New Year.
        month = datetime(draw.randint(1975, 2020), draw.choice([1, 3, 4, 10, 11]), 1, draw.randint(0, 7))
        seconds = draw.randrange(3600) + draw.choice([0, draw.random()])
        return month + timedelta(days=draw.randint(-4, 30), seconds=seconds)

    at, other = draw_time(), draw_time()
    zones = draw.choice([(None, None), (draw.choice([*ZONES, "UTC-03:30", "+05"]), draw.choice(ZONES))])
    duration = draw.choice([0, draw.randint(-(10**12), 10**12), draw.randint(-2, 2) * 86_400_000_000])
    text, fill = ("".join(draw.choices("aé€😀", k=draw.randrange(size))) for size in (40, 4))
    extracted = [*DATE_PARTS, "iso_year", "week_day", "iso_week_day"]
    return [
        ("django_date_extract", draw.choice(extracted), str(at.date())),
        ("django_datetime_extract", draw.choice(extracted + TIME_PARTS), str(at), *zones),
        ("django_time_extract", draw.choice(TIME_PARTS), str(at.time())),
        ("django_date_trunc", draw.choice(DATE_PARTS), str(at), *zones),
        ("django_datetime_trunc", draw.choice(DATE_PARTS + TIME_PARTS), str(at), *zones),
        ("django_time_trunc", draw.choice(TIME_PARTS), str(draw.choice([at, at.time()])), *zones),
        ("django_datetime_cast_date", draw.choice([str(at), None, at.isoformat()]), *zones),
        ("django_datetime_cast_time", str(at), *zones),
        ("django_time_diff", str(at.time()), str(other.time())),
        ("django_timestamp_diff", str(at), str(other)),
        ("django_format_dtdelta", draw.choice("+-"), draw.choice([str(at), str(at.date()), 10**9]), duration),
        ("django_format_dtdelta", "-", str(at), str(other)),
        ("django_format_dtdelta", draw.choice("*/"), duration, draw.choice([3, -0.7])),
        (draw.choice(["graft_lpad", "graft_rpad"]), text, draw.randint(-5, 50), fill),
        ("graft_repeat", fill, draw.randint(-1, 9)),
        (f"graft_{draw.choice(['reverse', 'md5', 'sha1', 'sha224', 'sha256', 'sha384', 'sha512'])}", text),
    ]


@pytest.mark.parametrize("seeds", [range(100), pytest.param(range(100, 3000), marks=pytest.mark.long)])
def test_the_functions_return_the_same_results_as_djangos(db: graft.Connection, seeds: range) -> None:
    with closing(sqlite3.connect(":memory:")) as local:
        _functions.register(local)
        for draw in map(random.Random, seeds):
            calls = draw_calls(draw)
            columns = [f"{name}({', '.join('?' * len(values))})" for name, *values in calls]
            columns += [f"graft_{name}(column1)" for name in ("var_pop", "var_samp", "stddev_pop", "stddev_samp")]
            center = draw.choice([0, 1e9, -1e-9])
            numbers = [center + draw.random() * 10 ** draw.randint(-12, 3) for _ in range(4)]
            sql = f"SELECT {', '.join(columns)} FROM (VALUES (?), (?), (?), (?))"
            parameters = [value for _, *values in calls for value in values] + numbers

            ours = db.execute(sql, parameters).fetchone()
            djangos = local.execute(sql.replace("graft_", ""), parameters).fetchone()

            assert list(zip(calls, ours, strict=False)) == list(zip(calls, djangos, strict=False))
            # Before Python 3.11, a standard deviation is rounded twice.
            assert ours[-4:-2] == djangos[-4:-2]
            assert ours[-2:] == pytest.approx(djangos[-2:], rel=3e-16, abs=0)
