"""Compares bulk work on Graft, PostgreSQL and SQLite. Requires Linux. See docs/internals/benchmarks.md."""

import argparse
import multiprocessing
import os
import signal
import sqlite3
import statistics
import sys
import tempfile
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from traceback import format_exception_only

import sqlalchemy
from cases import CASES, Case
from inputs import SHAPES, Input
from meter import BenchmarkError, Sample, run
from systems import Database, Graft, Postgres, Sqlite

SIZES = {"tenth": 10, "full": 1}
SYSTEMS = ("graft", "postgresql", "sqlite")
TIMES = "\N{MULTIPLICATION SIGN}"
HEADER = ["case", "size", "CPU s", "of which server", f"{TIMES} PostgreSQL", f"{TIMES} SQLite", "growth", "wall s"]
HEADER += ["client MiB", "server MiB"]


def parse_options() -> argparse.Namespace:
    def some_of(names: Collection[str], text: str) -> list[str]:
        if not set(text.split(",")) <= set(names):
            raise argparse.ArgumentTypeError(f"expected some of {','.join(names)}, but got '{text}'")
        return [name for name in names if name in text.split(",")]

    parser = argparse.ArgumentParser("./bench bulk", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    for option, names in {"--cases": list(CASES), "--sizes": list(SIZES), "--systems": list(SYSTEMS)}.items():
        add(option, type=partial(some_of, names), default=names, metavar="A,B", help=f"some of {', '.join(names)}")
    add("--shape", choices=SHAPES, default="ordinary", help="the table's columns and indexes (ordinary)")
    add("--nodes", type=int, choices=(1, 3), default=1, help="the servers of Graft and of PostgreSQL (1)")
    add("--rounds", type=int, choices=range(1, 100), default=3, metavar="N", help="measured rounds (3)")
    add("--warm-up", type=int, choices=range(100), default=3, metavar="N", help="Graft's unmeasured small runs (3)")
    add("--graft", metavar="PATH", help="the Graft.Cli.dll to measure (the one that ./graft runs)")
    add("--postgres", metavar="DIR", help="PostgreSQL's binaries (installed from conda-forge)")
    add("--data-bench", metavar="PATH", help="a Graft.DataBench.dll to use instead of building it")
    add("--dir", metavar="PATH", default=tempfile.gettempdir(), help="where to create the data directory (%(default)s)")
    options = parser.parse_args()

    # Checked after parsing, because ./bench passes default paths that later options override.
    for name in ("graft", "postgres", "data_bench", "dir"):
        if not os.path.exists(path := getattr(options, name) or ""):
            parser.error(f"--{name.replace('_', '-')} must be an existing path, but was '{path}'")
        setattr(options, name, os.path.abspath(path))
    return options


def measure_in_child(case: Case, database: Database, data: Input) -> Sample:
    try:
        return case.measure(database, data)
    except Exception as error:
        # Not every driver's exceptions can be pickled.
        raise BenchmarkError(f"{database.title}: {''.join(format_exception_only(type(error), error))}") from None


def measure(case: Case, database: Database, data: Input) -> Sample:
    """Runs the case in a new process, so that it inherits no memory or connections from earlier runs."""
    with multiprocessing.get_context("fork").Pool(1) as pool:
        result = pool.apply_async(measure_in_child, (case, database, data))
        pool.close()
        pool.join()
        return result.get()


@contextmanager
def prepare(case: Case, system: Database, nodes: int) -> Iterator[Callable[[Input], Sample]]:
    """Starts the system's servers, and yields a function that measures one run."""
    loaded: dict[Input, Database] = {}

    def measure_once(servers: Database, data: Input) -> Sample:
        if data in loaded:
            return measure(case, loaded[data], data)
        with ExitStack() as single_run:
            if case.needs_fresh_servers:
                servers = single_run.enter_context(system.start(nodes))
            is_shared = case.load and not case.needs_fresh_servers
            database = (all_runs if is_shared else single_run).enter_context(servers.create())
            if case.load:
                case.load(database, data)
            if is_shared:
                loaded[data] = database
            return measure(case, database, data)

    with ExitStack() as all_runs:
        if case.needs_password:
            servers = all_runs.enter_context(system.start(1))
            servers.add_user()
            yield partial(measure, case, servers)
        else:
            servers = system if case.needs_fresh_servers else all_runs.enter_context(system.start(nodes))
            yield partial(measure_once, servers)


def compare(case: Case, systems: list[Database], folder: Path, options: argparse.Namespace) -> None:
    """Prints the case's rows of the table."""
    full = case.size // (SHAPES[options.shape].divisor if case.unit == "rows" else 1)
    inputs = {size: Input(folder, options.shape, full // divisor) for size, divisor in SIZES.items()}
    samples: dict[tuple[str, str], list[Sample]] = {}
    with ExitStack() as stack:
        runners = {system.title: stack.enter_context(prepare(case, system, options.nodes)) for system in systems}
        for title, runner in runners.items():
            # Graft's nodes need the longer warm-up for their JIT compiler.
            for _ in range(0 if case.needs_fresh_servers else options.warm_up if title == Graft.title else 1):
                runner(inputs["tenth"])

        # The full size runs first, so that the tenth, which would suffer more from a cold node, has the warmer one.
        for _ in range(options.rounds):
            for size in reversed(options.sizes):
                for title, runner in runners.items():
                    samples.setdefault((title, size), []).append(runner(inputs[size]))

        medians = {key: Sample(*map(statistics.median, zip(*runs, strict=True))) for key, runs in samples.items()}
        for size in options.sizes:
            print_row([case.title, f"{inputs[size].count:,} {case.unit}", *format_cells(medians, size)])


def format_cells(medians: dict[tuple[str, str], Sample], size: str) -> list[str]:
    row = {title: sample for (title, each), sample in medians.items() if each == size}
    ours, cpu = row.get(Graft.title), {title: sample.cpu for title, sample in row.items()}
    servers = [sample for title, sample in row.items() if title != Sqlite.title]
    has_growth = size == "full" and any(each == "tenth" for _, each in medians)
    return [
        ", ".join(f"{seconds:.3f}" for seconds in cpu.values()),
        ", ".join(f"{sample.server_cpu:.3f}" for sample in servers),
        *(f"{ours.cpu / cpu[other]:.1f}" if ours and other in cpu else "" for other in (Postgres.title, Sqlite.title)),
        ", ".join(f"{cpu[title] / medians[title, 'tenth'].cpu:.1f}" for title in row if has_growth),
        ", ".join(f"{sample.wall:.2f}" for sample in row.values()),
        ", ".join(f"{sample.client_mib:.0f}" for sample in row.values()),
        ", ".join(f"{sample.server_mib:.0f}" for sample in servers),
    ]


def print_row(cells: list[str]) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def main(options: argparse.Namespace, folder: Path, stack: ExitStack) -> int:
    everything = [
        Graft(options.graft, options.data_bench, folder),
        Postgres(options.postgres, options.data_bench, folder),
        Sqlite("sqlite3", options.data_bench, folder),
    ]
    selected = [system for system in everything if system.title.lower() in options.systems]

    # PostgreSQL has no JIT state to reset, and initdb is slow, so its servers outlast the cases.
    shared = [stack.enter_context(each.start(options.nodes)) if each.is_postgres else each for each in selected]
    failures = 0
    print_row(HEADER)
    print_row(["---", *["---:"] * (len(HEADER) - 1)])
    for name in options.cases:
        case, systems = CASES[name], shared
        if (name, options.shape) == ("import", "blobs"):
            print_row([case.title, "skipped: CSV has no blobs"])
            continue
        try:
            if case.needs_password:
                run("dotnet", options.graft, "init", folder / "keys", "--secret", "--cert", "127.0.0.1")
                systems = [replace(each, keys=folder / "keys") for each in selected if not isinstance(each, Sqlite)]
            compare(case, systems, folder, options)
        except BenchmarkError as error:
            print_row([case.title, f"failed: {' '.join(str(error).split())}"])
            failures += 1

    print(
        f"\nCells with several values list {', '.join(system.title for system in selected)}. Shape: {options.shape}. "
        f"Nodes: {options.nodes}. Medians of {options.rounds} rounds, with SQLAlchemy {sqlalchemy.__version__} and "
        f"SQLite {sqlite3.sqlite_version}."
    )
    return 1 if failures else 0


if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(1))
    for variable in [name for name in os.environ if name.upper().startswith(("GRAFT_", "PG"))]:
        del os.environ[variable]
    os.environ["GRAFT_CONFIG"] = "none"
    arguments = parse_options()
    with tempfile.TemporaryDirectory(prefix="graft-bench-", dir=arguments.dir) as root, ExitStack() as servers:
        # PostgreSQL may run as another user.
        os.chmod(root, 0o755)
        sys.exit(main(arguments, Path(root), servers))
