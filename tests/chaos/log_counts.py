"""A step of scripts/demo: two stream workers count a log's lines by level and minute, and one is killed.

log_counts.py PESSOA FILE, with a running cluster as the selected profile. Lines are as HDFS writes them: "081109 203615 148 INFO ...".
"""
from __future__ import annotations

import json
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from datetime import datetime, timezone
from pathlib import Path

LINE = re.compile(rb"(\d{6} \d{4})\d\d \d+ ([A-Z]+) ")
COUNTS = """INSERT INTO "log-counts"
            SELECT split_part(_value, ' ', 4) AS _key, extract(epoch FROM window_start)::bigint * 1000 AS start, count(*) AS lines FROM log
            GROUP BY 1, tumble(to_timestamp('20' || substring(_value, 1, 13), 'YYYYMMDD HH24MISS'), '1 minute')"""
PATIENCE = 60


def minute_ms(text: bytes) -> int:
    return int(datetime.strptime("20" + text.decode(), "%Y%m%d %H%M").replace(tzinfo=timezone.utc).timestamp()) * 1000


def main(pessoa: str, path: str) -> int:
    lines = [line for line in Path(path).read_bytes().splitlines() if LINE.match(line)]
    if not lines:
        print("demo:   the file is no HDFS log, so 2,000 generated lines are counted instead")
        lines = [b"261225 12%02d%02d 1 %s generated" % (n // 60, n % 60, b"INFO" if n % 7 else b"WARN") for n in range(2000)]
    expected = Counter((found[2].decode(), minute_ms(found[1])) for found in map(LINE.match, lines) if found)

    def run(*words: str, stdin: bytes = b"") -> bytes:
        return subprocess.run([pessoa, *words], input=stdin, capture_output=True, timeout=PATIENCE, check=True).stdout

    def await_updates(count: int) -> list[list[str]]:
        deadline = time.monotonic() + PATIENCE
        while len(updates := run("consume", "log-counts", "-e", "-f", "%k %v\n").splitlines()) < count and time.monotonic() < deadline:
            time.sleep(0.1)
        return [update.decode().split() for update in updates]

    for topic in ("log", "log-counts"):
        run("topic", "create", topic, "-p", "4")
    with ExitStack() as cleanup:
        command = [pessoa, "sql", "--name", "log-counts", COUNTS, "--grace", "7d", "--emit", "updates",
                   "--client-config", "session.timeout.ms=1000", "--state-dir", cleanup.enter_context(tempfile.TemporaryDirectory())]
        workers = [cleanup.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL)) for _ in range(2)]
        for worker in workers:
            cleanup.callback(worker.kill)
        half = len(lines) // 2
        run("produce", "log", stdin=b"".join(line + b"\n" for line in lines[:half]))
        await_updates(min(half, 1))
        workers[0].kill()
        run("produce", "log", stdin=b"".join(line + b"\n" for line in lines[half:]))
        updates = await_updates(len(lines))
    counted = {(level, json.loads(value)["start"]): json.loads(value)["lines"] for level, value in updates}
    if counted != expected or len(updates) != len(lines):
        print(f"{len(updates)} results for {len(lines)} lines; counts differ: {sorted(counted.items() ^ expected.items())[:4]}",
              file=sys.stderr)
        return 1
    print(f"demo:   {len(lines)} lines in {len(counted)} counts by level and minute, all equal to a plain computation")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
