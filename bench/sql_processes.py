"""What the benchmarks of SQL share: a node of their own, and the CPU time of a process."""
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from world import World


@contextmanager
def one_node() -> Iterator[World]:
    world = World()
    world.setUp()
    try:
        world.start()
        yield world
    finally:
        world.clean()


def _seconds(stat: str) -> float:
    fields = stat.rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def cpu_seconds(process: subprocess.Popen[bytes]) -> float:
    """With that of the threads that have ended."""
    return _seconds(Path(f"/proc/{process.pid}/stat").read_text())


def compiler_seconds(process: subprocess.Popen[bytes]) -> float:
    """The CPU time of the threads of Java's JIT compiler."""
    seconds = 0.0
    for thread in Path(f"/proc/{process.pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
            if " CompilerThre" in (stat := (thread / "stat").read_text()):
                seconds += _seconds(stat)
    return seconds
