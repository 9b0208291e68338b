#!/usr/bin/env python3
"""The scripts are what people meet first: their help, their refusals, and that scripts/demo fails when the product lies."""
import os
import shutil
import stat
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
SCRIPTS = ["setup", "build", "build-release", "test", "check", "demo", "interop", "package", "wheel", "release-check"]
STUB = os.path.join(ROOT, "tests", "scripts", "stub_pessoa.py")


def run(name, *arguments, seconds=60, **environment):
    return subprocess.run([os.path.join(ROOT, "scripts", name), *arguments], capture_output=True, text=True, timeout=seconds,
                          stdin=subprocess.DEVNULL, env={**os.environ, **environment})


class Every(unittest.TestCase):
    def test_help_says_how_to_use_it(self):
        for name in SCRIPTS:
            for option in ("--help", "-h"):
                with self.subTest(name=name):
                    done = run(name, option)
                    self.assertEqual(done.returncode, 0)
                    self.assertTrue(done.stdout.startswith(f"usage: scripts/{name}"), done.stdout)

    def test_an_unknown_option_is_a_usage_error(self):
        for name in ["setup", "build", "build-release", "demo", "interop", "package", "wheel", "release-check"]:  # the others run ctest
            with self.subTest(name=name):
                done = run(name, "--no-such-option")
                self.assertEqual(done.returncode, 2)
                self.assertIn("usage:", done.stderr)

    def test_an_unknown_preset_is_a_usage_error(self):
        self.assertEqual(run("build", "--preset", "nonesuch").returncode, 2)

    def test_a_release_that_git_lacks_fails_with_the_remedy(self):
        done = run("build-release", "0" * 40, "pessoa")
        self.assertEqual(done.returncode, 1)
        self.assertIn("git fetch --unshallow", done.stderr)

    def test_releases_go_by_their_numbers(self):
        last = run("build-release", "--last").stdout.strip()
        self.assertRegex(last, r"^\d+\.\d+$")
        done = run("build-release", "0.50", "pessoa")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, f"choose from 0.1 0.2 .*{last}\n")

    def test_changed_does_not_go_with_all(self):
        self.assertEqual(run("test", "--changed", "--all").returncode, 2)

    def test_the_release_check_begins_with_the_sanitizers(self):
        self.assertRegex(run("release-check", "--help").stdout, r"required stages:\n  tsan .*\n  asan ")

    def test_ci_runs_the_test_script(self):
        with open(os.path.join(ROOT, ".ci", "run"), encoding="utf-8") as stream:
            self.assertIn("exec scripts/test", stream.read())


class Wheel(unittest.TestCase):
    """scripts/wheel in a tree of its own, with a pip that prints the project's version and fails."""

    def version_for(self, *options):
        with tempfile.TemporaryDirectory() as root:
            python = '#!/bin/bash\n[ "$2" = pip ] || exit 0\ngrep ^version "${@: -1}/pyproject.toml"; exit 1\n'
            files = {"third_party/venv/bin/python3": python, "bin/strip": "#!/bin/sh\n", "bin/git": "#!/bin/sh\necho .dev1+abc\n",
                     "built/python/package/pessoa/_native.abi3.so": "", "scripts/wheel": ""}
            for name, text in files.items():
                os.makedirs(os.path.dirname(path := os.path.join(root, name)), exist_ok=True)
                with open(path, "w", encoding="utf-8") as stream:
                    stream.write(text)
                os.chmod(path, stat.S_IRWXU)
            os.symlink(os.path.join(ROOT, "python"), os.path.join(root, "python"))
            shutil.copy(os.path.join(ROOT, "scripts/versions.sh"), os.path.join(root, "scripts"))
            script = shutil.copy(os.path.join(ROOT, "scripts/wheel"), os.path.join(root, "scripts"))
            return subprocess.run([script, "--from", "built", *options], capture_output=True, text=True, timeout=60,
                                  env={**os.environ, "PATH": f"{root}/bin:{os.environ['PATH']}"}).stdout

    def test_a_given_version_replaces_that_of_the_project_and_the_commit(self):
        self.assertRegex(self.version_for(), r'^version = "[\d.]+dev1\+abc"\n$')
        self.assertEqual(self.version_for("--version", "7.2.0"), 'version = "7.2.0"\n')
        self.assertEqual(self.version_for("--version", "7.2.0~rc1"), 'version = "7.2.0-rc1"\n')

    def test_a_version_that_pip_refuses_is_a_usage_error(self):
        for script in "wheel", "package":
            done = run(script, "--version", "7.2.0-final")
            self.assertEqual(done.returncode, 2)
            self.assertIn("such as 1.2.3", done.stderr)

    def test_apt_orders_the_versions_as_pip_does(self):
        def for_debian(given):
            return subprocess.run(["bash", "-c", '. scripts/versions.sh && choose_version package "$0" && echo "$debian_version"', given],
                                  cwd=ROOT, capture_output=True, text=True, check=True).stdout.strip()

        rising = ["0.1.0+git20270103.0800.6d47bb6b", "0.6.0.dev202701030900+fff", "0.6.0.dev202701031000+000", "0.6.0a1", "0.6.0-alpha2",
                  "0.6.0-beta1", "0.6.0-rc1", "0.6.0~rc2", "0.6.0rc10", "0.6.0", "0.6.0.post1", "0.6.1-rc1"]
        for lower, higher in zip(rising, rising[1:]):
            compared = subprocess.run(["dpkg", "--compare-versions", for_debian(lower), "lt", for_debian(higher)])
            self.assertEqual(compared.returncode, 0, f"{lower} < {higher}")

    def test_pip_and_the_tree_build_with_the_same_nanobind(self):
        pin, = (line for line in Path(ROOT, "requirements.txt").read_text().splitlines() if line.startswith("nanobind"))
        self.assertIn(f'"{pin}"', Path(ROOT, "python/pyproject.toml").read_text())

    def test_cmake_and_python_have_the_same_version(self):
        with open(os.path.join(ROOT, "CMakeLists.txt")) as cmake, open(os.path.join(ROOT, "python/pyproject.toml")) as python:
            version = cmake.read().split("project(pessoa VERSION ")[1].split()[0]
            self.assertIn(f'\nversion = "{version}"\n', python.read())


class Build(unittest.TestCase):
    """scripts/build in a tree of its own, with a cmake that only writes down how it was called."""

    def configured_for(self, home):
        with tempfile.TemporaryDirectory() as folder:
            root = os.path.realpath(folder)
            for made in ("scripts", "bin", "build/release"):
                os.makedirs(os.path.join(root, made))
            shutil.copy(os.path.join(ROOT, "scripts", "build"), os.path.join(root, "scripts"))
            for tool in ("cmake", "ninja"):
                path = os.path.join(root, "bin", tool)
                with open(path, "w", encoding="utf-8") as stream:
                    stream.write('#!/bin/sh\necho "$@"\n')
                os.chmod(path, stat.S_IRWXU)
            with open(os.path.join(root, "build/release/build.ninja"), "w", encoding="utf-8"):
                pass
            with open(os.path.join(root, "build/release/CMakeCache.txt"), "w", encoding="utf-8") as stream:
                stream.write(f"CMAKE_HOME_DIRECTORY:INTERNAL={home or root}\n")
            done = subprocess.run([os.path.join(root, "scripts", "build"), "pessoa"], capture_output=True, text=True, timeout=60,
                                  env={**os.environ, "PATH": os.path.join(root, "bin") + ":" + os.environ["PATH"]})
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout.splitlines()

    def test_a_build_directory_is_configured_once(self):
        self.assertEqual(len(self.configured_for(home=None)), 1)

    def test_a_copied_build_directory_is_configured_anew(self):
        self.assertEqual(self.configured_for(home="/usr")[0], "--fresh --preset release")


class Interop(unittest.TestCase):
    """scripts/interop in a tree of its own, whose set-up and suites write down their calls."""

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        files = {"scripts/setup": '#!/bin/sh\necho setup $* >>calls; flock -n build/interop/lock echo "not locked" >>calls; exit 0\n',
                 "bin/go": "#!/bin/sh\n", "tests/interop/go/go.mod": "", "scripts/python": f'#!/bin/sh\nexec "{sys.executable}" "$@"\n',
                 "tests/interop/kafka_go_test.py": "import os\nos.system('flock -n build/interop/lock echo tested >>calls')\nexit(3)\n"}
        for name, text in files.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
            (self.root / name).chmod(stat.S_IRWXU)
        shutil.copy(Path(ROOT, "scripts/interop"), self.root / "scripts")

    def calls_of(self, status, *options):
        done = run(self.root / "scripts/interop", "--pessoa", "/bin/true", "kafka_go", *options, PATH=f"{self.root}/bin:/usr/bin:/bin")
        self.assertEqual(done.returncode, status, done.stderr)
        return (self.root / "calls").read_text().splitlines()

    def test_a_suite_installs_its_tools_under_the_lock_and_tests_without_it(self):
        self.assertEqual(self.calls_of(1), ["setup", "setup --tools=go", "tested"])

    def test_prepare_runs_no_test(self):
        self.assertEqual(self.calls_of(0, "--prepare"), ["setup", "setup --tools=go"])


class Setup(unittest.TestCase):
    """scripts/setup against a machine made of stand-ins: only what lies in `bin` can be called."""

    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.bin = os.path.join(self.folder.name, "bin")
        os.mkdir(self.bin)
        for tool in ("bash", "dirname", "cat", "sed", "env", "mkdir", "sort", "rm"):
            os.symlink(shutil.which(tool), os.path.join(self.bin, tool))
        self.calls = os.path.join(self.folder.name, "calls")
        self.stand_in("apt-get", f'echo "apt-get $*" >>{self.calls}')
        for tool, version in ("c++", "c++ (GCC) 16.2.0"), ("cmake", "cmake version 4.4.0"), ("python3", "Python 3.15.1"):
            self.stand_in(tool, f"echo '{version}'")
        self.stand_in("in_environment", f'echo "$*" >>{self.calls}')
        self.stand_in("python3.14", f'[ "$2" != venv ] || {shutil.which("install")} -D {self.bin}/in_environment "$4/bin/python3"')
        os.mkdir(os.path.join(self.folder.name, "scripts"))
        self.script = shutil.copy(os.path.join(ROOT, "scripts", "setup"), os.path.join(self.folder.name, "scripts"))
        shutil.copy(os.path.join(ROOT, ".python-version"), self.folder.name)
        self.requirements = Path(shutil.copy(os.path.join(ROOT, "requirements.txt"), self.folder.name))
        self.stand_in("pkg-config", "exit 0")  # the system has Arrow
        done = run(self.script, PATH=self.bin, CXX="", PESSOA_SKIP_PACKAGES="1")
        self.assertEqual(done.returncode, 0, done.stderr)
        os.remove(self.calls)

    def tearDown(self):
        self.folder.cleanup()

    def stand_in(self, name, body):
        path = os.path.join(self.bin, name)
        with open(path, "w", encoding="utf-8") as stream:
            stream.write(f"#!{shutil.which('bash')}\n{body}\n")
        os.chmod(path, stat.S_IRWXU)

    def installed(self, missing=()):
        """dpkg-query answers for every package it is asked about, except the missing ones."""
        skip = "|".join(missing) or "-"
        self.stand_in("dpkg-query", 'shift 3; for name in "$@"; do case "$name" in '
                                    f'{skip}) ;; *) printf "%s=installed " "$name" ;; esac; done')

    def setup_script(self, *arguments):
        return run(self.script, *arguments, PATH=self.bin, CXX="")

    def called(self):
        if not os.path.exists(self.calls):
            return []
        with open(self.calls, encoding="utf-8") as stream:
            return stream.read().splitlines()

    def test_nothing_missing_means_no_call_to_apt(self):
        self.installed()
        self.stand_in("id", "echo 1000")
        done = self.setup_script()
        self.assertEqual((done.returncode, self.called()), (0, []), done.stderr)
        self.assertIn("no package is missing", done.stdout)

    def test_changed_requirements_are_installed_once_for_the_tests_or_the_wheel(self):
        self.installed()
        for options in ([], ["--build-only", "--wheel"]):
            self.requirements.write_text(self.requirements.read_text() + "another==1\n")
            self.assertEqual((self.setup_script("--build-only").returncode, self.called()), (0, []))
            self.assertIn("missing: the libraries of requirements.txt", self.setup_script("--check", *options).stderr)
            self.assertEqual([self.setup_script(*options).returncode for _ in range(2)], [0, 0])
            self.assertEqual([call.split()[2] for call in self.called()], ["install", "check"])
            os.remove(self.calls)

    def test_an_environment_that_pip_could_not_fill_is_still_missing(self):
        self.installed()
        self.requirements.write_text("another==1\n")
        self.stand_in("in_environment", "exit 1")
        self.assertIn("pip could not install", self.setup_script().stderr)
        self.assertIn("missing: the libraries", self.setup_script("--check").stderr)

    def test_only_the_environment_needs_exactly_the_python_of_the_project(self):
        self.installed()
        shutil.rmtree(os.path.join(self.folder.name, "third_party"))
        os.remove(os.path.join(self.bin, "python3.14"))
        self.assertEqual(self.setup_script("--build-only").returncode, 0)
        self.assertIn("Put python3.14 on the PATH", self.setup_script().stderr)

    def test_a_tool_that_is_too_old_is_named_before_anything_is_installed(self):
        self.installed(missing=["mold"])
        self.stand_in("id", "echo 0")
        for tool, version, needed in (("python3", "Python 3.11.2", "Python 3.14"), ("cmake", "cmake version 3.25.1", "CMake 4.4"),
                                      ("c++", "c++ (Debian 12.2.0-14) 12.2.0", "GCC 16")):
            self.stand_in(tool, f"echo '{version}'")
            done = self.setup_script("--build-only")
            self.assertEqual((done.returncode, self.called()), (1, []))
            self.assertRegex(done.stderr, f"{needed} or later is needed.* PATH")

    def test_arrow_is_needed_for_the_tests_and_on_request(self):
        self.installed()
        self.stand_in("pkg-config", "exit 1")
        self.assertEqual(self.setup_script("--check", "--build-only").returncode, 0)
        for options in ([], ["--build-only", "--lake"]):
            self.assertIn("missing: Apache Arrow", self.setup_script("--check", *options).stderr)

    def test_the_tools_of_suites_come_from_debian_on_request_unless_the_path_has_them(self):
        self.installed(missing=["man-db", "protobuf-compiler", "unzip"])
        self.assertEqual(self.setup_script("--check").returncode, 0)
        self.stand_in("man", "")
        self.assertIn("missing: protobuf-compiler unzip\n", self.setup_script("--check", "--tools=man,protoc,unzip").stderr)
        self.assertEqual((self.setup_script("--tools=man").returncode, self.called()), (0, []))
        self.assertEqual(self.setup_script("--tools=rust").returncode, 2)

    def test_a_language_of_the_suites_that_is_too_old_is_named(self):
        for tool, old, recent, needed in (("javac", "javac 17.0.15", "javac 25", "JDK 25"),
                                          ("mvn", "Apache Maven 3.9.9", "Apache Maven 3.10.3", "Maven 3.10"),
                                          ("go", "go version go1.26.3 linux/amd64", "go version go1.27.0 linux/amd64", "Go 1.27"),
                                          ("node", "v22.22.0", "v26.0.0", "Node.js 26")):
            self.stand_in(tool, f"echo {old}")
            self.assertRegex(self.setup_script("--tools=java,go,node").stderr, f"{needed} or later is needed.* PATH")
            self.stand_in(tool, f"echo {recent}")
        self.assertEqual((self.setup_script("--tools=java,go,node").returncode, self.called()), (0, []))

    def test_a_user_who_may_do_neither_gets_the_exact_line(self):
        self.installed(missing=["libcaf-dev", "mold"])
        self.stand_in("id", "echo 1000")
        for sudo in (None, "exit 1"):
            with self.subTest(sudo=sudo):
                if sudo:
                    self.stand_in("sudo", sudo)
                done = self.setup_script()
                self.assertEqual((done.returncode, self.called()), (1, []))
                self.assertIn("\n  apt-get update && apt-get install -y --no-install-recommends mold libcaf-dev\n", done.stderr)

    def offers(self, *names):
        self.stand_in("apt-cache", f'case "$2" in {"|".join(names)}) echo "  Candidate: 1.0" ;; *) echo "  Candidate: (none)" ;; esac')

    def test_names_are_chosen_by_what_the_system_offers(self):
        self.installed(missing=["libboost1.81-dev", "libboost-dev", "libcatch2-dev", "catch2"])
        self.stand_in("id", "echo 1000")
        for offered, line in ((["libboost1.81-dev", "libboost-dev", "catch2"], "libboost1.81-dev catch2"),
                              (["libboost-dev", "libcatch2-dev", "catch2"], "libboost-dev libcatch2-dev"),
                              (["-"], "'libboost1.81-dev|libboost-dev, libcatch2-dev|catch2'")):
            with self.subTest(offered=offered):
                self.offers(*offered)
                verb = "satisfy" if "|" in line else "install"
                self.assertIn(f"apt-get {verb} -y --no-install-recommends {line}\n", self.setup_script().stderr)

    def test_an_installed_package_that_is_too_old_does_not_count(self):
        self.installed(missing=["libboost1.81-dev"])
        self.offers("libboost1.81-dev", "libboost-dev")
        self.assertIn("missing: libboost1.81-dev\n", self.setup_script("--check").stderr)
        self.offers("libboost-dev")
        self.assertEqual(self.setup_script("--check").returncode, 0)

    def test_a_system_without_apt_gets_the_list_of_requirements(self):
        done = self.setup_script("--build-only")
        self.assertEqual((done.returncode, self.called()), (1, []))
        self.assertRegex(done.stderr, r"(?s)has no apt.*CAF 0\.17.*PESSOA_SKIP_PACKAGES=1")
        self.assertNotIn("Catch2", done.stderr)
        self.assertEqual(run(self.script, "--build-only", PATH=self.bin, CXX="", PESSOA_SKIP_PACKAGES="1").returncode, 0)

    def test_a_package_that_the_system_lacks_is_named(self):
        self.installed(missing=["mold", "libcctz-dev"])
        self.offers("mold")
        self.stand_in("id", "echo 0")
        self.stand_in("apt-get", '[[ $* != *install* ]]')
        done = self.setup_script()
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"(?s)does not offer the packages libcctz-dev\..*Building needs")

    def test_check_only_says_what_is_missing(self):
        self.installed(missing=["libcaf-dev"])
        self.stand_in("id", "echo 0")
        done = self.setup_script("--check")
        self.assertEqual((done.returncode, self.called()), (1, []))
        self.assertIn("missing: libcaf-dev", done.stderr)

    def test_root_and_sudo_install_what_is_missing_and_look_again(self):
        for user, sudo in (("0", None), ("1000", 'while [ "$1" != env ]; do [ "$1" != true ] || exit 0; shift; done; exec "$@"')):
            with self.subTest(user=user):
                self.installed(missing=["mold"])
                self.stand_in("id", f"echo {user}")
                if sudo:
                    self.stand_in("sudo", sudo)
                done = self.setup_script()
                calls = self.called()
                self.assertTrue(calls[0].startswith("apt-get") and calls[0].endswith("update -qq"), calls)
                self.assertTrue(calls[1].endswith("install -y -qq --no-install-recommends mold"), calls)
                # This apt-get installs nothing: a success that changed nothing is not believed.
                self.assertEqual(done.returncode, 1)
                self.assertIn("mold are not installed", done.stderr)
                os.remove(self.calls)


class Demo(unittest.TestCase):
    def demo(self, fault, text=b"one\r\n\r\ntwo\r\nthree"):
        with tempfile.TemporaryDirectory() as folder:
            source = os.path.join(folder, "input")
            with open(source, "wb") as stream:
                stream.write(text)
            shared = os.path.join(folder, "shared")
            scratch = os.path.join(folder, "scratch")
            os.mkdir(shared)
            os.mkdir(scratch)
            done = run("demo", source, PESSOA=STUB, STUB_PESSOA_DIR=shared, STUB_PESSOA_FAULT=fault, TMPDIR=scratch,
                       DEMO_SECONDS="0.1")
            self.assertEqual(os.listdir(scratch), [], "the demo left something behind")
            return done

    def test_it_succeeds_when_every_byte_comes_back(self):
        done = self.demo("")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("demo: OK: 4 lines", done.stdout)
        self.assertIn("2000 sent, 2000 acknowledged, 2000 read, 0 lost, 0 doubled", done.stdout)
        self.assertEqual(done.stdout.count("the producer's longest gap was"), 2, done.stdout)

    def test_it_fails_when_the_product_lies(self):
        for fault, says in (("no-ready", "no ready line"), ("odd-ready", "no ready line"), ("drops-carriage-returns", "not what went in"),
                            ("loses-last-line", "not what went in"), ("forgets-on-restart", "not what went in"),
                            ("ends-with-3", "ended with status 3"), ("refuses-produce", "ended with status 4"),
                            ("no-cluster", "dev up ended with status 2"), ("cluster-loses-one", "not at its place"),
                            ("cluster-doubles-one", "stored twice"), ("cluster-fails-producer", "ended with status 1"),
                            ("streams-count-twice", "counts differ")):
            with self.subTest(fault=fault):
                done = self.demo(fault)
                self.assertEqual(done.returncode, 1, done.stdout)
                self.assertIn(says, done.stderr)
                self.assertNotIn("demo: OK", done.stdout)

    def test_an_empty_or_missing_file_is_refused(self):
        self.assertEqual(self.demo("", b"").returncode, 1)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[1:]])
