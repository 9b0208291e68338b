"""A git URL for the tests that install from one."""
from __future__ import annotations

import os
import subprocess
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]


def create(at: str) -> None:
    """The tree as it lies here, also what was not committed, as the branch main of a repository.

    A shallow clone would not do: pip clones with a filter, and git 2.39 then starts one fetch after another, without end.
    """
    files = subprocess.run(["git", "-C", TREE, "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                           capture_output=True, check=True)
    present = b"\0".join(name for name in files.stdout.split(b"\0") if name and (TREE / os.fsdecode(name)).is_file())
    os.mkdir(at)
    packed = subprocess.run(["tar", "-C", TREE, "--null", "-T", "-", "-c"], input=present, capture_output=True, check=True)
    subprocess.run(["tar", "-C", at, "-x"], input=packed.stdout, check=True)
    git = ["git", "-C", at, "-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]
    for step in (["init", "-q", "-b", "main"], ["add", "--all", "--force"], ["commit", "-q", "-m", "as it is"]):
        subprocess.run([*git, *step], check=True)
