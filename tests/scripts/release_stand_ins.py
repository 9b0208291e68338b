"""Stand-ins for the commands of scripts/release-check. usage: release_stand_ins.py check|fingerprints|ctest|part|simulator ARGUMENT...

`check` is the real check, with stages of the others. A file in the folder CONTROL names the behaviour of the part that has its
name, and each part that runs is appended to CONTROL/ran.
"""
import hashlib
import os
import re
import subprocess
import sys
import time
from pathlib import Path

CONTROL = Path(os.environ["CONTROL"])
TESTS = {"a: one (1+1)": "source", "b.two": "source,other", "c.three": "source"}  # with the files that they use
OUTPUTS = {
    "skip case": ["test_x (T.test_x) ... skipped 'needs a JDK'", "OK (skipped=1)"],
    "skip quietly": ["OK (skipped=1)"],
    "skip in pytest": ["3 passed, 1 skipped in 0.52s"],
    "skip long case": ["test_x (T.test_x) ... skipped 'scripts/test --all runs it'", "OK (skipped=1)"],
}


def begin(name):
    with (CONTROL / "ran").open("a") as file:
        print(name, file=file)
    behaviour = (CONTROL / name).read_text() if (CONTROL / name).exists() else ""
    if behaviour in ("hang", "leave a server"):
        server = subprocess.run(["sh", "-c", "sleep 300 >/dev/null & echo $!"], stdout=subprocess.PIPE, text=True, start_new_session=True)
        (CONTROL / "pids.new").write_text(f"{os.getpid()} {server.stdout}")
        (CONTROL / "pids.new").rename(CONTROL / "pids")
    if behaviour == "hang":
        time.sleep(300)
    return behaviour


def check(root, *arguments):
    sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "scripts"))
    from release_check import command, commands, ctest, processes, seeds
    from release_check.stage import Stage

    processes.GRACE_SECONDS, processes.POLL_SECONDS, ctest.PATTERN_BYTES_MAX = 0.2, 0.005, 15
    me = f"'{sys.executable}' -S -B '{__file__}'"
    files = f"{me} fingerprints"
    suites = {f"PESSOA_SECONDS=9 {me} part x": ["source"], f"PESSOA_SECONDS=9 {me} part y": ["source", "other"]}
    return command.main(Path(root), [
        Stage("tests", "", ctest.Ctest(files, f"{me} ctest", reports="build/reports")),
        Stage("suites", "", commands.Commands(files, suites)),
        Stage("seeds", "", seeds.Seeds(files, "./simulator", ["source"], count=int(os.environ["SEEDS"]))),
        Stage("extra", "", commands.Commands(files, {f"PESSOA_SECONDS=9 {me} part z": ["source"]}), is_required=False),
        Stage("beside", "", commands.Commands(files, {f"PESSOA_SECONDS=9 {me} part {name}": ["source"] for name in "pqrs"}, at_once=2,
                                              alone=[f"PESSOA_SECONDS=9 {me} part q"], prepare_option="--prepare"), is_required=False),
    ], arguments)


def fingerprints(*groups):
    print("ninja: no work to do.")
    if not (CONTROL / "list nothing").exists():
        for name, paths in (dict(zip(groups, groups)) or TESTS).items():
            print("fingerprint", hashlib.sha256(b"/".join(Path(path).read_bytes() for path in paths.split(","))).hexdigest(), name)
    return 0


def part(name, *options):
    assert {each: value for each, value in os.environ.items() if each.startswith("PESSOA_")} == {"PESSOA_SECONDS": "9"}
    assert Path("../shared/released/check").exists() and Path("source").read_text() != "uncommitted"
    behaviour = begin(" ".join([name, *options]))
    print(f"output of {name}")
    if behaviour.startswith("wait for "):
        deadline = time.monotonic() + 30
        while behaviour.removeprefix("wait for ") not in (CONTROL / "ran").read_text().splitlines():
            assert time.monotonic() < deadline, behaviour
            time.sleep(0.01)
        begin(f"{name} ends")
    print("\n".join(OUTPUTS.get(behaviour, [])))
    return 77 if behaviour == "skip" else int(behaviour == "fail")


def ctest(*options):
    report = Path("build/reports/report.1")
    report.unlink(missing_ok=True)
    status = 0
    for number, name in enumerate(TESTS, 1):
        if not re.search(options[-1], name):
            continue
        print(f"    Start {number}: {name}", flush=True)
        behaviour = begin(name)
        if behaviour == "report":
            report.parent.mkdir(parents=True, exist_ok=True)
            report.write_text("WARNING: ThreadSanitizer: data race\n")
        for line in OUTPUTS.get(behaviour, []):
            print(f"{number}: {line}")
        verdict = {"fail": "***Failed  ", "skip": "***Skipped "}.get(behaviour, "   Passed  ")
        if behaviour != "vanish":
            print(f"{number}/4 Test #{number}: {name} ......{verdict}  0.01 sec", flush=True)
        status |= behaviour in ("fail", "report", "fail afterwards")
    return status


def simulator(option, seeds, *_):
    chunks = (CONTROL / "ran").read_text().count("chunk")
    behaviour = begin(f"chunk {chunks + 1}" if option == "--seeds" else f"seed {seeds}")
    if behaviour == "fail":
        print('{"scenario":"mixed","seed":7,"verdict":"failed","reason":"no_loss"}')
    if behaviour == "crash":
        print("seed 7 ended its process; again: pessoa simulate --seed 7")
    return int(bool(behaviour))


if __name__ == "__main__":
    sys.exit(globals()[sys.argv[1]](*sys.argv[2:]))
