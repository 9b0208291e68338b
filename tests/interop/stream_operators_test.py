"""Our test driver beside Kafka's TopologyTestDriver: 200 seeded inputs for each operator, compared after every record.

A case is {"operator", "size", "advance", "grace", "records": [[topic, key, value, time], ...]}; its result has, for each record,
the list of [key, value, time] that it caused. docs/reference/stream-semantics.md names the departures that the inputs avoid.
"""
import json
import os
import random
import subprocess
import tempfile
import unittest

from jvm import java_command

SEEDS, RECORDS = 200, 60
OPERATORS = ["filter", "map", "flat_map", "merge", "key_by", "count", "aggregate", "tumbling_updates", "tumbling_final", "hopping_updates",
             "hopping_final", "session", "table_join", "table_left_join", "stream_join", "stream_left_join"]


def make_case(operator, seed):
    choice = random.Random(f"{operator} {seed}")
    size, grace = choice.randint(1, 20), choice.randint(0, 15)
    disorder = {"session": grace, "stream_join": grace, "stream_left_join": min(grace, size)}.get(operator, 40)
    topics = ["left", "right"] if operator == "merge" or "join" in operator else ["left"]
    now, records = 0, []
    for _ in range(RECORDS):
        now += choice.randint(0, 6)
        records.append([choice.choice(topics), None if choice.random() < 0.05 else choice.choice("abc"),
                        None if choice.random() < 0.08 else str(choice.randrange(100)), max(0, now - choice.randint(0, disorder))])
    records += [[topic, "end " + topic, "0", now + 1000 * step] for step in (1, 2) for topic in reversed(topics)]
    return {"operator": operator, "size": size, "advance": choice.randint(1, size), "grace": grace, "records": records}


def comparable(operator, steps):
    """Kafka emits the unmatched records of a left join later than we do."""
    def is_unmatched(result):
        return operator == "stream_left_join" and result[1].endswith("+null") and result[0] is not None

    unmatched = [result for step in steps for result in step if is_unmatched(result) and not result[0].startswith("end")]
    return [sorted(step, key=json.dumps) for step in [*([r for r in step if not is_unmatched(r)] for step in steps), unmatched]]


class Differential(unittest.TestCase):
    def results(self, command, cases):
        done = subprocess.run(command, input="".join(json.dumps(case) + "\n" for case in cases), capture_output=True, text=True,
                              timeout=1200, check=False)
        self.assertEqual(done.returncode, 0, done.stderr[-3000:])
        return [json.loads(line) for line in done.stdout.splitlines()]

    def test_every_operator(self):
        cases = [make_case(operator, seed) for operator in OPERATORS for seed in range(SEEDS)]
        with tempfile.TemporaryDirectory() as state:
            theirs = self.results(java_command("StreamsCases", state, level="error"), cases)
        ours = self.results([os.environ["PESSOA_STREAMS_CASES"]], cases)
        self.assertEqual((len(ours), len(theirs)), (len(cases), len(cases)))
        for index, operator in enumerate(OPERATORS):
            with self.subTest(operator=operator):
                compared = 0
                for at in range(index * SEEDS, (index + 1) * SEEDS):
                    steps = zip(comparable(operator, ours[at]), comparable(operator, theirs[at]), strict=True)
                    for step, (mine, kafkas) in enumerate(steps):
                        self.assertEqual(mine, kafkas, f"after record {step} of {cases[at]}")
                        compared += len(mine)
                self.assertGreater(compared, SEEDS)
                print(f"{operator}: {SEEDS} inputs, {compared} results, all equal", flush=True)


if __name__ == "__main__":
    unittest.main()
