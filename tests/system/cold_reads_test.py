"""A consumer that is behind the page cache, while another topic is written."""
import subprocess
import unittest

from world import BINARY, PATIENCE, World

RECORDS = b"".join(b"%08d %s\n" % (number, b"x" * 1000) for number in range(20_000))


class ColdReads(World):
    def paced_fetches(self, *flags):
        """Reads an old topic beside a producer, and returns how many answers the node delayed."""
        node = self.start()
        for topic in ("old", "tail"):
            self.ok("topic", "create", topic, "-p", "1")
        self.ok("produce", "old", stdin=RECORDS)
        node.end()
        node = self.start(None, *flags, new=False)
        producer = subprocess.Popen([BINARY, "bench", "produce", "--topic", "tail", "--rate", "200/s", "--duration", "5m"],
                                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=self.env)
        self.addCleanup(producer.wait, PATIENCE)
        self.addCleanup(producer.kill)
        node.until(lambda: node.metric("pessoa_records_in_total") > 0)
        self.assertTrue(self.ok("consume", "old", "-e").out == RECORDS, "the records differ")
        self.assertGreaterEqual(node.metric("pessoa_storage_page_cache_missed_bytes_total"), len(RECORDS))
        return node.metric("pessoa_fetches_paced_total")

    def test_a_share_delays_answers_and_loses_no_record(self):
        self.assertGreater(self.paced_fetches("--cold-read-share", "5"), 0)

    def test_nothing_is_delayed_by_default(self):
        self.assertEqual(self.paced_fetches(), 0)


if __name__ == "__main__":
    unittest.main()
