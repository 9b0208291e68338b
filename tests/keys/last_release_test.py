"""Today's command against a node of the last release, whose command PESSOA_OLD_BIN names."""
import os
import shlex
import unittest

from keys_world import KEYS, ROWS, TABLE, KeysWorld, rows


class LastRelease(KeysWorld):
    def start(self):
        return super().start(prefix=("sh", "-c", f'exec {shlex.quote(os.environ["PESSOA_OLD_BIN"])} "$@"'))

    def test_a_table_is_followed_and_its_split_keys_are_mended_by_a_copy(self):
        self.ok("topic", "create", "t", "-p", "2", *TABLE)
        self.librdkafka("t", KEYS)
        self.ok("produce", "t", *ROWS, stdin=rows(KEYS, "second"))
        self.assertEqual(self.split_keys("t"), [])
        self.ok("topic", "alter", "t", "-p", "5")
        self.librdkafka("t", KEYS, "third")
        self.fails(2, "pessoa topic copy t NEW", "produce", "t", *ROWS, stdin=rows(KEYS, "NULL"))
        self.ok("topic", "copy", "t", "new")
        self.ok("produce", "new", *ROWS, stdin=rows(KEYS[1:], "NULL"))
        self.assertEqual(self.ok("consume", "new", "--latest").out, b"k0\tthird\n")


if __name__ == "__main__":
    unittest.main()
