"""examples/own_connector.cpp, built against the installed package; and the files of examples/connect."""
import os
import re
import subprocess
import unittest
from pathlib import Path

from connect_world import ConnectWorld
from world import PATIENCE

FILES = Path(os.environ.get("PESSOA_EXAMPLE_SOURCES", Path(__file__).resolve().parents[2] / "examples"), "connect")


class Examples(ConnectWorld):
    def test_own_connectors_move_records_once(self):
        program, file = Path(os.environ["PESSOA_EXAMPLES"], "own_connector"), FILES / "own.toml"
        upgraded, has_where = re.subn("(?m)^where = .*", 'select = "* WHERE _value::int % 250 = 0"', file.read_text())
        if has_where:  # the file of an earlier release
            refused = subprocess.run([program, "run", file, "-e"], env=self.env, capture_output=True, text=True, timeout=PATIENCE)
            self.assertEqual((refused.returncode, "where is replaced by SQL" in refused.stderr), (2, True), refused.stderr)
            file = Path(self.path("own.toml"))
            file.write_text(upgraded)
        command = [program, "run", file, "-e"]
        printed = [subprocess.run(command, env=self.env, stdout=subprocess.PIPE, check=True, timeout=PATIENCE).stdout for _ in range(2)]
        self.assertEqual(printed, [b"0\n250\n500\n750\n", b""])
        self.assertEqual(self.values("numbers"), [str(n) for n in range(1000)])

    def test_each_file_is_valid(self):
        """`reset` loads the file before it looks for the name, and so reaches no server."""
        paths = sorted(FILES.glob("*-s*.toml"))
        self.assertGreaterEqual(len(paths), 9)
        for path in paths:
            self.fails(4, "the file has no connector", "connect", "reset", path, "absent")


if __name__ == "__main__":
    unittest.main()
