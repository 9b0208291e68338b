"""Which files of the tree a test's source may import, run or read, judged by its imports and its string literals."""
from __future__ import annotations

import ast
import fnmatch
import os
import re

from tree import File

_STRING = re.compile(r'"((?:\\.|[^"\\\n])*)"')
_KNOWS_THE_TREE = re.compile(r"\b(?:__file__|ROOT|TREE|PESSOA_SOURCE_DIR)\b")


def is_python(file: File) -> bool:
    return file.suffix == ".py" or (not file.suffix and bool(re.match(r"#!.*python", file.text)))


def module_names(path: str) -> set[str]:
    """The entries of Reader.modules by which this Python file may be imported."""
    *_, folder, name = ("/" + path.removesuffix(".py")).split("/")
    return {folder} if name == "__init__" else {name, f"{folder}.{name}"}


class JoinedPaths(ast.NodeTransformer):
    """Makes one literal of `x / "docs" / "page"` and of `os.path.join(x, "docs", "page")`, which do not read the whole folder."""

    @staticmethod
    def join(first: ast.AST, second: ast.AST) -> bool:
        match first, second:
            case ast.Constant(str(folder)) as joined, ast.Constant(str(name)):
                joined.value = f"{folder}/{name}"
                return True
        return False

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        match node:
            case ast.BinOp(ast.BinOp(_, ast.Div(), folder), ast.Div(), name) if self.join(folder, name):
                return node.left
        return node

    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        function = ast.unparse(node.func) if isinstance(node.func, ast.Attribute) else ""
        if function.startswith("sys.path."):  # the imports tell which of the folder's files are used
            node.args = []
        if function == "os.path.join":
            for index in range(len(node.args) - 1, 0, -1):
                if self.join(node.args[index - 1], node.args[index]):
                    del node.args[index]
        return node


class Reader:
    def __init__(self, file: File) -> None:
        self.path = file.path
        self.modules: set[str] = set()
        literals: list[str] = []
        if is_python(file):
            literals = self.parse_python(file.text)
            if os.path.exists(os.path.join(file.root, os.path.dirname(file.path), "conftest.py")):  # pytest imports it
                self.modules.add("conftest")
        elif file.is_code:
            literals = _STRING.findall(re.sub(r"(?m)^\s*#\s*include.*", "", file.without_comments))
        else:  # a shell script
            literals = re.sub(r"(?m)^\s*#.*", "", file.text).split()
        self.names = {name for text in literals for name in re.findall(r"[\w.+-]+", text)}
        self.path_parts = {part for text in literals if " " not in text for part in re.findall(r"[\w.+-]+", text)}
        self.suffixes = {found[1] for text in literals if (found := re.search(r"(?:^|\*)(\.\w+)$", text))}
        # Many folders have the name of a command, so their names count only in a source that can find the tree.
        self.patterns = [[part for part in text.split("/") if part not in ("", "..")]
                         for text in set(literals)] if _KNOWS_THE_TREE.search(file.text) else []

    def parse_python(self, text: str) -> list[str]:
        """Notes the imports, and returns the literals other than docstrings."""
        try:
            module = ast.parse(text)
        except SyntaxError:  # then it is among the changed files
            return []
        nodes = list(ast.walk(JoinedPaths().visit(module) if _KNOWS_THE_TREE.search(text) else module))
        for node in nodes:
            if isinstance(node, ast.Import):
                self.modules |= {part for alias in node.names for part in alias.name.split(".")}
            elif isinstance(node, ast.ImportFrom):
                packages = (node.module or os.path.basename(os.path.dirname(self.path))).split(".")
                self.modules |= {*packages, *(f"{packages[-1]}.{alias.name}" for alias in node.names)}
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
        folder, name = os.path.split(path)
        if "." in name:
            is_named = name in self.names
        else:  # such a name is often a common word, and messages name scripts
            is_near = folder in ("", os.path.dirname(self.path))
            is_named = name in self.path_parts and (is_near or os.path.basename(folder) in self.path_parts)
        return self.path.startswith(("tests/", "scripts/")) and (is_named or self.names_its_folder(path))


def readers_of(files: list[File]) -> list[Reader]:
    return [Reader(file) for file in files
            if file.suffix in (".py", ".sh") or (file.is_code and file.path.startswith("tests/")) or file.text.startswith("#!")]
