#!/usr/bin/env python3
"""Makes the mechanical edits that freeze the current version as a release. RELEASING.md lists the other steps."""

import argparse
import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

ORDINALS = "First Second Third Fourth Fifth Sixth Seventh Eighth Ninth Tenth Eleventh Twelfth".split()


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def find(path: str, pattern: str) -> re.Match[str]:
    match = re.search(pattern, Path(path).read_text("utf-8"))
    if match is None:
        sys.exit(f"{path} doesn't match {pattern}. Revert the edits so far, and update this script.")
    return match


def replace(path: str, pattern: str, replacement: str) -> None:
    Path(path).write_text(re.sub(pattern, replacement, find(path, pattern).string), "utf-8")


def freeze_rules(next_version: str) -> None:
    """Gives the newest rule set the name that released nodes have hashed, and opens the next set."""
    source = "src/server/Graft.Sqlite/Engines/RuleSets.cs"
    number = ORDINALS.index(find(source, r"All \{ get; \} = \[.*, (\w+)\];")[1]) + 1
    released, following = ORDINALS[number - 1 : number + 1]

    # The golden file of an unreleased set lists the output of ToString(), one property on each line.
    properties = find(f"tests/server/Graft.Sqlite.Tests/rules-{number}.txt", r"(?s)not released.*?\n\n(.*?)\n\n")[1]
    name = "SqlRules { " + ", ".join(properties.replace(" = ", "_=_").splitlines()) + " }"
    literal = ' "\n            + "'.join(textwrap.wrap(name, 102, break_on_hyphens=False)).replace("_=_", " = ")
    notice = " This set is unreleased and can still change."
    replace(source, "ReleasedAs = null", f'ReleasedAs =\n            "{literal}"')
    replace(source, notice, "")
    replace(source, rf"(All \{{ get; \}} = \[.*{released})\]", rf"\1, {following}]")
    replace(
        source,
        "(?=    /// <summary>All rule sets in this build)",
        f"    /// <summary>The rule set of version {next_version}.{notice}</summary>\n"
        f"    internal static readonly SqlRules {following} = {released} with\n"
        f"    {{\n        Number = {number + 1},\n        ReleasedAs = null,\n    }};\n\n",
    )
    replace("tests/Graft.EndToEnd.Tests/ReleasedNodesTests.cs", r"NewestRules = \d+", f"NewestRules = {number + 1}")


def ship_api() -> None:
    for unshipped in Path("src").glob("*/*/PublicAPI.Unshipped.txt"):
        header, *added = unshipped.read_text("utf-8").splitlines()
        if added:
            shipped = unshipped.with_name("PublicAPI.Shipped.txt")
            members = sorted(shipped.read_text("utf-8").splitlines()[1:] + added)
            shipped.write_text("\n".join([header, *members, ""]), "utf-8")
            unshipped.write_text(header + "\n", "utf-8")


def test_upgrades_from(commit: str) -> None:
    Path("tests/Releases/commits.txt").write_text(commit + "\n", "utf-8")


def raise_version(version: str, next_version: str) -> None:
    """Changes the version where it names the current build, but not in sentences such as "requires 0.3.0"."""
    prefixes = r'graft[ :_-]|graft version |[vV]ersion"?: ?"?|<VersionPrefix>|caughtup +'
    pattern = re.compile(f"({prefixes}){re.escape(version)}")
    paths = ["Directory.Build.props", "deploy", "docs", "tests/Graft.EndToEnd.Tests", ":!*package-lock.json"]
    for path in map(Path, git("grep", "-IlF", version, "--", *paths).splitlines()):
        path.write_bytes(pattern.sub(rf"\g<1>{next_version}", path.read_bytes().decode()).encode())
    replace("CHANGELOG.md", "## Unreleased\n", f"## Unreleased\n\n## {version}\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", help="the commit that was released")
    parser.add_argument("next_version", help="the version that follows it, such as 0.5.0")
    arguments = parser.parse_args()
    os.chdir(Path(__file__).parent.parent)
    if not re.fullmatch(r"\d+\.\d+\.\d+", arguments.next_version):
        parser.error("the next version must have three numbers, such as 0.5.0")
    if git("diff", "--name-only", arguments.commit, "--", "src"):
        parser.error(f"src differs from {arguments.commit}. Freeze a release before you make any other change")

    freeze_rules(arguments.next_version)
    ship_api()
    test_upgrades_from(git("rev-parse", "--short=8", arguments.commit))
    raise_version(find("Directory.Build.props", "<VersionPrefix>(.*)<")[1], arguments.next_version)


if __name__ == "__main__":
    main()
