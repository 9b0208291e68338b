"""`WHERE _key = '...'` finds what `pessoa get` finds, whatever the key looks like."""
import unittest

from sql_world import SqlWorld
from statements import quoted

KEYS = ["7", "07", "7.0", "7e0", "+7", "-0", "1767571200", "20260105", "2026-01-05", "2026-01-05T00:00:00Z", "2026-01-05 01:00+01",
        "2026-01-05T00:00:00.000000001Z", "0001-01-01", "10:00", "1 day", "true", "t", "null", "NaN", "infinity", '"7"', '{"id":7}',
        '{"id": 7}', "[1]", " 7", "7 ", "o'k", "a\\b", "a\nb", "É", "é"]


class Keys(SqlWorld):
    def test_each_key_finds_only_its_row(self):
        self.ok("topic", "create", "indexed", "-p", "3", "-c", "cleanup.policy=compact", "-c", "index.keys=true")
        self.table("plain", partitions=3)
        for topic in "indexed", "plain":
            self.put(topic, [(key, {"n": number}) for number, key in enumerate(KEYS)])
        for number, key in enumerate(KEYS):
            with self.subTest(key):
                self.assertEqual(self.ok("get", "indexed", "--", key).json(), {"n": number})
                self.assertEqual(self.column(f"SELECT n FROM indexed WHERE _key = {quoted(key)}"), [number])
                self.assertEqual(self.column(f"SELECT n FROM plain WHERE _key IN ({quoted(key)}, 'other')"), [number])


if __name__ == "__main__":
    unittest.main(verbosity=2)
