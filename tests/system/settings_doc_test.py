"""docs/reference/settings.md lists the settings of `pessoa start --help`. PESSOA_WRITE_DOCS=1 rewrites its table."""
import os
import re
import unittest

from world import World

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs", "reference", "settings.md")
HEADER = "| Setting | Values | Default | Meaning |\n|---|---|---|---|\n"


def table(help_text):
    """One row for each flag whose help has the form `MEANING. (VALUES; default X)`."""
    rows = []
    for name, text in re.findall(r"^  --([\w.-]+)(?: \.\.\.)?\s+(.*)$", help_text, re.M):
        if name in ("config", "print-config"):
            continue
        if name in ("new", "insecure"):  # a plain flag on the command line, a switch elsewhere
            text += " (switch; default off)"
        meaning, values, default = re.fullmatch(r"(.*\.) \((.*?)(?:; default (.*))?\)", text).groups()
        default = f"`{default}`" if default else "none"
        rows.append(f"| `{name}` | {values.removeprefix('word, ')} | {default} | {meaning} |\n")
    return HEADER + "".join(rows)


class SettingsDoc(World):
    def test_the_manual_lists_every_setting(self):
        expected = table(self.ok("start", "--help").out.decode())
        with open(MANUAL, encoding="utf-8") as stream:
            text = stream.read()
        begin = text.index(HEADER)
        if "PESSOA_WRITE_DOCS" in os.environ:
            with open(MANUAL, "w", encoding="utf-8") as stream:
                stream.write(text[:begin] + expected)
        else:
            self.assertEqual(text[begin:], expected, "run this test with PESSOA_WRITE_DOCS=1 to update docs/reference/settings.md")


if __name__ == "__main__":
    unittest.main(verbosity=2)
