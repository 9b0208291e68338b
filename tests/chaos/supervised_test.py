"""The bounds on restarts, with shell commands as workers."""
import tempfile
import unittest
from collections import Counter
from pathlib import Path

from cluster import Trouble
from supervised import Worker, check_restarts


class Restarts(unittest.TestCase):
    def restarted(self, script, times, end=lambda worker: worker.process.wait(60)):
        worker = Worker(["sh", "-c", script], Path(self.enterContext(tempfile.TemporaryDirectory()), "worker.log"))
        self.addCleanup(worker.kill)
        for _ in range(times):
            end(worker)
            worker.supervise()
        return [worker]

    def test_kills_do_not_count(self):
        check_restarts(self.restarted("exec sleep 60", 3, Worker.kill), Counter())

    def test_a_crash_fails_at_once(self):
        with self.assertRaisesRegex(Trouble, "ended with signal 9"):
            self.restarted("kill -KILL $$", 1)

    def test_ends_need_faults_of_nodes(self):
        workers = self.restarted("exit 1", 3)
        check_restarts(workers, Counter({"nodes killed": 1, "nodes paused": 1}))
        with self.assertRaisesRegex(Trouble, "ended 3 times in 1 faults"):
            check_restarts(workers, Counter({"nodes killed": 1, "workers killed": 9}))

    def test_hung_calls_must_be_rare(self):
        workers = self.restarted("kill -ALRM $$", 2)
        check_restarts(workers, Counter({"nodes killed": 20}))
        with self.assertRaisesRegex(Trouble, "hung 2 times in 19 faults"):
            check_restarts(workers, Counter({"nodes killed": 19}))

    def test_one_fault_may_hang_several_workers(self):
        check_restarts(self.restarted("kill -ALRM $$", 1) + self.restarted("kill -ALRM $$", 1), Counter({"nodes killed": 1}))


if __name__ == "__main__":
    unittest.main()
