"""The command line: runs the stages that have not passed, and prints the table."""
from __future__ import annotations

import argparse
import fcntl
import os
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from pathlib import Path

from .processes import Processes, Stopped
from .records import load_record
from .repository import Refusal, check_out, has_uncommitted, head
from .run import Aborted, Run
from .stage import Stage, State
from .table import format_table

OWN_FILES = ("scripts/release-check", "scripts/release_check")
DESCRIPTION = """\
Decides whether the present commit may be released, and prints a table. The short tier and the linters are left to CI.
The stages run on a clean clone, so you may edit and commit meanwhile. A result counts while the programs and the files that its test
uses are unchanged, so a later run repeats only what has failed, was stopped, or has changed."""
STATUSES = """\
Exit status: 0 all required stages have passed, also those that were not chosen; 1 a stage has failed; 2 the check cannot run;
3 no stage has failed, but required ones have yet to pass; 128 + N it was stopped by signal N."""


def say(text: str) -> None:
    print(f"release-check: {text}", file=sys.stderr, flush=True)


def parse(root: Path, stages: Sequence[Stage], arguments: Sequence[str]) -> argparse.Namespace:
    def listing(is_required: bool) -> str:
        return "".join(f"  {stage.name:14}{stage.about}\n" for stage in stages if stage.is_required == is_required)

    epilog = f"required stages:\n{listing(True)}\nstages that run only when they are named:\n{listing(False)}\n{STATUSES}"
    parser = argparse.ArgumentParser(prog="scripts/release-check", description=DESCRIPTION, epilog=epilog,
                                     formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("names", nargs="*", metavar="STAGE", help="run only these stages, in this order")
    parser.add_argument("--table", action="store_true", help="only print the table, also while a check runs")
    parser.add_argument("--dir", type=Path, default=root / "build/release-check", help="the folder of the clone (build/release-check)")
    parser.add_argument("--results", type=Path,
                        default=Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local/state", "pessoa/release-check"),
                        help="the folder of the results and the logs, which outlives the work tree (~/.local/state/pessoa/release-check)")
    options = parser.parse_args(arguments)
    by_name = {stage.name: stage for stage in stages}
    if unknown := [name for name in options.names if name not in by_name]:
        parser.error(f"there is no stage {unknown[0]}; choose from {', '.join(by_name)}")
    if options.table and options.names:
        parser.error("--table shows all stages, so it takes no names")
    options.chosen = [by_name[name] for name in dict.fromkeys(options.names)] or [stage for stage in stages if stage.is_required]
    return options


def run_stage(stage: Stage, run: Run, commit: str) -> None:
    run.record.commit, run.record.is_finished = commit, False
    run.record.save()  # without the time, which starts again if the fingerprints have all changed
    try:
        for line in stage.prepare:
            run.require(line)
        stage.job(run)
        run.record.is_finished = True
    except Aborted:
        pass
    finally:
        run.save()


@contextmanager
def locked(folder: Path) -> Iterator[None]:
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Refusal(f"another check is running in {folder}. See its progress with --table") from None
        yield


def run_stages(root: Path, stages: Sequence[Stage], folder: Path, results: Path) -> None:
    """All run on the commit that is present at the start. A stage that fails does not stop the later ones."""
    if has_uncommitted(root, *OWN_FILES):
        raise Refusal("this script has uncommitted changes, so its results would belong to no commit. Commit them first")
    if has_uncommitted(root):
        say("uncommitted changes are not checked")
    commit = head(root)
    with locked(results), locked(folder) if folder != results else nullcontext():
        processes = Processes()
        for stage in stages:
            record = load_record(results / stage.name)
            clone = check_out(root, commit, folder)
            processes.raise_if_stopped()
            say(f"{stage.name} runs on {commit[:8]}, and writes to {record.log}")
            run_stage(stage, Run(processes, clone, record), commit)


def main(root: Path, stages: Sequence[Stage], arguments: Sequence[str]) -> int:
    options = parse(root, stages, arguments)
    results = options.results.resolve()
    stop_signal = 0
    try:
        if not options.table:
            try:
                run_stages(root, options.chosen, options.dir.resolve(), results)
            except Stopped as stopped:
                stop_signal = stopped.args[0]
        commit = head(root)
        states = [State(stage, load_record(results / stage.name), commit) for stage in stages]
    except (Refusal, OSError) as error:
        say(str(error))
        return 2
    required = [state for state in states if state.stage.is_required]
    print(format_table([state for state in states if state.stage.is_required or state.record.commit]))
    print(f"\n{sum(state.has_passed for state in required)} of {len(required)} required stages have passed for commit {commit[:8]}.")
    if any(state.record.commit and not state.is_current for state in required):
        print("Run the check to compare the other commit's programs and tests with these. It repeats only what differs.")
    if stop_signal:
        return 128 + stop_signal
    if any(state.has_failed for state in states):
        return 1
    return 0 if all(state.has_passed for state in required) else 3
