"""examples/shop in a Debian that has only what its page asks for: our packages, the wheel and PostgreSQL.

installed_shop_test.py ROOT.tar PACKAGES
"""
from __future__ import annotations

import os
import shutil
import sys
import unittest
from pathlib import Path

import conda
import debian_root

TAR, PACKAGES = sys.argv[1:3]
SHOP = Path(__file__).resolve().parents[2] / "examples/shop"
PYTHON = "/opt/venv/bin/python"


class InstalledShop(unittest.TestCase):
    def test_an_ordinary_user_gets_exact_results(self) -> None:
        debian = debian_root.unpack(TAR)

        def copied(pattern: str) -> str:
            [file] = Path(PACKAGES).glob(pattern)
            shutil.copy(file, debian.at("tmp"))
            return f"/tmp/{file.name}"

        no_services = Path(debian.at("usr/sbin/policy-rc.d"))  # PostgreSQL's package would start a server on the machine's network
        no_services.write_text("#!/bin/sh\nexit 101\n", encoding="ascii")
        no_services.chmod(0o755)
        for packages in (["postgresql"], [copied("pessoa_*.deb"), copied("pessoa-connect_*.deb")]):
            debian.ok("apt-get", "install", "-y", "--no-install-recommends", *packages)
        python = conda.install_python(debian)
        debian_root.leave_network()
        debian.ok(python, "-m", "venv", "/opt/venv")
        debian.ok(PYTHON, "-m", "pip", "install", "--no-index", copied("pessoa-*.whl"))
        shutil.copytree(SHOP, debian.at("opt/shop"))

        printed = debian.ok("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "env", "HOME=/nonexistent", PYTHON,
                            "/opt/shop/run.py")
        self.assertIn("all results are exact", printed)
        self.assertEqual([name for name in os.listdir(debian.at("tmp")) if name.startswith("pessoa-shop-")], [])


if __name__ == "__main__":
    debian_root.enter()
    unittest.main(argv=[sys.argv[0]], verbosity=2)
