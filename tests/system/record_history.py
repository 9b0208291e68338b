"""Writes topics whose offsets are not their records, and knows which records a reader of committed ones must get."""
import os
import random
import subprocess
import time

from world import BINARY, PATIENCE

LINE = "%p %k %v\\n"


def seeded():
    seed = int(os.environ.get("PESSOA_TEST_SEED", random.randrange(1 << 32)))
    print(f"PESSOA_TEST_SEED={seed}")
    return random.Random(seed)


class Transaction:
    """`produce --atomic`, open until its input ends."""

    def __init__(self, world, topic, name):
        self.world, self.topic, self.is_committed = world, topic, False
        self.process = subprocess.Popen([BINARY, "produce", topic, "--atomic", "--transactional-id", name, "-f", LINE, "--report", "%o"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=world.env)
        world.enterContext(self.process)
        world.addCleanup(self.process.kill)

    def write(self, lines):
        """Returns when they are stored."""
        self.process.stdin.write("".join(lines).encode())
        self.process.stdin.flush()
        for _ in lines:
            self.world.assertTrue(self.process.stdout.readline())

    def end(self, commit):
        self.process.communicate(b"" if commit else b"not a record\n", timeout=PATIENCE)
        self.world.assertEqual(self.process.returncode, 0 if commit else 1)
        self.is_committed = commit


def read_values(world, topic, partitions, *flags):
    """The values of each partition."""
    values = [[] for _ in range(partitions)]
    for line in world.ok("consume", topic, "-e", "-f", "%p %v\\n", *flags).out.decode().splitlines():
        values[int(line.split()[0])].append(line.split()[1])
    return values


def await_markers(world):
    deadline = time.monotonic() + PATIENCE
    while any(each["state"].startswith(("Ongoing", "Prepare")) for each in world.ok("txn", "list", "--output", "json").json()):
        world.assertLess(time.monotonic(), deadline)
        time.sleep(0.02)


def write_transaction(world, topic, values, commit=True):
    """To partition 0. Returns when its marker is stored."""
    transaction = Transaction(world, topic, f"{topic}-writer")
    for first in range(0, len(values), 500):  # so that the pipe of its reports does not fill
        transaction.write([f"0 k {value}\n" for value in values[first:first + 500]])
    transaction.end(commit)
    await_markers(world)


def write_history(world, topic, partitions, draw, steps=30, keys=1000):
    """Plain writes between overlapping transactions that commit or abort. Returns the committed values of each partition."""
    written, open_ones = [], []
    for step in range(steps):
        if len(open_ones) < 3 and draw.random() < 0.4:
            open_ones.append(Transaction(world, topic, f"{topic}-{step}"))
        writer = draw.choice([None, *open_ones])
        records = [(draw.randrange(partitions), f"v{len(written) + i}") for i in range(draw.choice([1, 1, 2, 5, 40]))]
        lines = [f"{partition} k{draw.randrange(keys)} {value}\n" for partition, value in records]
        if writer:
            writer.write(lines)
        else:
            world.ok("produce", topic, "-f", LINE, stdin="".join(lines).encode())
        written += [(writer, *record) for record in records]
        if open_ones and draw.random() < 0.4:
            open_ones.pop(draw.randrange(len(open_ones))).end(commit=draw.random() < 0.5)
    for transaction in open_ones:
        transaction.end(commit=draw.random() < 0.5)
    last = Transaction(world, topic, f"{topic}-last")  # so that every partition ends in offsets without records
    last.write([f"{partition} k aborted\n" for partition in range(partitions)] * 3)
    last.end(commit=False)
    await_markers(world)
    return [[value for writer, at, value in written if at == partition and (not writer or writer.is_committed)]
            for partition in range(partitions)]


def counts_to_try(values):
    sizes = {len(each) + more for each in values for more in (-1, 0, 1)}
    return sorted(count for count in {1, 2, 7, 33, 10**15} | sizes if count > 0)
