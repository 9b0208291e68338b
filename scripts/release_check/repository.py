"""The repository that is checked, and the clean clone in which the stages run."""
from __future__ import annotations

import subprocess
from pathlib import Path


class Refusal(Exception):
    """The check cannot run. The message has the remedy."""


def git(folder: Path, *arguments: str) -> str:
    # In a session of its own, Ctrl-C does not leave a checkout half done.
    done = subprocess.run(["git", "-C", str(folder), *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          errors="replace", start_new_session=True, check=False)
    if done.returncode != 0:
        raise Refusal(f"git {arguments[0]} failed in {folder}: {done.stderr.strip()}")
    return done.stdout


def head(root: Path) -> str:
    return git(root, "rev-parse", "HEAD").strip()


def has_uncommitted(root: Path, *paths: str) -> bool:
    return bool(git(root, "--no-optional-locks", "status", "--porcelain", "--", *paths))


def check_out(root: Path, commit: str, folder: Path) -> Path:
    """Returns a clone with exactly the commit's files and ../shared. Its ignored files stay, so builds are incremental."""
    shared = root.parent / "shared"
    if not (shared / "released" / "check").exists():
        raise Refusal(f"{shared} lacks released/check, so the tests of earlier releases would be left out. Put the shared data there")
    (folder / "shared").unlink(missing_ok=True)
    (folder / "shared").symlink_to(shared)
    clone = folder / "clone"
    if not (clone / ".git").is_dir():
        git(folder, "clone", "--quiet", "--no-checkout", str(root), str(clone))
    git(clone, "fetch", "--quiet", str(root), commit)
    git(clone, "checkout", "--quiet", "--force", "-B", "main", commit)
    git(clone, "clean", "--quiet", "--force", "-d")
    return clone
