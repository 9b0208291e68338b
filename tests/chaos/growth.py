"""The resident memory and the open files of processes, and how they grow."""
from __future__ import annotations

import os
import re
import time
from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import NamedTuple

SAMPLE_SECONDS = 1


class Sample(NamedTuple):
    time: float
    pid: int
    own: float  # MiB that no file backs
    mapped: float  # MiB of programs and libraries, which the kernel drops and reads again as it likes
    files: int


def count_files(pid: int) -> int:
    """Without LevelDB's sorted files: their number rises and falls with its compactions, and it keeps at most 100 of a table open."""
    count = 0
    for descriptor in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):  # closed meanwhile
            count += not os.readlink(descriptor).endswith(".ldb")
    return count


def sample_of(pid: int) -> Sample:
    sizes = {name: int(size) / 1024 for name, size in re.findall(r"(\w+):\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text())}
    return Sample(time.monotonic(), pid, sum(sizes.get(name, 0) for name in ("RssAnon", "RssShmem", "VmSwap")), sizes.get("RssFile", 0),
                  count_files(pid))


def columns(values: list[float]) -> str:
    return "".join(f"{value:7.1f}" for value in values) + f"{values[-1] / values[0] - 1:+8.1%}"


class Samples:
    def __init__(self) -> None:
        self.by_name: dict[str, list[Sample]] = defaultdict(list)
        self.last = 0.0

    def take(self, pids: dict[str, int]) -> None:
        if time.monotonic() < self.last + SAMPLE_SECONDS:
            return
        for name, pid in pids.items():
            self.by_name[name].append(sample_of(pid))
        self.last = time.monotonic()

    def report(self, seconds: float, limit: float) -> list[str]:
        """Prints each fifth of the last `seconds`. Returns what has grown by `limit` from the first to the last.

        Memory is a fifth's median, with the most mapped pages that the process ever had. Connections and segments come and go
        with the faults, so the open files are a fifth's highest number, apart from the highest twentieth of its samples.
        """
        begin, excess = self.last - seconds, []
        print(f"{'process':16}{'resident MiB':>35}{'growth':>8}{'of that, own':>16}{'open files':>35}{'growth':>8}")
        for name, samples in self.by_name.items():
            fifths = [[each for each in samples if 0 < each.time - begin - part * seconds / 5 <= seconds / 5] for part in range(5)]
            if len({each.pid for fifth in fifths for each in fifth}) != 1 or not all(fifths):
                excess.append(f"{name} has not run all the time")
                continue
            mapped = max(each.mapped for each in samples)
            own = [median(each.own for each in fifth) for fifth in fifths]
            memory = [size + mapped for size in own]
            files = [float(sorted(each.files for each in fifth)[len(fifth) * 19 // 20]) for fifth in fifths]
            print(f"{name:16}{columns(memory)}{f'{own[0]:.1f} to {own[-1]:.1f}':>16}{columns(files)}", flush=True)
            excess += [f"{what} of {name}: from {values[0]:.1f} to {values[-1]:.1f}"
                       for what, values in (("memory", memory), ("open files", files)) if values[-1] >= values[0] * (1 + limit)]
        return excess
