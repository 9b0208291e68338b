"""A schedule writes each of its times once. Its line has seconds here; cron_test.cpp has the calendar."""
import json
import unittest
from datetime import datetime

from run_world import RunWorld


def schedule(cron="* * * * * *", **more):
    return {"source.tick": {"type": "schedule", "cron": cron, "topic": "ticks", **more}}


class Schedule(RunWorld):
    def times(self):
        lines = self.run_command("consume", "ticks", "-e").out.splitlines()
        return [int(datetime.fromisoformat(json.loads(line)["time"]).timestamp()) for line in lines]

    def await_more(self, count):
        wanted = len(self.times()) + count
        self.until(lambda: len(self.times()) >= wanted, f"{wanted} times are written")

    def set_position(self, seconds):
        """As if the last worker had stopped at that time."""
        self.produce("connect.tick", [{"key": "position/time", "value": str(seconds * 1_000_000)}], "-f", "json")

    def test_each_time_is_written_once_while_workers_are_killed(self):
        file = self.config(schedule())
        processes = [self.run_file(file)]
        for _ in range(2):
            self.await_more(2)
            processes.append(self.run_file(file))
            processes.pop(0).process.kill()
        self.await_more(2)
        times = self.times()
        self.assertEqual(times, list(range(times[0], times[0] + len(times))))
        self.assertEqual(self.records("ticks")[0]["key"], "tick")

    def test_after_an_outage_it_writes_the_last_missed_time_or_all(self):
        today = int(datetime.now().timestamp()) // 86400
        # The last time is between one and twenty-three hours ago, whenever this runs.
        hour = (int(datetime.now().timestamp()) // 3600 + 12) % 24
        daily = f"0 {hour} * * *"
        last = (today * 24 + hour) * 3600 - (86400 if hour >= 12 else 0)
        self.catch_up(schedule(daily))
        self.assertEqual(self.times(), [])
        self.set_position(last - 3 * 86400)
        self.catch_up(schedule(daily))
        self.assertEqual(self.times(), [last])
        self.set_position(last - 3 * 86400)
        self.catch_up(schedule(f"00  0{hour} * * *", missed="all"))
        self.assertEqual(self.times()[1:], [last - 2 * 86400, last - 86400, last])

    def test_a_changed_line_has_missed_nothing_and_a_wrong_clock_blocks(self):
        hour = int(datetime.now().timestamp()) // 3600
        self.catch_up(schedule(f"0 {(hour + 11) % 24} * * *"))
        self.set_position((hour - 100) * 3600)
        changed = schedule(f"0 {(hour + 12) % 24} * * *", missed="all")
        self.catch_up(changed)
        self.assertEqual(self.times(), [])
        self.set_position((hour + 100) * 3600)
        self.is_blocked(changed, "far ahead of this machine's clock")

    def test_the_line_is_read_in_the_time_zone(self):
        checked = self.ok("run", "--check", self.config(schedule("0 3 * * *", time_zone="Asia/Kolkata")))
        self.assertRegex(checked.out.decode(), "its next time is .*T21:30:00Z")

    def test_a_payload_is_the_value_and_the_time_a_header(self):
        self.run_file(self.config(schedule(payload="clean up")))
        self.read("ticks", 1)
        record = self.records("ticks")[0]
        self.assertEqual(record["value"], "clean up")
        self.assertRegex(record["headers"]["schedule-time"], r"^\d{4}-.*:\d\dZ$")


if __name__ == "__main__":
    unittest.main(verbosity=2)
