import sys

import pytest
from cluster import ROOT, run

RUFF = "--no-cache --config pyproject.toml . ../conformance ../go/tests ../../tools/bulk-bench"


@pytest.mark.parametrize(
    "tool", [f"ruff check {RUFF}", f"ruff format --check {RUFF}", "mypy --cache-dir ../../artifacts/mypy"]
)
def test_the_sources_pass(tool: str) -> None:
    run(sys.executable, "-m", *tool.split(), cwd=ROOT / "clients/python")
