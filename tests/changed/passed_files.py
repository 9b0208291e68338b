"""The files with which a build tree last passed the short tier. They count by content, so commits and branches do not matter."""
from __future__ import annotations

import hashlib
import json
import os
from pathlib import Path

from tree import Tree

# Tests use these, although git does not list them. scripts/setup touches the last one whenever it installs something.
SHARED = ("../shared/released", "../shared/data")
SETUP_STAMP = "third_party/installed"


def present_files(root: Path) -> dict[str, tuple[str, int]]:
    """By the path from the root: the mode with the hash, and the time of the last change."""
    paths = [*Tree(str(root)).by_path, SETUP_STAMP]
    paths += [os.path.relpath(path, root) for folder in SHARED for path in (root / folder).rglob("*") if path.suffix != ".pyc"]
    found = {}
    for path in paths:
        if (file := root / path).is_file():
            status = file.stat()
            content = status.st_mtime_ns if path == SETUP_STAMP else hashlib.sha256(file.read_bytes()).hexdigest()
            found[path] = f"{status.st_mode & 0o100:o} {content}", status.st_ctime_ns
    return found


class PassedFiles:
    def __init__(self, root: Path, build: Path) -> None:
        self.root, self.at_start, self.record = root, build / "files_at_start.json", build / "passed_files.json"

    def note_start(self) -> None:
        self.at_start.parent.mkdir(parents=True, exist_ok=True)
        self.at_start.write_text(json.dumps(present_files(self.root)))

    def note_pass(self) -> None:
        """A file that was touched during the run counts as changed, because the tests may have seen either text."""
        before, now = json.loads(self.at_start.read_text()), present_files(self.root)
        self.at_start.write_text(json.dumps({path: now[path][0] if path in now and before.get(path) == list(now[path]) else ""
                                             for path in before.keys() | now.keys()}))
        self.at_start.replace(self.record)

    def changed(self) -> list[str] | None:
        """Since the last pass. None if the build tree has never passed."""
        if not self.record.exists():
            return None
        passed = json.loads(self.record.read_text())
        now = {path: state for path, (state, _) in present_files(self.root).items()}
        return sorted(path for path in passed.keys() | now.keys() if passed.get(path) != now.get(path))
