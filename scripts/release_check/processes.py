"""Runs one command at a time with its output in a log, and leaves no process behind, not even a detached server."""
from __future__ import annotations

import ctypes
import math
import os
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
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

    def run(self, words: Sequence[str], folder: Path, environment: Mapping[str, str], log: Path, on_line: Callable[[str], None],
            timeout_seconds: float = math.inf) -> Exit:
        """The output goes to a file, because a pipe would stay open as long as any orphan lives."""
        self.raise_if_stopped()
        deadline = time.monotonic() + timeout_seconds
        with log.open("ab") as output, log.open("rb") as reader:
            reader.seek(0, os.SEEK_END)
            try:
                process = subprocess.Popen(words, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                           start_new_session=True)
            except OSError as error:
                return Exit(f"it cannot be started: {error}")
            ended, rest = None, b""
            try:
                while not ended:
                    time.sleep(POLL_SECONDS)
                    ended = reap().get(process.pid)
                    *lines, rest = (rest + reader.read()).split(b"\n")
                    for line in [*lines, rest] if ended and rest else lines:
                        on_line(line.decode(errors="replace"))
                    if not ended or ended.problem:  # the signal may have caused the failure
                        self.raise_if_stopped()
                    if not ended and time.monotonic() > deadline:
                        return Exit(f"it timed out after {timeout_seconds:.0f} s")
                return ended
            finally:
                process.returncode = 0  # reap() collects it, so Popen must not
                end_descendants(0 if ended else GRACE_SECONDS)
