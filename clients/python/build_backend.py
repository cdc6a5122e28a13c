"""Builds the wheel (https://peps.python.org/pep-0517/). Usage: python3 build_backend.py DIRECTORY

This backend has no dependencies, so `./package` and an installation from git need no package index.
"""

import base64
import hashlib
import re
import sys
import zipfile
from pathlib import Path

_PROJECT = Path(__file__).resolve().parent
_REPOSITORY = _PROJECT.parent.parent

_METADATA = """\
Metadata-Version: 2.1
Name: graft-sqlite
Version: {version}
Summary: A DB-API 2.0 driver, SQLAlchemy dialect and Django backend for Graft, the highly available SQLite server
License: MIT
Classifier: Topic :: Database :: Front-Ends
Classifier: Typing :: Typed
Requires-Python: >=3.10
Provides-Extra: sqlalchemy
Requires-Dist: SQLAlchemy>=2.0; extra == "sqlalchemy"
Provides-Extra: django
Requires-Dist: Django>=5.2; extra == "django"
"""
_WHEEL = "Wheel-Version: 1.0\nGenerator: graft\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
_ENTRY_POINTS = """\
[sqlalchemy.dialects]
graft = graft.sqlalchemy:GraftDialect
sqlite.graft = graft.sqlalchemy:GraftDialect
"""


class UnsupportedOperation(Exception):
    """Tells a build tool to build the wheel directly from the source tree."""


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("the source distribution is Graft's git repository; build a wheel instead")


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    [version] = re.findall("<VersionPrefix>(.*)<", (_REPOSITORY / "Directory.Build.props").read_text("utf-8"))
    info = f"graft_sqlite-{version}.dist-info"
    sources = sorted([*_PROJECT.glob("graft/**/*.py"), _PROJECT / "graft/py.typed"])
    files = {path.relative_to(_PROJECT).as_posix(): path.read_bytes() for path in sources} | {
        f"{info}/LICENSE": (_REPOSITORY / "LICENSE").read_bytes(),
        f"{info}/METADATA": _METADATA.format(version=version).encode(),
        f"{info}/WHEEL": _WHEEL.encode(),
        f"{info}/entry_points.txt": _ENTRY_POINTS.encode(),
    }
    record = "".join(f"{name},sha256={_digest(data)},{len(data)}\n" for name, data in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

    wheel = Path(wheel_directory, f"graft_sqlite-{version}-py3-none-any.whl")
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, data in files.items():
            # The default timestamp is fixed, which makes the wheel reproducible.
            entry = zipfile.ZipInfo(name)
            entry.external_attr = 0o100644 << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return wheel.name


def _digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()


if __name__ == "__main__":
    print(Path(sys.argv[1], build_wheel(sys.argv[1])))
