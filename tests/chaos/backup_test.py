#!/usr/bin/env python3
"""Backups of real clusters, and their restores on others. One scenario per run."""
from __future__ import annotations

import contextlib
import fcntl
import json
import os
import resource
import shutil
import signal
import struct
import subprocess
import sys
import time
from pathlib import Path

from cluster import DIES_WITH_US, PATIENCE, Cluster, environment, loopback_places, suspend, until
from disks import COMPACTED, GROUP, TOPIC, Scenario, contents, expect, expect_unchanged, main
from steady_clients import ask_kafka, kafka_string
from witness import Witness


@contextlib.contextmanager
def other_cluster(run, nodes):
    cluster = Cluster(os.path.join(run.cluster.root, f"other-{next(run.serial)}"), loopback_places(nodes), ["--listen-first", "off"])
    try:
        must(cluster, "cluster", "health", "-e")
        yield cluster
        cluster.check_running()
    finally:
        cluster.close()


def must(cluster, *arguments, stdin=""):
    status, out, err = cluster.ask(*arguments, stdin=stdin)
    expect(status == 0, f"pessoa {' '.join(arguments)} ended with {status}: {err}")
    return out


def as_json(cluster, *arguments):
    return json.loads(must(cluster, *arguments, "--output", "json"))


def refused(cluster, status, words, *arguments, stdin=""):
    found, out, err = cluster.ask(*arguments, stdin=stdin)
    expect(found == status and words in err, f"pessoa {' '.join(arguments)} ended with {found}: {out}{err}")


def records(cluster, topic):
    """With offsets, times, keys and headers."""
    found = map(json.loads, must(cluster, "consume", topic, "-e", "-f", "json").splitlines())
    return sorted(found, key=lambda record: (record["partition"], record["offset"]))


def newest_by_key(found):
    return {record["key"]: record for record in found}


def ranges(cluster, topic):
    return [(p["logStart"], p["highWatermark"]) for p in cluster.describe(topic)["partitions"]]


def manifest(directory):
    return {topic["name"]: topic for topic in json.loads((directory / "manifest.json").read_text())["backup"]["topics"]}


def expect_copy(source, target, topic):
    wanted, found = records(source, topic), records(target, topic)
    expect(wanted == found, f"{topic}: {len(found)} records differ from the {len(wanted)} of the source")
    expect(ranges(source, topic) == ranges(target, topic), f"{topic}: {ranges(target, topic)} instead of {ranges(source, topic)}")
    expect(source.describe(topic)["config"] == target.describe(topic)["config"], f"{topic} has other settings")


def spawn(cluster, *arguments, **options):
    return subprocess.Popen([*DIES_WITH_US, *cluster.command(*arguments)], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                            stderr=subprocess.PIPE, env=environment(), text=True, **options)


def kill_when(process, holds, what):
    """Lets the process run in short turns, so that it cannot finish between two looks."""
    began = time.monotonic()
    deadline = began + PATIENCE
    suspend(process)
    while not holds():
        expect(process.poll() is None and time.monotonic() < deadline, f"the command ended with {process.returncode} before {what}")
        process.send_signal(signal.SIGCONT)
        time.sleep(max(0.003, (time.monotonic() - began) / 1000))  # a slow build needs longer turns
        suspend(process)
    process.kill()
    process.communicate()


def add_unusual_topics(run):
    run.create(COMPACTED, 1, 3, "cleanup.policy=compact", "segment.bytes=16384", "min.cleanable.dirty.ratio=0.01")
    for turn in range(12):
        run.produce(COMPACTED, [(0, f"key-{i % 20}" if i or turn % 4 != 3 else f"once-{turn}", "v" * 100) for i in range(60)])
    run.wait(lambda: len(served := run.served(COMPACTED)) < 400 and served[0].offset == 180, "compaction has left gaps, also at the start")
    run.create("stamped", 2, 1, "message.timestamp.type=LogAppendTime", "max.message.bytes=16000000")
    run.must("produce", "stamped", "-p", "0", "-z", "zstd", stdin="".join(f"line {i}\n" for i in range(100)))
    run.must("produce", "stamped", "-p", "1", stdin="x" * 9_000_000 + "\n")
    run.create("emptied", 1, 3)
    run.must("produce", "emptied", stdin="gone\n" * 7)
    delete_records(run.cluster, "emptied", 7)
    run.create("empty", 2, 3)


def delete_records(cluster, topic, before):
    """In partition 0, by DeleteRecords, version 0."""
    body = (1).to_bytes(4, "big") + len(topic).to_bytes(2, "big") + topic.encode() + (1).to_bytes(4, "big") + bytes(4)
    answer = ask_kafka(cluster.leader(topic), 21, 0, body + before.to_bytes(8, "big") + (10_000).to_bytes(4, "big"))
    expect(answer.endswith(bytes(2)), f"DeleteRecords answered {answer!r}")


def other_sizes(run):
    """A cluster of three under load is restored on one node and on four."""
    add_unusual_topics(run)
    run.write()
    run.commit()
    run.write()
    delete_records(run.cluster, TOPIC, 30)
    run.create("live", 3, 3)
    witness = Witness(run.cluster, "live")
    run.await_progress(witness)
    directory = Path(run.cluster.root, "backup")
    acknowledged = witness.acknowledged()
    first = as_json(run.cluster, "backup", str(directory))
    expect((first["topics"], first["groups"]) == (6, 1), f"the backup says {first}")
    run.await_progress(witness)
    witness.finish()
    for nodes in (1, 4):
        with other_cluster(run, nodes) as target:
            must(target, "restore", str(directory))
            for topic in (TOPIC, "stamped", "emptied", "empty"):
                expect_copy(run.cluster, target, topic)
            prefix, ends = records(target, "live"), ranges(target, "live")
            expect(len(prefix) >= acknowledged, f"{len(prefix)} records were restored, and {acknowledged} acknowledged before the backup")
            expect(prefix == [r for r in records(run.cluster, "live") if r["offset"] < ends[r["partition"]][1]], "live is no prefix")
            kept = records(target, COMPACTED)
            expect(len(kept) < 400, f"the compacted topic has {len(kept)} records")
            # Each cluster compacts on its own, so either may have dropped more superseded records.
            expect(newest_by_key(kept) == newest_by_key(records(run.cluster, COMPACTED)), "the compacted topic differs")
            rest = must(target, "consume", TOPIC, "-g", GROUP, "-e", "-f", "%p %o\\n").splitlines()
            expect(sorted(rest) == sorted(f"{p} {o}" for p in range(3) for o in range(100, 200)), f"the group reads {len(rest)} records")
            expect(must(target, "produce", "emptied", "--report", "%o", stdin="next\n").split() == ["7"], "offsets do not go on")
            expect({len(p["replicas"]) for p in target.describe(TOPIC)["partitions"]} == {min(nodes, 3)}, "the replicas do not fit")
            target.stop(target.nodes)
            target.start(target.nodes)
            must(target, "cluster", "health", "-e")
            expect(records(target, COMPACTED)[-20:] == kept[-20:], "the compacted topic differs after a restart")
            expect_copy(run.cluster, target, TOPIC)
            must(target, "cluster", "verify")


def interrupted(run):
    """Both commands are killed and repeated, and the restore loses a leader."""
    run.create("bulk", 2, 3)
    for partition in "01":
        run.must("produce", "bulk", "-p", partition, stdin="".join(f"{i:06} {'x' * 2000}\n" for i in range(12_000)))
    run.must("group", "seek", GROUP, "--topic", "bulk", "--to", "end")
    directory = Path(run.cluster.root, "backup")

    def written():
        return sum(file.stat().st_size for file in directory.glob("*.batches"))

    kill_when(spawn(run.cluster, "backup", str(directory)), lambda: written() > 6_000_000, "6 MB were written")
    with other_cluster(run, 3) as target:
        refused(target, 4, "no finished backup", "restore", str(directory))
        again = as_json(run.cluster, "backup", str(directory))
        expect(again["bytesCopied"] < again["bytes"] - 4_000_000, f"the backup began anew: {again}")

        def restored():
            status, out, _ = target.ask("topic", "describe", "bulk", "--output", "json")
            return sum(max(p["highWatermark"], 0) for p in json.loads(out)["partitions"]) if status == 0 else 0

        kill_when(spawn(target, "restore", str(directory)), lambda: restored() > 1500, "1,500 records were restored")
        refused(target, 3, "being restored", "produce", "bulk", "--delivery-timeout", "1s", stdin="intruder\n")
        expect(any("being restored" in note for note in as_json(target, "cluster", "health")["notes"]), "health has no note")
        before = restored()
        last = spawn(target, "restore", str(directory))
        suspend(last)
        leader = target.leader("bulk", 1)
        last.send_signal(signal.SIGCONT)
        until(lambda: restored() > before, "the restore goes on")
        leader.end(signal.SIGKILL)
        _, err = last.communicate(timeout=PATIENCE)
        expect(last.returncode == 0, f"the second restore ended with {last.returncode}: {err}")
        expect_copy(run.cluster, target, "bulk")
        must(target, "produce", "bulk", "-p", "0", stdin="new\n")
        expect(must(target, "consume", "bulk", "-g", GROUP, "-e") == "new\n", "the group does not go on at its offsets")
        third = as_json(target, "restore", str(directory))
        expect(third["bytesCopied"] == 0 and must(target, "consume", "bulk", "-g", GROUP, "-e") == "", "a third restore changed something")


def repeated(run):
    """Later backups add what is new, and copy anew what is damaged or diverged."""
    run.create(COMPACTED, 1, 1, "cleanup.policy=compact", "delete.retention.ms=1")
    run.produce(COMPACTED, [(0, "key", "value")])
    run.create("dropped", 1, 1)
    run.write()
    [node] = run.nodes
    snapshot = run.back_up(node)
    run.write()
    directory = Path(run.cluster.root, "backup")

    def back_up(generations):
        report = as_json(run.cluster, "backup", str(directory))
        found = [p["generation"] for p in manifest(directory)[TOPIC]["partitions"]]
        expect(found == generations, f"the files have generations {found} instead of {generations}")
        expect(len(list(directory.iterdir())) == 6, f"the directory holds {sorted(os.listdir(directory))}")
        return report

    whole = back_up([0, 0, 0])["bytesCopied"]
    run.write(2)
    run.must("topic", "delete", "dropped", "--yes")
    del run.topics["dropped"]
    report = back_up([0, 0, 0])
    expect(0 < report["bytesCopied"] < whole / 4 and "dropped" in report["notes"][0], f"the second backup says {report}")
    expect(manifest(directory)[COMPACTED]["partitions"][0]["generation"] == 0, "a copy that lacks no tombstone was made anew")
    file = directory / f"{run.topics[TOPIC]['id']}.1.0.batches"
    file.write_bytes(file.read_bytes()[:100] + b"!" + file.read_bytes()[101:])
    back_up([0, 1, 0])
    run.cluster.stop([node])
    run.restore(node, snapshot)
    run.cluster.start([node])
    run.write(150)
    back_up([1, 2, 1])
    with other_cluster(run, 1) as target:
        must(target, "restore", str(directory))
        expect_copy(run.cluster, target, TOPIC)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def shift_offsets(directory, distance):
    """Rewrites a backup by docs/internals/formats/backup.md, as if its logs had begun so much later."""
    file = json.loads((directory / "manifest.json").read_text())
    for topic in file["backup"]["topics"]:
        for index, partition in enumerate(topic["partitions"]):
            path = directory / f"{topic['id']}.{index}.{partition['generation']}.batches"
            data, position = bytearray(path.read_bytes()), 0
            while position < len(data):
                base, length = struct.unpack_from(">qi", data, position)
                struct.pack_into(">q", data, position, base + distance)
                position += 12 + length
            path.write_bytes(data)
            partition.update(start=partition["start"] + distance, end=partition["end"] + distance, crc32c=crc32c(data))
    file["crc32c"] = crc32c(json.dumps(file["backup"], separators=(",", ":")).encode())
    (directory / "manifest.json").write_text(json.dumps(file))


def kafka_details(run):
    """Offsets beyond 32 bits, the metadata of a committed offset, and a setting that only Kafka's clients may set."""
    distance = 10 ** 10
    [node] = run.nodes
    run.write(10)
    run.commit()
    one = struct.pack(">i", 1)
    setting = kafka_string("preallocate") + b"\0" + kafka_string("true")
    ask_kafka(node, 44, 0, one + b"\2" + kafka_string(TOPIC) + one + setting + b"\0")  # IncrementalAlterConfigs
    offset = one + kafka_string(TOPIC) + one + struct.pack(">iq", 0, 4) + kafka_string("100% of shard 7")
    ask_kafka(node, 8, 2, kafka_string(GROUP) + struct.pack(">i", -1) + kafka_string("") + struct.pack(">q", -1) + offset)  # OffsetCommit
    first, second = Path(run.cluster.root, "first"), Path(run.cluster.root, "second")
    run.must("backup", str(first))
    shift_offsets(first, distance)
    with other_cluster(run, 3) as target:
        must(target, "restore", str(first))
        read = subprocess.run(["kcat", "-b", target.nodes[0].address(3), "-C", "-t", TOPIC, "-p", "1", "-o", "beginning", "-e", "-q",
                               "-f", "%o\\n"], capture_output=True, text=True, timeout=PATIENCE, check=True)
        expect(read.stdout.split() == [str(distance + i) for i in range(10)], f"kcat reads the offsets {read.stdout.split()}")
        target.stop(target.nodes)
        target.start(target.nodes)
        must(target, "cluster", "health", "-e")
        must(target, "cluster", "verify")
        must(target, "backup", str(second))
    saved, again = manifest(first)[TOPIC], manifest(second)[TOPIC]
    expect(saved["config"] == again["config"] == {"preallocate": "true"}, f"the settings are {saved['config']} and {again['config']}")
    expect(saved["groups"] == again["groups"] and "100%25 of shard 7" in str(again["groups"]), f"the groups are {again['groups']}")
    expect([(p["start"], p["end"]) for p in again["partitions"]] == [(distance, distance + 10)] * 3, f"the logs are {again['partitions']}")


def bad_backups(run):
    run.create("other", 1, 1)
    run.write()
    directory = Path(run.cluster.root, "backup")
    path = str(directory)
    refused(run.cluster, 4, "no topic of the cluster matches", "backup", path, "--topic", "odrers*")
    refused(run.cluster, 1, "is no backup", "backup", run.cluster.root)
    run.must("backup", path)
    run.write(2000)
    before = (directory / "manifest.json").read_bytes()

    def limit_files():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (10_000, 10_000))

    full = spawn(run.cluster, "backup", path, preexec_fn=limit_files)
    _, err = full.communicate(timeout=PATIENCE)
    expect(full.returncode == 1 and "cannot write" in err, f"a backup without room ended with {full.returncode}: {err}")
    expect((directory / "manifest.json").read_bytes() == before, "a failed backup changed the manifest")
    refused(run.cluster, 1, "never overwrites", "restore", path)
    holder = os.open(path, os.O_RDONLY)
    fcntl.flock(holder, fcntl.LOCK_EX)
    refused(run.cluster, 1, "another backup or restore", "backup", path)
    os.close(holder)
    name = f"{run.topics[TOPIC]['id']}.2.0.batches"
    damages = [(name, lambda data: data[:200] + b"!" + data[201:], 1, "checksum"), (name, lambda data: data[:61], 1, "damaged"),
               (name, lambda data: b"", 1, "cut short"), (name, None, 4, "cannot open"),
               ("manifest.json", lambda data: data[:len(data) // 2], 1, "cut short"),
               ("manifest.json", lambda data: data.replace(b'"end": 100', b'"end": 101'), 1, "checksum"),
               ("manifest.json", lambda data: data.replace(b'"format": 1', b'"format": 5'), 1, "newer release")]
    with other_cluster(run, 1) as target:
        files = contents(directory)
        refused(target, 1, "holds a backup of cluster", "backup", path)
        expect_unchanged(directory, files)
        for file, change, status, words in damages:
            copy = Path(shutil.copytree(directory, Path(run.cluster.root, f"damaged-{next(run.serial)}")))
            if change is None:
                (copy / file).unlink()
            else:
                (copy / file).write_bytes(change((copy / file).read_bytes()))
            refused(target, status, words, "restore", str(copy))
        expect(TOPIC not in must(target, "topic", "list"), "a refused restore has created a topic")
        refused(target, 4, "no topic of the backup matches", "restore", path, "--topic", "none")
        expect(as_json(target, "restore", path, "--topic", "ord*")["topics"] == 1, "the pattern chose other topics")
        expect(ranges(target, TOPIC) == [(0, 100)] * 3, "the backup before the failed one is not whole")


SCENARIOS = [Scenario(other_sizes), Scenario(interrupted), Scenario(repeated, nodes=1), Scenario(kafka_details, nodes=1),
             Scenario(bad_backups, nodes=1)]

if __name__ == "__main__":
    sys.exit(main(SCENARIOS))
