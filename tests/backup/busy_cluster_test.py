"""Backups of three busy nodes, each restored into a new cluster where the applications run again. Longer: PESSOA_BACKUP_ROUNDS=20."""
import itertools
import json
import os
import shutil
import sys
import threading
import time
import unittest
from collections import Counter
from pathlib import Path

from backup_world import BUSY_COMPACTION, BackupWorld
from connect_world import toml_text
from world import BINARY, PATIENCE

ROUNDS = int(os.environ.get("PESSOA_BACKUP_ROUNDS", "3"))
SLOW_SECONDS = 32  # streams trim their topics three times meanwhile
PRICES = 50
BANK = Path(__file__).parent.parent / "chaos" / "bank_librdkafka.py"
TALLY = ("--name", "tally", "INSERT INTO totals SELECT page AS _key, count(*) AS n FROM visits GROUP BY page")


class BusyCluster(BackupWorld):
    def setUp(self):
        super().setUp()
        self.node.end()
        flags = ("--upkeep-interval", "200ms", "--offsets-partitions", "3", "--peer-listen", "127.0.0.1:0")
        self.node = self.start(self.path("1"), *flags)
        others = [self.start(self.path(name), *flags, "--join", self.node.at["peer"], new=False) for name in "23"]
        self.source = self.env["PESSOA_BOOTSTRAP"] = ",".join(node.rpc for node in (self.node, *others))
        self.ok("cluster", "health", "-e")
        for topic in ("transfers", "ledger", "visits"):
            self.ok("topic", "create", topic, "-p", "2", "-r", "3")
        self.ok("topic", "create", "prices", "-p", "1", "-r", "3", *BUSY_COMPACTION)
        self.log = Path(self.path("visits.log"))
        self.log.touch()
        self.definition = Path(self.path("web.toml"))
        self.definition.write_text(toml_text({"source.web": {"type": "file", "paths": [str(self.log)], "topic": "visits"}}))
        self.backup_settings = Path(self.path("backup.properties"))
        self.backup_settings.write_text("client.id=backup\n")
        self.feeding = threading.Lock()  # held while the input must not grow
        self.over = threading.Event()

    def feed(self, producer):
        for number in itertools.count():
            with self.feeding, self.log.open("a") as log:
                log.write(json.dumps({"page": f"page{number % 7}", "number": number}) + "\n")
                producer.produce("transfers", f"account{number % 5} account{number % 11} {number % 100 + 1}", partition=number % 2)
                producer.produce("prices", str(number).ljust(500), f"price{number % PRICES}")
                producer.poll(0)
            if self.over.wait(0.02):
                return

    def start_feeding(self):
        feeder = threading.Thread(target=self.feed, args=(self.producer(**{"enable.idempotence": True}),))
        feeder.start()
        self.addCleanup(feeder.join)
        self.addCleanup(self.over.set)

    def start_applications(self):
        return [self.spawn([sys.executable, "-B", BANK, self.node.kafka, "transfers", "ledger", "bank"]),
                self.spawn([BINARY, "connect", "run", self.definition]), self.worker(*TALLY)]

    def back_up_slowly(self):
        self.ok("quota", "set", "--client-id", "backup", "--consume", "2k")
        slow = self.begin_backup("--client-settings", self.backup_settings)
        time.sleep(SLOW_SECONDS)
        self.assertIsNone(slow.poll())
        self.ok("quota", "remove", "--client-id", "backup")
        return self.finish(slow)

    def check_ledger(self):
        """Returns the number of booked transfers."""
        amounts = [int(amount) for amount in self.lines("ledger")]
        self.assertEqual(sum(amounts), 0)
        return len(amounts) // 2

    def check_cut(self):
        self.assertEqual(self.check_ledger(), sum(self.committed("ledger-booking")))
        newest = sorted(int(value) for value in dict(line.split()[:2] for line in self.lines("prices", "%k %v")).values())
        self.assertEqual(newest, list(range(newest[-1] - PRICES + 1, newest[-1] + 1)))

    def check_applications(self):
        lines = self.log.read_text().splitlines()
        transfers = len(self.lines("transfers"))
        wanted = Counter(json.loads(line)["page"] for line in lines)
        applications = self.start_applications()

        def totals():
            return {page: json.loads(total)["n"] for page, total in self.read("totals", 1)}

        self.until(lambda: sum(totals().values()) >= len(lines) and sum(self.committed("ledger-booking")) >= transfers,
                   "the applications have caught up")
        applications[0].process.kill()
        self.assertEqual([application.stop() for application in applications[1:]], [0, 0])
        self.assertEqual(sorted(self.lines("visits")), sorted(lines))
        self.assertEqual(totals(), wanted)
        self.assertEqual(self.check_ledger(), transfers)

    def check_restore(self):
        busy_node = self.node
        with self.feeding:
            self.restore_elsewhere()
            self.check_cut()
            self.check_applications()
        self.node.end()
        self.node, self.env["PESSOA_BOOTSTRAP"] = busy_node, self.source

    def test_the_applications_go_on_with_exact_results(self):
        self.start_feeding()
        applications = self.start_applications()
        self.read("prices", PRICES)
        self.read("totals", 1)
        self.read("ledger", 1)
        self.ok("topic", "alter", "tally.totals.changelog", *BUSY_COMPACTION)
        for number in range(ROUNDS):
            crashed = self.open_transaction("crashed", "ledger")  # its value is no amount
            time.sleep(1.5)
            adds = number % 2 == 1
            if not adds:
                shutil.rmtree(self.directory, ignore_errors=True)
            is_slow = number % 7 == 2
            report = self.back_up_slowly() if is_slow else self.back_up()
            self.assertEqual([note for note in report["notes"] if "quota" not in note], [])
            self.check_restore()
            crashed.abort_transaction(PATIENCE)
            self.assertEqual([application.process.poll() for application in applications], [None] * 3)
            print(f"round {number + 1}: {'added' if adds else 'new'}{', slow' if is_slow else ''}, {report['bytesCopied']} bytes copied, "
                  f"{len(self.log.read_text().splitlines())} lines", file=sys.stderr)
        self.assertGreater(self.node.metric("pessoa_compactions_total"), ROUNDS)


if __name__ == "__main__":
    unittest.main()
