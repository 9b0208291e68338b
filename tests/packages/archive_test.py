"""The archive in a fresh Debian, unpacked by a user without root into a path with a space.

archive_test.py ROOT.tar PACKAGES CLASS. With PESSOA_MINIO, the bucket is a real MinIO instead of a stand-in.
"""
import glob
import json
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

import conda
import debian_root
from service import Service

TREE = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TREE / "tests/connect"), str(TREE / "tests/chaos"), str(TREE / "tests/system")]

from connect_servers import DIRECT, Minio, Postgres  # noqa: E402
from s3_stand_in import S3StandIn  # noqa: E402

TAR, PACKAGES = sys.argv[1:3]
HOME = "/srv/my downloads/v=1"
AS_USER = ("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "env", f"HOME={HOME}")


def readme_commands():
    """Those that start a cluster on the first screen, and all blocks of "Try it"."""
    page = (TREE / "README.md").read_text()
    *trials, changes = re.findall(r"```sh.*?\n(.*?)```", page.split("\n## Try it")[1].split("\n## ")[0], re.S)
    return "".join(re.findall(r"(?m)^(?:pessoa dev up|seq 3) .*\n", page)), "".join(trials), changes


class Archive(unittest.TestCase):
    @classmethod
    def replace_runtimes(cls):
        """Debian's own stay."""

    @classmethod
    def setUpClass(cls):
        cls.bare = debian_root.unpack(TAR)
        cls.bare.ok("apt-get", "install", "-y", "--no-install-recommends", "libssl3")
        cls.full = cls.bare.another()
        cls.full.ok("apt-get", "install", "-y", "--no-install-recommends", "libcurl4", "tzdata")
        shutil.rmtree(cls.bare.at("usr/share/zoneinfo"), ignore_errors=True)
        cls.replace_runtimes()
        debian_root.leave_network()
        [archive] = glob.glob(os.path.join(PACKAGES, "pessoa-*-linux-*.tar.gz"))
        cls.top = f"{HOME}/{os.path.basename(archive).removesuffix('.tar.gz')}"
        for root in cls.bare, cls.full:
            root.ok("install", "-d", "-o", "nobody", HOME)
            root.ok(*AS_USER, "tar", "-xzC", HOME, stdin=Path(archive).read_bytes())

    def shell(self, root, script):
        return root.run(*AS_USER, f"PATH={self.top}/bin:/usr/bin:/bin", "bash", "-e", "-o", "pipefail", "-c", f"cd; {script}")

    def ok(self, root, script):
        done = self.shell(root, script)
        self.assertEqual(done.returncode, 0, done.stdout.decode())
        return done.stdout.decode()

    def fails(self, root, script, says):
        done = self.shell(root, script)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stdout.decode(), says)

    def up(self, root, command):
        self.addCleanup(self.shell, root, "pessoa dev down --purge")
        return self.ok(root, command)

    def test_the_readme_runs_with_only_openssl_installed(self):
        start, try_it, changes = readme_commands()
        self.assertIn("1\n2\n3\n", self.up(self.bare, start))
        self.assertRegex(self.ok(self.bare, try_it), r'"Porto","total":421\.50')
        with DIRECT.open("http://127.0.0.1:18883/", timeout=60) as page:
            self.assertIn(b"<html", page.read())
        self.ok(self.bare, changes)

    def test_the_first_example_of_the_guide_to_tables_works(self):
        self.up(self.bare, "pessoa dev up -n 1")
        example = re.search(r"```sh\n(.*?)```", (TREE / "docs/lake.md").read_text(), re.S)[1]
        self.assertIn("ok, 3 rows equal", self.ok(self.bare, "mkdir guide; cd guide; " + example))

    def test_faults_schemas_and_the_simulator_work(self):
        started = json.loads(self.up(self.bare, "pessoa dev up -n 3 --faults --console --output json 2>/dev/null"))
        self.ok(self.bare, """pessoa dev fault cut_off "node 2" --for 1s
            echo '{"type": "record", "name": "R", "fields": [{"name": "n", "type": "int"}]}' > r.avsc; pessoa schema add t-value r.avsc""")
        with DIRECT.open(started["registry"] + "/subjects", timeout=60) as answer:
            self.assertEqual(json.load(answer), ["t-value"])
        self.assertIn('"verdict":"ok"', self.ok(self.bare, "pessoa simulate --seed 1 --scenario restarts"))

    def test_what_the_host_lacks_is_named(self):
        self.up(self.bare, "pessoa dev up -n 1; echo '{}' | pessoa produce t --create")
        self.fails(self.bare, "pessoa sql --time-zone Europe/Lisbon 'SELECT count(*) FROM t'", "no time zones: install the package tzdata")
        self.fails(self.bare, "AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b pessoa start --new --data d "
                   "--bucket 's3://b?endpoint=http://127.0.0.1:1'", "needs libcurl: install the package libcurl4")
        self.fails(self.bare, f"cp '{self.top}/bin/pessoa' . && ./pessoa --version", "link to bin/pessoa")
        self.ok(self.bare, f"ln -s '{self.top}/bin/pessoa' linked && ./linked --version")
        self.fails(self.bare, "LD_LIBRARY_PATH=$(dirname /usr/lib/*-linux-gnu/libstdc++.so.6) pessoa --version",
                   "an older one hides it\ntry: unset LD_LIBRARY_PATH")
        [library] = glob.glob(self.bare.at("usr/lib/*/libssl.so.3"))
        os.rename(library, library + ".away")
        self.addCleanup(os.rename, library + ".away", library)
        self.fails(self.bare, "pessoa --version", "OpenSSL 3 is not installed\ntry: install the package libssl3")

    def test_a_node_evicts_to_a_bucket_and_connectors_use_libpq_beside_libcurl(self):
        print(self.full.ok("dpkg-query", "--show", "libcurl4*"), flush=True)
        bucket = (Minio if os.environ.get("PESSOA_MINIO") else S3StandIn)(self.addCleanup)
        database = Postgres(self.addCleanup)
        database.sql("postgres", "CREATE TABLE numbers (n int)")
        self.up(self.full, f"""export AWS_ACCESS_KEY_ID={bucket.USER} AWS_SECRET_ACCESS_KEY={bucket.PASSWORD}
            PESSOA_BUCKET='s3://bucket/archive?endpoint={bucket.url}' PESSOA_BUCKET_INTERVAL=200ms PESSOA_UPKEEP_INTERVAL=200ms \\
              pessoa dev up -n 1""")
        self.ok(self.full, """pessoa topic create cold -p 1 -c local.retention.bytes=0 -c segment.bytes=16384
            seq -f '{"n": %g}' 5000 | tee lines | pessoa produce cold
            until pessoa topic describe cold --output json | grep -q '"localStart":5000'; do sleep 0.2; done
            pessoa consume cold -e | cmp - lines
            pessoa sql --time-zone Europe/Lisbon 'SELECT count(*) FROM cold'""")
        Path(self.full.at(HOME), "sinks.toml").write_text(f"""
            [sink.lake]
            type = "s3"
            topics = ["cold"]
            url = "{bucket.url}"
            bucket = "bucket"
            prefix = "lake"
            access_key = "{bucket.USER}"
            secret_key = {{ env = "s3.secret" }}
            [sink.table]
            type = "postgres"
            topics = ["cold"]
            url = "{database.url('postgres')}"
            table = "numbers"
            """)
        self.ok(self.full, f"env s3.secret={bucket.PASSWORD} pessoa connect run sinks.toml -e")
        self.assertEqual(database.sql("postgres", "SELECT count(*), max(n) FROM numbers"), ["5000|5000"])
        self.assertTrue(bucket.keys("lake"))

    def test_the_unit_runs_a_node_after_the_steps_of_the_archives_readme(self):
        self.full.ok("cp", "-r", self.top, "/opt/pessoa")
        steps = re.findall(r"(?m)^    ((?:useradd|install) .*)$", Path(self.full.at("opt/pessoa/README")).read_text())
        self.full.ok("sh", "-ec", "\n".join([*steps, "install -d -o pessoa /var/lib/pessoa"]))  # the last is systemd's part
        service = Service(self.full, "opt/pessoa/lib/systemd/system/pessoa.service")
        service.start()
        self.addCleanup(service.stop)
        self.assertIn("READY=1", service.told())

    def test_it_has_completions_and_a_licence_for_each_library(self):
        top = Path(self.bare.at(self.top))
        for name in "bash-completion/completions/pessoa", "zsh/vendor-completions/_pessoa", "fish/vendor_completions.d/pessoa.fish":
            self.assertIn("pessoa", (top / "share" / name).read_text())
        self.assertIn("GCC RUNTIME LIBRARY EXCEPTION", (top / "share/doc/pessoa/copyright.gcc").read_text())
        for library in (top / "lib/pessoa").glob("libpessoa-*"):
            owner = subprocess.run(["dpkg-query", "--search", "*/" + library.name.replace("pessoa-", "")], capture_output=True, text=True)
            packages = [line.split(":")[0] for line in owner.stdout.splitlines()]
            self.assertTrue(any((top / f"share/licences/{name}.txt").exists() for name in packages), (library.name, packages))


class OnRuntimesOfRhel9(Archive):
    @classmethod
    def replace_runtimes(cls):
        conda.use_runtimes_of_rhel_9(cls.bare, cls.full)


if __name__ == "__main__":
    debian_root.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
