"""Runs commands with their output in logs, and leaves no process behind, not even a detached server."""
from __future__ import annotations

import ctypes
import math
import os
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
POLL_SECONDS = 0.05
GRACE_SECONDS = 10  # between SIGINT, on which tests remove their files, and SIGKILL


class Stopped(Exception):
    """A signal has asked this program to end. The argument is its number."""


@dataclass
class Exit:
    problem: str  # empty after status 0


@dataclass
class Job:
    words: Sequence[str]
    environment: Mapping[str, str]
    log: Path  # of no other job that runs beside it
    on_line: Callable[[str], None]
    on_exit: Callable[[Exit], None]
    timeout_seconds: float = math.inf


class Running:
    """The output goes to a file, because a pipe would stay open as long as any orphan lives."""

    def __init__(self, job: Job, folder: Path, files: ExitStack) -> None:
        self.job, self.rest = job, b""
        self.deadline = time.monotonic() + job.timeout_seconds
        with job.log.open("ab") as output:
            self.reader = files.enter_context(job.log.open("rb"))
            self.reader.seek(0, os.SEEK_END)
            process = subprocess.Popen(job.words, cwd=folder, env=job.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                       start_new_session=True)
        self.pid = process.pid
        process.returncode = 0  # reap() collects it, so Popen must not

    def read(self, has_ended: bool) -> None:
        *lines, self.rest = (self.rest + self.reader.read()).split(b"\n")
        for line in [*lines, self.rest] if has_ended and self.rest else lines:
            self.job.on_line(line.decode(errors="replace"))


def descendants() -> list[int]:
    children: dict[int, list[int]] = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with suppress(OSError):
            parent = Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()[1]
            children.setdefault(int(parent), []).append(int(pid))
    found = [os.getpid()]
    for each in found:
        found += children.pop(each, [])
    return found[1:]


def reap() -> dict[int, Exit]:
    """Collects the children that have ended. Orphans are among them, and tests wait until those are gone."""
    ended = {}
    with suppress(ChildProcessError):
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            pid, status = child
            code = os.waitstatus_to_exitcode(status)
            ended[pid] = Exit("" if code == 0 else f"status {code}" if code > 0 else f"signal {-code}")
    return ended


def end_descendants(grace_seconds: float) -> None:
    deadline = time.monotonic() + grace_seconds
    is_first_round = True
    while alive := descendants():
        for pid in alive:
            with suppress(ProcessLookupError):
                if time.monotonic() >= deadline:
                    os.kill(pid, signal.SIGKILL)
                elif is_first_round:  # later processes are the commands that clean up
                    os.kill(pid, signal.SIGINT)
        is_first_round = False
        time.sleep(POLL_SECONDS)
        reap()


class Processes:
    """Adopts the orphans of this process, and handles its signals."""

    def __init__(self) -> None:
        if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1), 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "prctl cannot make this process adopt orphans")
        self.stop_signal = 0
        signal.signal(signal.SIGINT, self.note_signal)
        signal.signal(signal.SIGTERM, self.note_signal)
        # Under nohup, an empty handler keeps the tests from inheriting the ignored signal.
        signal.signal(signal.SIGHUP, (lambda *_: None) if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN else self.note_signal)

    def note_signal(self, number: int, _frame: object) -> None:
        self.stop_signal = number

    def raise_if_stopped(self) -> None:
        if self.stop_signal:
            raise Stopped(self.stop_signal)

    def run(self, jobs: Sequence[Job], folder: Path, at_once: int = 1) -> None:
        """Starts the jobs in their order. An orphan does not tell whose it is, so orphans live until the last job has ended."""
        waiting = list(jobs)
        running: list[Running] = []
        grace_seconds = 0.0
        with ExitStack() as files:
            try:
                while waiting or running:
                    if waiting and len(running) < at_once:
                        self.raise_if_stopped()
                        job = waiting.pop(0)
                        try:
                            running.append(Running(job, folder, files))
                        except OSError as error:
                            job.on_exit(Exit(f"it cannot be started: {error}"))
                    elif self.poll(running):
                        grace_seconds = GRACE_SECONDS
            finally:
                end_descendants(GRACE_SECONDS if running else grace_seconds)

    def poll(self, running: list[Running]) -> bool:
        """Removes the jobs that have ended or timed out. Returns whether one has timed out."""
        time.sleep(POLL_SECONDS)
        exits, has_timed_out = reap(), False
        for each in list(running):
            ended = exits.get(each.pid)
            each.read(ended is not None)
            if not ended and time.monotonic() > each.deadline:
                ended, has_timed_out = Exit(f"it timed out after {each.job.timeout_seconds:.0f} s"), True
            if ended and not (ended.problem and self.stop_signal):  # the signal may have caused the failure
                running.remove(each)
                each.job.on_exit(ended)
        if running:
            self.raise_if_stopped()
        return has_timed_out
