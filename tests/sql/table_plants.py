#!/usr/bin/env python3
"""The mistakes in plants/ that the tests of queries over tables must find. They have the format of tests/fuzz/plants.py.

Without NAME, it checks that each still fits the code. With NAME, it makes that mistake in the working tree: build, run the test that
the plant names, and undo the change with git.
"""
import argparse
import runpy
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def main():
    names = sorted(file.stem for file in HERE.glob("plants/*.txt"))
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", nargs="?", choices=names)
    chosen = parser.parse_args().name
    plant = runpy.run_path(str(ROOT / "tests/fuzz/plants.py"))["plant"]
    for name in [chosen] if chosen else names:
        path, text = plant(ROOT, name, "tests/sql/plants")
        if chosen:
            (ROOT / path).write_text(text)
        print(f"plants: {name} {'is now in' if chosen else 'fits'} {path}")


if __name__ == "__main__":
    main()
