"""packaging/symbol_versions.py on small programs, which GCC 16 and Debian 12 can make too new for RHEL 9."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "packaging/symbol_versions.py"
PROGRAM = """
#include <cstdlib>
int main(int count, char**) { EXTRA; }
"""


class SymbolVersions(unittest.TestCase):
    def checked(self, extra="", *options):
        program = Path(self.enterContext(tempfile.TemporaryDirectory()), "program")
        subprocess.run(["g++", "-xc++", "-", f"-DEXTRA={extra}", "-o", program, *options], input=PROGRAM, text=True, check=True)
        return subprocess.run([sys.executable, "-B", SCRIPT, program], capture_output=True, text=True)

    def refused(self, *words, says):
        done = self.checked(*words)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, says)

    def test_old_symbols_pass(self):
        done = self.checked("delete new int")
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_a_later_libgcc_is_refused(self):
        self.refused("volatile _Float16 half = count; return float{half} > 1", says="program needs GCC_12.0.0, for .*hfsf2")

    def test_a_later_glibc_is_refused(self):
        self.refused("arc4random()", says="program needs GLIBC_2.36, for arc4random\n")
        self.refused("", "-Wl,-z,pack-relative-relocs", says="program needs GLIBC_ABI_DT_RELR, for the loader\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
