"""The command line: runs the stages that have not passed, and prints the table."""
from __future__ import annotations

import argparse
import fcntl
import sys
from collections.abc import Sequence
from pathlib import Path

from .processes import Processes, Stopped
from .records import Record
from .repository import Refusal, check_out, has_uncommitted, head
from .run import Aborted, Run
from .stage import Stage, state_of
from .table import format_table

OWN_FILES = ("scripts/release-check", "scripts/release_check")
DESCRIPTION = """\
Runs the stages on a clean clone of the present commit, and prints their table. It continues where it was stopped, and
repeats only what has failed or what a later commit can affect. You may edit and commit while it runs."""
STATUSES = """\
Exit status: 0 every stage has passed, including those that were not chosen; 1 a stage has failed; 2 the check cannot run;
3 no stage has failed, but some have yet to pass; 128 + N it was stopped by signal N."""


def say(text: str) -> None:
    print(f"release-check: {text}", file=sys.stderr, flush=True)


def parse(root: Path, stages: Sequence[Stage], arguments: Sequence[str]) -> argparse.Namespace:
    listing = "".join(f"  {stage.name:10}{stage.about}\n" for stage in stages)
    parser = argparse.ArgumentParser(prog="scripts/release-check", description=DESCRIPTION, epilog=f"stages:\n{listing}\n{STATUSES}",
                                     formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("names", nargs="*", metavar="STAGE", help="run only these stages, in this order")
    parser.add_argument("--table", action="store_true", help="only print the table, also while a check runs")
    parser.add_argument("--dir", type=Path, default=root / "build/release-check",
                        help="the folder of the clone, the results and the logs (build/release-check)")
    options = parser.parse_args(arguments)
    by_name = {stage.name: stage for stage in stages}
    if unknown := [name for name in options.names if name not in by_name]:
        parser.error(f"there is no stage {unknown[0]}; choose from {', '.join(by_name)}")
    if options.table and options.names:
        parser.error("--table shows all stages, so it takes no names")
    options.chosen = [by_name[name] for name in dict.fromkeys(options.names or by_name)]
    return options


def run_stage(stage: Stage, run: Run) -> None:
    run.record.is_finished = False
    run.save()
    try:
        for line in stage.prepare:
            run.require(line)
        stage.job(run)
        run.record.is_finished = True
    except Aborted:
        pass
    finally:
        run.save()


def run_stages(root: Path, stages: Sequence[Stage], folder: Path) -> None:
    """All run on the commit that is present at the start. A stage that fails does not stop the later ones."""
    if has_uncommitted(root, *OWN_FILES):
        raise Refusal("this script has uncommitted changes, so its results would belong to no commit. Commit them first")
    if has_uncommitted(root):
        say("uncommitted changes are not checked")
    commit = head(root)
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Refusal(f"another check is running in {folder}. See its progress with --table") from None
        processes = Processes()
        for stage in stages:
            state = state_of(stage, root, commit, folder)
            if state.has_passed:
                continue
            record = state.record if state.record and not state.outdated_by else Record(folder / stage.name / commit[:12], commit)
            clone = check_out(root, commit, folder)
            processes.raise_if_stopped()
            say(f"{stage.name} runs on {commit[:8]}, and writes to {record.log}")
            run_stage(stage, Run(processes, clone, record))


def main(root: Path, stages: Sequence[Stage], arguments: Sequence[str]) -> int:
    options = parse(root, stages, arguments)
    folder = options.dir.resolve()
    stop_signal = 0
    try:
        if not options.table:
            try:
                run_stages(root, options.chosen, folder)
            except Stopped as stopped:
                stop_signal = stopped.args[0]
        commit = head(root)
        states = [state_of(stage, root, commit, folder) for stage in stages]
    except (Refusal, OSError) as error:
        say(str(error))
        return 2
    print(format_table(states))
    print(f"\n{sum(state.has_passed for state in states)} of {len(states)} stages have passed for commit {commit[:8]}.")
    if stop_signal:
        return 128 + stop_signal
    if all(state.has_passed for state in states):
        return 0
    return 1 if any(state.record and state.record.open_failures and not state.outdated_by for state in states) else 3
