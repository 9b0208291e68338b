"""Counts the wake-ups, allocations and system calls of each thread of running processes, without privileges."""
import re
import shutil
import struct
import subprocess
import time
from collections import Counter
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

WAKE_UPS, SYSTEM_CALLS, ALLOCATIONS = "wake-ups", "system calls", "allocations"


class Event(NamedTuple):
    kind: str
    thread_id: int
    call: str = ""


class TracingUnavailable(Exception):
    pass


class Threads:
    """Those of processes that have support/count_allocations_posix.cpp loaded, with its files in `directory`."""

    def __init__(self, pids: list[int], directory: Path) -> None:
        self.pids = pids
        self.directory = directory
        self.statuses: dict[int, str] = {}  # a thread that has ended keeps its last one

    def refresh(self) -> list[int]:
        """Returns the threads that run now."""
        running = {}
        for pid in self.pids:
            for task in Path(f"/proc/{pid}/task").iterdir():
                with suppress(FileNotFoundError, ProcessLookupError):
                    running[int(task.name)] = (task / "status").read_text()
        self.statuses |= running
        return list(running)

    def field(self, thread_id: int, name: str) -> str:
        """Of proc_pid_status(5). Empty for a thread that began and ended between two looks."""
        return self.statuses.get(thread_id, "").partition(f"{name}:\t")[2].partition("\n")[0]

    def counts(self) -> Counter[Event]:
        """A wake-up ends a sleep, also one for the disk. Being preempted is none."""
        self.refresh()
        counts = Counter({Event(WAKE_UPS, each): int(self.field(each, "\nvoluntary_ctxt_switches")) for each in self.statuses})
        for pid in self.pids:
            for thread_id, allocations in struct.iter_unpack("qq", (self.directory / str(pid)).read_bytes()):
                if allocations:
                    counts[Event(ALLOCATIONS, thread_id)] += allocations
        return counts


class Tracer:
    """strace stops a thread at each call, so wake-ups mean nothing while it is attached."""

    def __init__(self, threads: Threads, cleanup: ExitStack) -> None:
        if not shutil.which("strace"):
            raise TracingUnavailable("strace is missing; run scripts/setup")
        self.threads = threads
        self.seen: Counter[Event] = Counter()
        self.log = cleanup.enter_context((threads.directory / "strace").open("w+"))
        command = ["strace", "-f", "-qq", "-e", "raw=all", "-o", self.log.name, *(f"-p{pid}" for pid in threads.pids)]
        self.process = cleanup.enter_context(subprocess.Popen(command))
        cleanup.callback(self.process.kill)
        deadline = time.monotonic() + 60
        while any(threads.field(each, "TracerPid") != str(self.process.pid) for each in threads.refresh()):
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise TracingUnavailable("strace cannot attach to the nodes; the system must allow ptrace")
            time.sleep(0.01)

    def counts(self) -> Counter[Event]:
        if self.process.poll() is not None:
            raise RuntimeError(f"strace ended early, with status {self.process.returncode}")
        self.threads.refresh()
        self.seen.update(Event(SYSTEM_CALLS, int(thread), call) for thread, call in re.findall(r"(?m)^(\d+) +(\w+)\(", self.log.read()))
        return self.seen.copy()
