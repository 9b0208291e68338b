"""Which files of the tree a test's source may import, run or read, judged by its imports and its string literals."""
from __future__ import annotations

import ast
import fnmatch
import os
import re

from tree import File

_STRING = re.compile(r'"((?:\\.|[^"\\\n])*)"')
_KNOWS_THE_TREE = re.compile(r"\b(?:__file__|ROOT|TREE|PESSOA_SOURCE_DIR)\b")


class Reader:
    def __init__(self, file: File) -> None:
        self.path = file.path
        self.modules: set[str] = set()
        literals: list[str] = []
        if file.suffix == ".py":
            literals = self.parse_python(file.text)
            if os.path.exists(os.path.join(file.root, os.path.dirname(file.path), "conftest.py")):  # pytest imports it
                self.modules.add("conftest")
        elif file.is_code:
            literals = _STRING.findall(re.sub(r"(?m)^\s*#\s*include.*", "", file.without_comments))
        else:  # a shell script
            literals = re.sub(r"(?m)^\s*#.*", "", file.text).split()
        self.names = {name for text in literals for name in re.findall(r"[\w.+-]+", text)}
        self.suffixes = {found[1] for text in literals if (found := re.search(r"(?:^|\*)(\.\w+)$", text))}
        # Many folders have the name of a command, so their names count only in a source that can find the tree.
        self.patterns = [[part for part in text.split("/") if part not in ("", "..")]
                         for text in set(literals) if _KNOWS_THE_TREE.search(file.text)]

    def parse_python(self, text: str) -> list[str]:
        """Notes the imports, and returns the literals other than docstrings."""
        try:
            nodes = list(ast.walk(ast.parse(text)))
        except SyntaxError:  # then it is among the changed files
            return []
        for node in nodes:
            if isinstance(node, ast.Import):
                self.modules |= {part for alias in node.names for part in alias.name.split(".")}
            elif isinstance(node, ast.ImportFrom):
                self.modules |= set(node.module.split(".")) if node.module else {alias.name for alias in node.names}
        docstrings = {id(node.value) for node in nodes if isinstance(node, ast.Expr)}
        return [node.value for node in nodes if isinstance(node, ast.Constant) and isinstance(node.value, str)
                and id(node) not in docstrings]

    def names_its_folder(self, path: str) -> bool:
        parts = path.split("/")
        suffix = os.path.splitext(path)[1]
        # Outside the manual and the examples, sources and pages are read only by a test that searches for their kind.
        if parts[0] not in ("docs", "examples") and suffix in (".cpp", ".hpp", ".py", ".md") and suffix not in self.suffixes:
            return False
        return any(pattern[:1] == parts[:1] and pattern != ["tests"] and len(pattern) <= len(parts)
                   and all(map(fnmatch.fnmatchcase, parts, pattern)) for pattern in self.patterns)

    def may_read(self, path: str) -> bool:
        return self.path.startswith(("tests/", "scripts/")) and (os.path.basename(path) in self.names or self.names_its_folder(path))


def readers_of(files: list[File]) -> list[Reader]:
    return [Reader(file) for file in files
            if file.suffix == ".py" or (file.is_code and file.path.startswith("tests/")) or file.text.startswith("#!")]
