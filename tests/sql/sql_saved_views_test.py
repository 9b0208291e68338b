"""A view that goes on from the state which its last worker has saved."""
import signal
import unittest
from contextlib import suppress
from pathlib import Path

from table_world import COMPACTED_SOON, TableWorld

ROWS = 100_100  # the state is saved from 100,000 on
TOTALS = "INSERT INTO totals SELECT shop AS _key, sum({}) AS n, count(DISTINCT note) AS notes FROM sales GROUP BY shop"
RESUMED = "the view goes on from its saved state"


def sale(number, n=1):
    return str(number), {"shop": "ab"[number % 2], "n": n, "note": f"<{number}>" if number < 4 else None}


def totals(a, b, notes_of_a=2):
    return {"a": {"n": ROWS // 2 + a, "notes": notes_of_a}, "b": {"n": ROWS // 2 + b, "notes": 2}}


class SavedViews(TableWorld):
    def start_view(self, summed="n"):
        return self.insert(TOTALS.format(summed), "--state-dir", self.path("state"))

    def saved_files(self):
        return list(Path(self.path("state")).rglob("view.saved"))

    def load_sales(self, *settings):
        self.ok("topic", "create", "sales", "-p", "2", *COMPACTED_SOON, *settings)
        self.put("sales", [sale(number) for number in range(ROWS)])
        view = self.start_view()
        self.await_results("totals", totals(0, 0))
        self.until(self.saved_files, "the state is saved")
        return view

    def test_it_reads_only_what_has_come_since_a_kill_or_a_stop(self):
        view = self.load_sales()
        for n, how in enumerate((signal.SIGKILL, signal.SIGTERM), 2):
            self.put("sales", [sale(0, n)])
            self.await_results("totals", totals(n - 1, n - 2))
            self.end([view], how)
            self.put("sales", [sale(1, n)])
            view = self.start_view()
            self.await_results("totals", totals(n - 1, n - 1))
            self.assertIn(RESUMED, view.log())
        self.assertEqual(len(self.written("totals")), 6)

    def test_a_state_that_no_longer_holds_is_dropped(self):
        def damage():
            with self.saved_files()[0].open("r+b") as file:
                file.seek(-100, 2)
                file.write(b"damage")
            self.put("sales", [sale(1, 2)])

        def truncate():
            self.ok("topic", "truncate", "sales", "--yes")
            self.put("sales", [sale(0)])

        view = self.load_sales()
        for change, summed, expected in (
                (damage, "n", totals(0, 1)),
                (lambda: self.delete_unseen("sales", [("0", None)]), "n", totals(-1, 1, 1)),
                (lambda: self.put("sales", [sale(0)]), "2 * n", totals(ROWS // 2, ROWS // 2 + 2)),
                (truncate, "2 * n", {"a": {"n": 2, "notes": 1}})):
            self.end([view])
            change()
            view = self.start_view(summed)
            self.await_results("totals", expected)

    def test_a_deleted_row_leaves_the_saved_state(self):
        def saved_notes():
            with suppress(IndexError, FileNotFoundError):
                saved = self.saved_files()[0].read_bytes()
                return [note for note in (b"<0>", b"<1>") if note in saved]
            return []

        self.load_sales("-c", "max.compaction.lag.ms=6000")
        self.until(lambda: saved_notes() == [b"<0>", b"<1>"], "the rows are saved")
        self.put("sales", [("0", None)])
        self.until(lambda: saved_notes() == [b"<1>"], "the row has left the file")


if __name__ == "__main__":
    unittest.main()
