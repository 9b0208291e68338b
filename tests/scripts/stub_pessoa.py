#!/usr/bin/env python3
"""A stand-in for the pessoa command, for the tests of scripts/demo: records are lines in a file of the data directory.

STUB_PESSOA_DIR holds what the pretended node shares with the pretended client. STUB_PESSOA_FAULT names one mistake:
no-ready, odd-ready, drops-carriage-returns, loses-last-line, forgets-on-restart, ends-with-3, refuses-produce; and of its cluster,
whose leaders, one after the other, are the digits in a file: no-cluster, cluster-loses-one, cluster-doubles-one, cluster-fails-producer,
streams-count-twice.
"""
import calendar
import collections
import json
import os
import signal
import sys
import time

shared = os.environ["STUB_PESSOA_DIR"]
fault = os.environ.get("STUB_PESSOA_FAULT", "")
records = os.path.join(shared, "records")
leaders, taken = os.path.join(shared, "leaders"), os.path.join(shared, "taken")  # of the cluster


def option(name):
    return sys.argv[sys.argv.index(name) + 1]


def start():
    os.makedirs(option("--data"), exist_ok=True)
    if "--new" not in sys.argv and fault == "forgets-on-restart":
        open(records, "wb").close()
    if fault == "no-ready":
        print("stub: cannot bind", file=sys.stderr)
        return 1
    waited = {signal.SIGTERM}
    signal.pthread_sigmask(signal.SIG_BLOCK, waited)
    print("ready kafka=off" if fault == "odd-ready" else "ready node=1 rpc=127.0.0.1:4711 peer=off kafka=off http=off", flush=True)
    signal.sigwait(waited)
    return 3 if fault == "ends-with-3" else 0


def produce():
    if fault == "refuses-produce":
        print("stub: unknown topic", file=sys.stderr)
        return 4
    with open(sys.argv[-1], "rb") as source, open(records, "ab") as log:
        lines = source.read().split(b"\n")
        for line in lines[:-1] if not lines[-1] else lines:
            log.write(line + b"\n")
    return 0


def consume():
    with open(records, "rb") as log:
        data = log.read()
    if fault == "drops-carriage-returns":
        data = data.replace(b"\r", b"")
    if fault == "loses-last-line":
        data = data[:data[:-1].rfind(b"\n") + 1]
    sys.stdout.buffer.write(data)
    return 0


def all_leaders():
    with open(leaders, encoding="ascii") as file:
        return file.read()


def dev():
    if fault == "no-cluster":
        print("stub: clusters are not there", file=sys.stderr)
        return 2
    if sys.argv[2] in ("up", "kill"):
        with open(leaders, "a", encoding="ascii") as file:
            file.write("1" if sys.argv[2] == "up" else str(int(sys.argv[3]) % 3 + 1))
    return 0


def topic():
    if sys.argv[2] == "describe":
        print(json.dumps({"partitions": [{"leader": int(all_leaders()[-1])}]}))
    return 0


def produce_to_cluster():
    """Ends when two leaders were killed, whatever the rate."""
    with open(taken, "wb") as log:
        for offset, line in enumerate(sys.stdin.buffer):
            log.write(b"0 %d %s" % (offset, line))
            sys.stdout.buffer.write(b"0 %d %s" % (offset, line))
    sys.stdout.flush()
    deadline = time.monotonic() + 60
    while len(all_leaders()) < 3 and time.monotonic() < deadline:
        time.sleep(0.01)
    return 1 if fault == "cluster-fails-producer" else 0


def consume_from_cluster():
    with open(taken, "rb") as log:
        lines = log.readlines()
    if fault == "cluster-loses-one":
        del lines[-1]
    if fault == "cluster-doubles-one":
        lines.append(b"0 %d 1 0\n" % len(lines))
    sys.stdout.buffer.writelines(lines)
    return 0


def count_log():
    """Produces to the topic of the log, or consumes its counts."""
    path = os.path.join(shared, "log")
    if sys.argv[1] == "produce":
        with open(path, "ab") as log:
            log.write(sys.stdin.buffer.read())
    elif sys.argv[1] == "consume":
        counts = collections.Counter()
        with open(path, encoding="ascii") as log:
            for day, clock, _, level, _ in map(str.split, log):
                start = calendar.timegm(time.strptime("20" + day + clock[:4], "%Y%m%d%H%M")) * 1000
                counts[level, start] += 2 if fault == "streams-count-twice" else 1
                print(f'{level} {{"start":{start},"lines":{counts[level, start]}}}')
    return 0


verb = sys.argv[1]
if {"log", "log-counts"} & set(sys.argv):
    sys.exit(count_log())
in_cluster = verb in ("dev", "cluster") or "takeover" in sys.argv
assert in_cluster or verb == "start" or option("-b") == "127.0.0.1:4711"
if in_cluster:
    sys.exit({"dev": dev, "cluster": lambda: 0, "topic": topic, "produce": produce_to_cluster, "consume": consume_from_cluster}[verb]())
sys.exit({"start": start, "topic": lambda: 0, "produce": produce, "consume": consume}[verb]())
