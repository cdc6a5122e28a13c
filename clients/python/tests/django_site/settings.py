import os
from typing import Any

DATABASES: dict[str, dict[str, Any]] = {
    "default": {"ENGINE": "graft.django", "HOST": os.environ["SITE_HOST"], "NAME": os.environ["SITE_DATABASE"]},
    "sqlite": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"},
}
DATABASES["default"]["TEST"] = {"NAME": os.environ.get("SITE_TEST_DATABASE")}
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth", "django_site"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
TIME_ZONE = "America/New_York"
