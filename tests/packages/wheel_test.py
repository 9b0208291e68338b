"""A wheel in a Debian that has only Python: installed with pip, and used against a node that runs outside.

wheel_test.py ROOT.tar PACKAGES CLASS
"""
from __future__ import annotations

import glob
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import unittest
from pathlib import Path

import conda
import debian_root
from debian_root import PATIENCE, Root

TREE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TREE / "tests/system"), str(TREE / "tests/security")]

from secured_world import SecuredWorld  # noqa: E402

TAR, PACKAGES = sys.argv[1:3]
PYTHON = "/opt/venv/bin/python"
# Python's ssl module loads the system's OpenSSL beside the wheel's.
EVERY_LIBRARY = """
import ssl, pessoa
with pessoa.connect() as cluster:
    cluster.admin().create_topic("codecs", 1)
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        cluster.producer(settings={"compression.type": codec}).send("codecs", codec * 1000).result()
    print(*(record.value[:len(record.value) // 1000].decode() for record in cluster.consumer("codecs").until_end()))
"""
RECORDS = """
import pessoa
with pessoa.connect() as cluster:
    cluster.admin().create_topic("t", 1)
    producer = cluster.producer()
    producer.send("t", b"value", key="key", headers={"name": "text"}).result()
    [record] = cluster.consumer("t").until_end()
    print(record.key, record.value, record.headers, record in {tuple(record)})
    try:
        producer.send("t", 7)
    except TypeError as error:
        print(error)
"""


class Wheel(SecuredWorld):
    debian: Root

    @classmethod
    def install_python(cls) -> str:
        return conda.install_python(cls.debian)

    @classmethod
    def setUpClass(cls) -> None:
        cls.debian = debian_root.unpack(TAR)
        python = cls.install_python()
        debian_root.leave_network()
        for wheel in glob.glob(os.path.join(PACKAGES, "pessoa-*.whl")):
            shutil.copy(wheel, cls.debian.at("tmp"))
        cls.debian.ok(python, "-m", "venv", "/opt/venv")
        print(cls.debian.ok(PYTHON, "--version"), flush=True)
        cls.debian.ok(PYTHON, "-m", "pip", "install", "--no-index", "--find-links", "/tmp", "--pre", "pessoa")

    def test_a_record_is_a_tuple_with_its_hash_and_a_wrong_type_is_named(self) -> None:
        self.assertEqual(self.debian.ok(f"PESSOA_BOOTSTRAP={self.start().rpc}", PYTHON, "-c", RECORDS).splitlines(),
                         ["b'key' b'value' (('name', b'text'),) True", "value must be bytes, str or None, not int: serialize it first"])

    def test_the_system_has_no_compiler_and_none_of_our_packages(self) -> None:
        installed = self.debian.ok("dpkg-query", "-W", "-f", "${Package}\n").split()
        unwanted = r"^(gcc|g\+\+|clang)(-\d+)?$|pessoa|capnp|snappy|isal|simdjson"
        self.assertEqual([name for name in installed if re.search(unwanted, name)], [])

    def test_the_program_of_the_readme_runs(self) -> None:
        [program] = re.findall(r"```python\n(.*?)```", (TREE / "README.md").read_text(encoding="utf-8"), re.DOTALL)
        command = self.debian.command(f"PESSOA_BOOTSTRAP={self.start().rpc}", PYTHON, "-u", "-c", program)
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout is not None
            bound = threading.Timer(PATIENCE, process.kill)
            bound.start()
            values = [process.stdout.readline().split(" ", 2)[-1] for _ in range(100)]
            process.send_signal(signal.SIGTERM)
            bound.cancel()
        self.assertEqual(sorted(values), sorted(f"b'order {number}'\n" for number in range(100)))

    def test_tls_and_every_codec_work(self) -> None:
        node = self.node()
        shutil.copy(self.path("secret"), self.debian.at("tmp/secret"))
        printed = self.debian.ok(f"PESSOA_BOOTSTRAP={node.rpc}", "PESSOA_SECRET_FILE=/tmp/secret", PYTHON, "-c", EVERY_LIBRARY)
        self.assertEqual(printed, "gzip snappy lz4 zstd\n")

    def test_no_library_shares_symbols_with_pycapnp(self) -> None:
        """python/copy_library.py says why a "unique" symbol of Cap'n Proto would crash a program that imports both."""
        libraries = [path for path in Path(self.debian.at("opt/venv")).rglob("lib*.so") if re.match("libpessoa-(kj|capnp)", path.name)]
        self.assertEqual(len(libraries), 4, libraries)
        self.assertNotIn(b" UNIQUE ", subprocess.run(["readelf", "--dyn-syms", *libraries], capture_output=True, check=True).stdout)

    def test_it_works_beside_the_systems_cpp_runtime(self) -> None:
        """That one is too old for the module, and another package may have loaded it first."""
        program = "import ctypes; ctypes.CDLL('libstdc++.so.6')\n" + EVERY_LIBRARY
        self.assertEqual(self.debian.ok(f"PESSOA_BOOTSTRAP={self.start().rpc}", PYTHON, "-c", program), "gzip snappy lz4 zstd\n")

    def test_the_types_and_the_pytest_plugin_are_installed(self) -> None:
        files = self.debian.ok(PYTHON, "-m", "pip", "show", "--files", "--verbose", "pessoa").split()
        self.assertLessEqual({"pessoa/py.typed", "pessoa/_native.pyi", "pessoa/licences/libssl3", "[pytest11]"}, set(files))


class OnPython315(Wheel):
    @classmethod
    def install_python(cls) -> str:
        return conda.install_python(cls.debian, "3.15")


class OnRuntimesOfRhel9(Wheel):
    @classmethod
    def install_python(cls) -> str:
        conda.use_runtimes_of_rhel_9(cls.debian)
        return super().install_python()


if __name__ == "__main__":
    debian_root.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
