"""usage: unity_batches.py SOURCES_PER_BATCH SOURCE...

Prints a batch number for each source, as a CMake list. The sources of a unity batch share one anonymous namespace, so
two sources stay apart if one declares a name there that the other declares too, or calls. Declarations are found by
their layout, which clang-format fixes. A source that does not exist yet, a generated one, is taken to declare none.
"""
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path

ANONYMOUS_NAMESPACE = re.compile(r"^namespace \{\n(.*?)^\} // namespace$", re.DOTALL | re.MULTILINE)
COMMENT_OR_STRING = re.compile(r'"(?:\\.|[^"\\\n])*"|//[^\n]*')
NO_DECLARATION = ("template", "public:", "protected:", "private:", "static_assert", "using namespace")
TYPE_NAME = re.compile(r"(?:struct|class|enum class|enum|using) (?:[\w:]+::)?(\w+)")
OTHER_NAME = re.compile(r"(?<![\w:])(\w+)\s*[(={\[;,]")
UNQUALIFIED_CALL = re.compile(r"(?<![\w.>:])(\w+)\(")


@dataclass
class Names:
    """The file-local names and the unqualified calls of a source, or of a batch."""
    declared: set[str] = field(default_factory=set)
    called: set[str] = field(default_factory=set)
    sources: int = 1

    def may_precede(self, source: "Names") -> bool:
        return self.declared.isdisjoint(source.declared | source.called)

    def add(self, source: "Names") -> None:
        self.declared |= source.declared
        self.sources += 1


def declared_in(line: str) -> list[str]:
    if not re.match(r"[A-Za-z\[]", line) or line.startswith(NO_DECLARATION):
        return []
    if found := TYPE_NAME.match(line):
        return [found[1]]
    while (shorter := re.sub(r"<[^<>]*>", "", line)) != line:
        line = shorter
    first = OTHER_NAME.search(line)
    return ([first[1]] if first else []) + re.findall(r", (\w+) = ", line)


def names_of(path: Path) -> Names:
    text = path.read_text(encoding="utf-8") if path.exists() else ""
    local = COMMENT_OR_STRING.sub("", "".join(ANONYMOUS_NAMESPACE.findall(text)))
    return Names({name for line in local.split("\n") for name in declared_in(line)},
                 set(UNQUALIFIED_CALL.findall(COMMENT_OR_STRING.sub("", text))))


def assign_batches(sources: list[Names], size: int) -> list[int]:
    """Each source joins the first batch that can take it."""
    batches: list[Names] = []
    numbers = []
    for source in sources:
        number = next((i for i, batch in enumerate(batches) if batch.sources < size and batch.may_precede(source)), None)
        if number is None:
            number = len(batches)
            batches.append(Names(sources=0))
        batches[number].add(source)
        numbers.append(number)
    return numbers


if __name__ == "__main__":
    print(";".join(map(str, assign_batches([names_of(Path(p)) for p in sys.argv[2:]], int(sys.argv[1])))), end="")
