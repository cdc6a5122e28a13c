import os

DATABASES = {
    "default": {"ENGINE": "graft.django", "HOST": os.environ["SITE_HOST"], "NAME": os.environ["SITE_DATABASE"]},
    "sqlite": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"},
}
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth", "django_site"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
TIME_ZONE = "America/New_York"
