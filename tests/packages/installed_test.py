"""The package pessoa in a Debian that has never seen the source: installed, started, written to, upgraded, removed, purged.

installed_test.py ROOT.tar PACKAGES
"""
from __future__ import annotations

import glob
import os
import re
import shutil
import socket
import subprocess
import sys
import time
import unittest

import debian_root
from debian_root import Root
from service import Service

TAR, PACKAGES = sys.argv[1:3]
PACKAGE = "/tmp/pessoa.deb"
CONNECT_PACKAGE = "/var/tmp/pessoa-connect.deb"
TESTKIT_PACKAGES = {"libpessoa-dev_*.deb": "/var/tmp/libpessoa-dev.deb", "pessoa-testkit_*.deb": "/var/tmp/pessoa-testkit.deb"}


class Installed(unittest.TestCase):
    root: Root

    @classmethod
    def setUpClass(cls) -> None:
        bare = debian_root.unpack(TAR)
        [package] = glob.glob(os.path.join(PACKAGES, "pessoa_*.deb"))
        shutil.copy(package, bare.at(PACKAGE))
        began = time.monotonic()
        bare.ok("apt-get", "install", "-y", "--no-install-recommends", PACKAGE)
        installed = time.monotonic()
        [connectors] = glob.glob(os.path.join(PACKAGES, "pessoa-connect_*.deb"))
        shutil.copy(connectors, bare.at(CONNECT_PACKAGE))
        bare.ok("apt-get", "install", "-y", "--no-install-recommends", "--download-only", CONNECT_PACKAGE)
        for pattern, place in TESTKIT_PACKAGES.items():
            [package] = glob.glob(os.path.join(PACKAGES, pattern))
            shutil.copy(package, bare.at(place))
        bare.ok("apt-get", "install", "-y", "--no-install-recommends", "--download-only", *TESTKIT_PACKAGES.values())
        downloaded = time.monotonic()
        debian_root.leave_network()
        service = Service(bare)
        service.start()
        assert service.told() == "READY=1", service.status()
        bare.ok("pessoa", "topic", "create", "first")
        bare.ok("pessoa", "produce", "first", stdin=b"record\n")
        assert bare.ok("pessoa", "consume", "first", "-e") == "record\n"
        done = time.monotonic()
        print(f"apt install took {installed - began:.1f} s, from there to the first record read back {done - downloaded:.1f} s", flush=True)
        assert service.stop() == 0, service.status()
        assert service.told() == "STOPPING=1"
        service.manager.close()
        cls.root = bare

    def setUp(self) -> None:
        self.at = self.root.another()
        shutil.copy(self.root.at(PACKAGE), self.at.at(PACKAGE))
        self.service = Service(self.at)

    def tearDown(self) -> None:
        if self.service.process is not None:
            self.service.stop()
        self.service.manager.close()
        subprocess.run(["umount", "--recursive", "--lazy", self.at.path], check=True)
        os.rmdir(self.at.path)

    def ready(self) -> None:
        self.service.start()
        self.assertEqual(self.service.told(), "READY=1", self.service.status())

    def refuses(self, *words: str) -> str:
        """The start fails, and the last lines of the log have each of these words. Returns what systemd was told."""
        self.service.start()
        told = self.service.told()
        self.assertNotEqual(told, "READY=1")
        self.service.stop()
        for word in words:
            self.assertIn(word, self.service.status())
        return told

    def write(self, settings: str) -> None:
        with open(self.at.at("etc/pessoa/pessoa.toml"), "w", encoding="utf-8") as file:
            file.write(settings)

    def another_version(self) -> str:
        """The same package as a later version, with another default configuration."""
        self.at.ok("dpkg-deb", "-R", PACKAGE, "/tmp/next")
        self.at.ok("sed", "-i", "s/^Version: .*/Version: 99/", "/tmp/next/DEBIAN/control")
        self.at.ok("sh", "-c", "echo '# new' >>/tmp/next/usr/share/pessoa/pessoa.toml")
        self.at.ok("dpkg-deb", "-Znone", "-b", "/tmp/next", "/tmp/next.deb")
        return "/tmp/next.deb"

    def test_the_alert_rules_are_there(self) -> None:
        self.assertIn("alert: PessoaNoController", self.at.ok("cat", "/usr/share/pessoa/prometheus/alerts.yml"))

    def test_the_rpc_schema_is_there_and_imports_nothing(self) -> None:
        schema = self.at.ok("cat", "/usr/share/pessoa/client.capnp")
        self.assertIn("interface Bootstrap", schema)
        self.assertNotIn("= import", schema)

    def test_the_manual_completion_and_an_explained_configuration_are_there(self) -> None:
        page = self.at.ok("zcat", "/usr/share/man/man1/pessoa.1.gz")
        for words in ("pessoa topic create", "\\-\\-kafka\\-listen", "127.0.0.1:9092"):
            self.assertIn(words, page)
        self.assertNotIn("simulate", page + self.at.ok("pessoa", "--help"))  # without pessoa-testkit
        if shutil.which("man"):
            formatted = subprocess.run(["man", "--warnings", "-l", self.at.at("usr/share/man/man1/pessoa.1.gz")],
                                       capture_output=True, text=True,
                                       env={**os.environ, "MANWIDTH": "100", "LC_ALL": "C.UTF-8"}, check=True)
            self.assertEqual(formatted.stderr, "")
            self.assertIn("--kafka-listen", formatted.stdout)
        self.at.ok("bash", "-c", ". /usr/share/bash-completion/completions/pessoa && complete -p pessoa")
        with open(self.at.at("etc/pessoa/pessoa.toml"), encoding="utf-8") as file:
            settings = file.read()
        self.assertIn('\ndata = "/var/lib/pessoa"\n', settings)
        self.assertIn('\n#kafka-listen = "127.0.0.1:9092"\n', settings)

    def test_the_console_and_the_dashboard_are_installed(self) -> None:
        self.assertIn("--public-url", self.at.ok("pessoa", "console", "--help"))
        self.assertIn("pessoa_cluster_healthy", self.at.ok("cat", "/usr/share/pessoa/grafana/pessoa.json"))

    def test_sql_runs(self) -> None:
        self.ready()
        self.assertEqual(self.at.ok("pessoa", "sql", "--output", "jsonl", 'SELECT upper(_value) AS v FROM "first"'), '{"v":"RECORD"}\n')

    def test_the_connect_package_brings_the_connectors_and_a_unit(self) -> None:
        self.assertIn(b"install the package pessoa-connect", self.at.run("pessoa", "connect").stdout)
        self.at.ok("apt-get", "install", "-y", "--no-install-recommends", CONNECT_PACKAGE)
        self.ready()
        self.at.ok("pessoa", "produce", "logs", "--create", stdin=b"line\n")
        self.assertIn("1 records written", self.at.ok("sh", "-c", "pessoa connect run /usr/share/pessoa/connect/file-sink.toml -e 2>&1"))
        self.verify_unit("pessoa-connect.service")

    def test_the_testkit_brings_the_simulator_and_its_library(self) -> None:
        self.assertIn(b"pessoa-testkit", self.at.run("pessoa", "simulate").stdout)
        self.at.ok("apt-get", "install", "-y", "--no-install-recommends", *TESTKIT_PACKAGES.values())
        self.assertNotIn("not found", self.at.ok("LD_LIBRARY_PATH=/usr/lib/pessoa", "ldd", "/usr/lib/libpessoa_testkit.so"))
        self.assertIn("simulate", self.at.ok("pessoa", "--help"))
        self.assertIn('"verdict":"ok"', self.at.ok("pessoa", "simulate", "--scenario", "/usr/share/pessoa/scenarios/example.toml"))

    def test_no_file_looks_for_libraries_where_it_was_built(self) -> None:
        self.at.ok("apt-get", "install", "-y", "--no-install-recommends", CONNECT_PACKAGE, *TESTKIT_PACKAGES.values())
        files = [file for pattern in ("usr/bin/pessoa*", "usr/lib/pessoa/*", "usr/lib/libpessoa*")
                 for file in glob.glob(self.at.at(pattern))]
        sections = subprocess.run(["readelf", "--dynamic", *files], capture_output=True, text=True, check=True).stdout
        self.assertEqual(set(re.findall(r"Library r\w*path: \[(.*)\]", sections)), {"$ORIGIN", "$ORIGIN/../lib/pessoa:/usr/lib/pessoa"})

    def test_other_programs_keep_the_runtime_of_the_system(self) -> None:
        self.at.ok("ldconfig")
        self.assertRegex(self.at.ok("ldd", "/usr/bin/pessoa"), r"libstdc\+\+.so.6 => \S*/lib/pessoa/")
        self.assertNotIn("pessoa", self.at.ok("ldd", "/usr/bin/apt-get"))

    def test_systemd_takes_the_unit(self) -> None:
        self.verify_unit("pessoa.service")

    def verify_unit(self, name: str) -> None:
        if shutil.which("systemd-analyze") is None:
            self.skipTest("systemd-analyze is not installed")
        shutil.copytree("/lib/systemd/system", self.at.at("lib/systemd/system"), symlinks=True, dirs_exist_ok=True)
        done = subprocess.run(["systemd-analyze", "verify", f"--root={self.at.path}", "--man=no", name], capture_output=True,
                              text=True, check=False)
        self.assertEqual((done.returncode, [line for line in done.stderr.splitlines() if "pessoa" in line]), (0, []), done.stderr)

    def test_a_slip_in_the_configuration_is_named_and_a_running_node_goes_on(self) -> None:
        self.ready()
        self.assertEqual(self.service.reload().returncode, 0)
        self.write('data = "/var/lib/pessoa"\nkafka-lissen = "off"\n')
        reload = self.service.reload()
        self.assertNotEqual(reload.returncode, 0)
        self.assertIn(b"did you mean kafka-listen?", reload.stderr)
        self.assertEqual(self.at.ok("pessoa", "consume", "first", "-e"), "record\n")
        self.assertEqual(self.service.stop(), 0)
        self.assertEqual(self.service.told(), "STOPPING=1")
        self.refuses("/etc/pessoa/pessoa.toml", "did you mean kafka-listen?")
        self.assertIn(str(self.service.stop()), self.service.unit["RestartPreventExitStatus"][0].split())

    def test_a_port_or_a_directory_in_use_is_named(self) -> None:
        with socket.create_server(("127.0.0.1", 9092)):
            self.assertIn("127.0.0.1:9092", self.refuses("kafka-listen", "127.0.0.1:9092"))
        self.ready()
        second = self.at.run("pessoa", "start", "--data", "/var/lib/pessoa", "--listen", "127.0.0.1:0")
        self.assertNotEqual(second.returncode, 0)
        self.assertIn(b"/var/lib/pessoa", second.stdout)

    def test_an_upgrade_and_a_removal_keep_records_and_settings(self) -> None:
        mine = 'data = "/var/lib/pessoa"\nrack = "mine"\n'
        self.write(mine)
        self.at.ok("apt-get", "install", "-y", self.another_version())
        self.assertEqual(self.at.ok("dpkg-query", "-W", "-f", "${Version}", "pessoa"), "99")
        self.ready()
        self.assertEqual(self.at.ok("pessoa", "consume", "first", "-e"), "record\n")
        self.assertEqual(self.service.stop(), 0)
        self.assertEqual(self.service.told(), "STOPPING=1")
        self.at.ok("apt-get", "remove", "-y", "pessoa")
        self.assertFalse(os.path.exists(self.at.at("usr/bin/pessoa")))
        self.at.ok("apt-get", "install", "-y", PACKAGE)
        with open(self.at.at("etc/pessoa/pessoa.toml"), encoding="utf-8") as file:
            self.assertEqual(file.read(), mine)
        self.ready()
        self.assertEqual(self.at.ok("pessoa", "consume", "first", "-e"), "record\n")

    def test_a_purge_deletes_records_only_when_that_is_answered(self) -> None:
        self.assertIn("are kept", self.at.ok("apt-get", "purge", "-y", "pessoa"))
        self.assertTrue(os.listdir(self.at.at("var/lib/pessoa")))
        self.assertFalse(os.path.exists(self.at.at("etc/pessoa")))
        self.at.ok("apt-get", "install", "-y", PACKAGE)
        self.at.ok("debconf-set-selections", stdin=b"pessoa pessoa/delete-records boolean true\n")
        self.at.ok("apt-get", "purge", "-y", "pessoa")
        self.assertFalse(os.path.exists(self.at.at("var/lib/pessoa")))

    def test_a_system_without_its_libraries_or_of_another_kind_is_told_what_is_missing(self) -> None:
        self.at.ok("apt-get", "purge", "-y", "pessoa", "libcaf-core0.17")
        old = self.at.run("apt-get", "install", "-y", "-o", "Dir::State::Lists=/run", PACKAGE)
        self.assertNotEqual(old.returncode, 0)
        self.assertIn(b"Depends: libcaf-core0.17", old.stdout)
        self.at.ok("dpkg-deb", "-R", PACKAGE, "/tmp/other")
        self.at.ok("sed", "-i", "s/^Architecture: .*/Architecture: s390x/", "/tmp/other/DEBIAN/control")
        self.at.ok("dpkg-deb", "-Znone", "-b", "/tmp/other", "/tmp/other.deb")
        other = self.at.run("dpkg", "-i", "/tmp/other.deb")
        self.assertNotEqual(other.returncode, 0)
        self.assertIn(b"package architecture (s390x) does not match system", other.stdout)


if __name__ == "__main__":
    debian_root.enter()
    unittest.main(argv=[sys.argv[0]], verbosity=2)
