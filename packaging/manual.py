#!/usr/bin/env python3
"""The manual page, made from what the command says of itself: manual.py PESSOA >pessoa.1"""
from __future__ import annotations

import os
import re
import subprocess
import sys
from dataclasses import dataclass, field

_SECTION = re.compile(r"^(\w[\w ]*):$")
_ENTRY = re.compile(r"^  (\S.*?)(?:\s{2,}(.*))?$")  # "  -p,--partitions N      How many"


@dataclass
class Help:
    """One level of --help."""
    about: str = ""
    usage: str = ""
    sections: dict[str, list[tuple[str, str]]] = field(default_factory=dict)
    footer: list[str] = field(default_factory=list)


def parse(text: str) -> Help:
    """Raises ValueError if it is no help text: a page with holes would not be noticed."""
    out = Help()
    entries: list[tuple[str, str]] | None = None
    ended = False  # by an empty line: what follows is a section or the footer
    for line in text.splitlines():
        section = _SECTION.match(line)
        if line.startswith("Usage: "):
            out.usage = line.removeprefix("Usage: ")
        elif not out.usage:
            out.about = f"{out.about} {line}".strip()
        elif section:
            entries = out.sections.setdefault(section.group(1), [])
            ended = False
        elif not line.strip():
            ended = True
        elif entries is not None and not ended and (entry := _ENTRY.match(line)) and not line.startswith("   "):
            entries.append((entry.group(1), entry.group(2) or ""))
        elif entries and not ended:
            name, about = entries[-1]
            entries[-1] = (name, f"{about} {line.strip()}".strip())
        else:
            out.footer.append(line.strip())
    if not out.usage:
        raise ValueError(f"this is no help: {text[:200]!r}")
    return out


def ask(binary: str, words: list[str]) -> Help:
    done = subprocess.run([binary, *words, "--help"], capture_output=True, text=True, check=True, stdin=subprocess.DEVNULL)
    return parse(done.stdout)


def escape(text: str) -> str:
    """Text as roff shows it, also where a line begins with a point."""
    for plain, roff in (("\\", "\\e"), ("-", "\\-"), ("'", "\\(aq"), ("^", "\\(ha"), ("~", "\\(ti"), ("`", "\\(ga")):
        text = text.replace(plain, roff)
    return "\\&" + text if text.startswith(".") else text


def describe(binary: str, words: list[str], page: list[str]) -> None:
    """Appends this command and all below it."""
    told = ask(binary, words)
    if words:
        page += [f".SS {escape(' '.join(['pessoa', *words]))}", escape(told.about), ".PP", f".B {escape(told.usage)}"]
    for section, entries in told.sections.items():
        for name, about in entries:
            if section != "Subcommands" and "--help" not in name:
                page += [".TP", f".B {escape(name)}", escape(about)]
    if told.footer:
        page += [".PP", *map(escape, told.footer)]
    for name, _ in told.sections.get("Subcommands", []):
        describe(binary, [*words, name], page)


def manual(binary: str) -> str:
    version = subprocess.run([binary, "--version"], capture_output=True, text=True, check=True).stdout.strip()
    page = [f'.TH PESSOA 1 "" "{escape(version)}" "User Commands"',
            ".ad l", ".ds AD l",  # not justified, because the options of a URL fill a line without a space
            ".SH NAME", "pessoa \\- an event\\-streaming platform",
            ".SH SYNOPSIS", ".B pessoa", ".I COMMAND", "[\\fIOPTIONS\\fR]", ".SH COMMANDS"]
    describe(binary, [], page)
    page += [".SH FILES",
             ".TP", ".I /etc/pessoa/pessoa.toml", "The settings of the node that systemd runs.",
             ".TP", ".I /var/lib/pessoa", "Its records, unless the settings say otherwise."]
    return "\n".join(page) + "\n"


if __name__ == "__main__":
    if len(sys.argv) != 2 or not os.access(sys.argv[1], os.X_OK):
        sys.exit("usage: manual.py PESSOA")
    sys.stdout.write(manual(sys.argv[1]))
