"""One loader serves the command, HTTP and the console: a file loads exactly, or its error names the options that load it."""
import json
import re
import shlex
import unittest
from pathlib import Path
from urllib.parse import urlencode

from browser import Browser
from console_world import ConsoleWorld
from record_history import seeded

SHOPS = [{"shop": "Porto", "amount": "5"}, {"shop": "Faro", "amount": "6"}]
BODY = "shop,amount\nPorto,5\nFaro,6\n"

# The file, the options that its error must name, and the values that they give.
DOUBTFUL = {
    "title": ("Sales by shop, January 2026\n" + BODY, "--header-line 2", SHOPS),
    "wide title": ("Sales, by shop, January\n" + BODY, "--header-line 2", SHOPS),
    "preamble": ("Account,Main account\nExported,2026-01-31\nCurrency,euro\n" + BODY, "--header-line 4", SHOPS),
    "word among numbers": ("shop,amount\nLagos,closed\nPorto,5\n", "--header-line 1", [{"shop": "Lagos", "amount": "closed"}, SHOPS[0]]),
    "units": ("shop,amount\n,thousands\nPorto,5\nFaro,6\n", "--header-line 2 --columns shop,amount", SHOPS),
    "totals without a label": (BODY + ",11\n", "--totals skip", SHOPS),
    "totals in Portuguese": (BODY + "Soma,11\n", "--totals skip", SHOPS),
    "subtotals": ("shop,amount\nPorto,5\nNorth Total,5\nFaro,6\nSouth Total,6\nTotal 2026,11\n", "--totals skip", SHOPS),
    "a note": (BODY + "Source: our tills\n(2 rows),\n", "--notes skip", SHOPS),
    "cut off": (BODY + "Lag", "--notes skip", SHOPS),
    "title above text": ("Shops, March\nshop,city\nNorte,Porto\n", "--header-line 2", [{"shop": "Norte", "city": "Porto"}]),
    "totals of other rows": (BODY + "Total,50\n", "--totals skip", SHOPS),
    "a firm": (BODY + "Total,50\n", "--totals keep", [*SHOPS, {"shop": "Total", "amount": "50"}]),
    "thousands": ("shop;amount\nPorto;1.234\nFaro;2.500\n", "--number-column amount --decimal-mark comma",
                  [{"shop": "Porto", "amount": 1234}, {"shop": "Faro", "amount": 2500}]),
    "fractions": ('shop,amount\nPorto,"1,250"\n', "--number-column amount --decimal-mark comma", [{"shop": "Porto", "amount": 1.25}]),
    "codes": ("shop;code\nPorto;1.234\n", "--decimal-mark point", [{"shop": "Porto", "code": "1.234"}]),
    "Excel's plain CSV": ("item,price\ntea,£5\n".encode("cp1252"), "--encoding windows-1252", [{"item": "tea", "price": "£5"}]),
    "UTF-16 without a mark": (BODY.encode("utf-16-le"), "--encoding UTF-16LE", SHOPS),
}
PLAIN = {
    "text alone": ("shop,city\nNorte,Porto\n", [{"shop": "Norte", "city": "Porto"}]),
    "short rows": ("id;name;note\n1;a, b\n2;c, d\n3\n",
                   [{"id": n, "name": name, "note": ""} for n, name in (("1", "a, b"), ("2", "c, d"), ("3", ""))]),
    "unnamed column": ("id,column3,\n1,5,\n2,6,late\n",
                       [{"id": "1", "column3": "5", "column3_": ""}, {"id": "2", "column3": "6", "column3_": "late"}]),
    "a sum by chance": (BODY + "Lagos,11\nBeja,1\n", [*SHOPS, {"shop": "Lagos", "amount": "11"}, {"shop": "Beja", "amount": "1"}]),
    "counted days": ("day,n\n2026-01-01,1\n2026-01-02,2\n2026-01-03,3\n", [{"day": f"2026-01-0{n}", "n": n} for n in "123"]),
    "Cyrillic": ("a,b\nx,Центр\ny,Мира 7\n", [{"a": "x", "b": "Центр"}, {"a": "y", "b": "Мира 7"}]),
    "UTF-32": (BODY.encode("utf-32"), SHOPS),
}


def as_bytes(content):
    return content.encode() if isinstance(content, str) else content


def parameters_for(flags):
    words = shlex.split(flags)
    return [(re.sub("-(.)", lambda found: found[1].upper(), flag[2:]), value) for flag, value in zip(words[::2], words[1::2])]


class Loads(ConsoleWorld):
    def setUp(self):
        super().setUp()
        self.start()
        self.api = self.start_console()
        self.ok("topic", "create", "t", "-p", "1")
        self.seen = 0

    def save(self, content, name="input"):
        Path(self.path(name)).write_bytes(as_bytes(content))
        return self.path(name)

    def post(self, content, parameters=(), topic="t", form="csv"):
        return self.api.request("POST", f"topics/{topic}/records?" + urlencode([("format", form), *parameters]), as_bytes(content))

    def new_values(self):
        values = [json.loads(line) for line in self.ok("consume", "t", "-e").out.splitlines()][self.seen:]
        self.seen += len(values)
        return values

    def test_a_doubtful_table_is_refused_with_the_options_that_load_it(self):
        for name, (content, flags, values) in DOUBTFUL.items():
            with self.subTest(name):
                self.fails(1, re.escape(flags), "produce", "t", "-f", "csv", self.save(content))
                self.fails(1, re.escape(flags), "produce", "t", "-f", "csv", stdin=as_bytes(content))
                said = " ".join(f"{name}={value}" for name, value in parameters_for(flags))
                self.refused(self.post(content), 400, re.escape(said))
                self.ok("produce", "t", "-f", "csv", *shlex.split(flags), self.save(content))
                self.assertEqual(self.post(content, parameters_for(flags)).status, 200)
                self.assertEqual(self.new_values(), values * 2)

    def test_totals_and_notes_are_skipped_apart(self):
        table = self.save(BODY + "All shops,11\n\nSource: our tills,\n")
        self.fails(1, "line 4: .*--totals skip", "produce", "t", "-f", "csv", table)
        self.fails(1, "line 6: .*--notes skip", "produce", "t", "-f", "csv", "--totals", "skip", table)
        self.ok("produce", "t", "-f", "csv", "--totals", "skip", "--notes", "skip", table)
        self.assertEqual(self.new_values(), SHOPS)

    def test_an_export_keeps_rows_of_nulls_and_cells_with_bars(self):
        for objects, flags in ([{"a": None, "b": None}, {"a": "x", "b": None}], ("-Z", "")), ([{"a": "x|y"}] * 3, ()):
            self.ok("produce", "t", "-f", "jsonl", stdin=json.dumps(objects).encode())
            exported = self.ok("consume", "t", "-e", "-o", str(self.seen), "-f", "csv").out
            self.ok("produce", "t", "-f", "csv", *flags, stdin=exported)
            self.assertEqual(self.new_values(), objects * 2)

    def test_a_plain_table_needs_no_option(self):
        for name, (content, values) in PLAIN.items():
            with self.subTest(name):
                self.ok("produce", "t", "-f", "csv", self.save(content))
                self.assertEqual(self.post(content).status, 200)
                self.assertEqual(self.new_values(), values * 2)

    def test_a_late_fault_in_a_file_writes_nothing(self):
        rows = "".join(f"s{n};{n % 7 + 1}.250\n" for n in range(90_000))
        table = "shop;amount\n" + rows
        large = {"key": "k", "value": "x" * (2 << 20)}
        for form, content, cause in (("csv", table + "a;1.5;b\n", "line 90002: .*3 cells"), ("csv", table, "fractions or thousands"),
                                     ("jsonl", '{"a":1}\n' * 900 + '{"a":\n', "record 901"),
                                     ("json", '{"value":"1"}\n' * 4 + json.dumps(large), "record 5: .*does not fit"),
                                     ("json", '{"value":"1"}\n{"value":"2","partition":3}', "record 2: .*no partition 3"),
                                     ("json", '{"value":"1"}\n{"value":"2","timestamp":1798222000}', "record 2: .*like seconds")):
            with self.subTest(cause):
                ended = self.run_command("produce", "t", "-f", form, self.save("", "empty"), self.save(content))
                self.assertRegex(ended.err.decode(), f"(?s){cause}.*no record was written")
                self.assertRegex(self.post(content, form=form).json()["error"]["message"], cause)
                self.assertEqual(self.new_values(), [])
        self.fails(1, "no record was written", "produce", "t", "-f", "csv", self.save(BODY, "good"), self.save(BODY + "Total,11\n"))
        self.ok("produce", "t", "-f", "csv", self.save(table + "last;1.5\n"))  # its last row tells that the points are decimal
        self.assertEqual(len(self.new_values()), 90_001)

    def test_a_table_refuses_a_file_with_a_late_record_without_a_key(self):
        self.ok("topic", "create", "table", "-c", "cleanup.policy=compact")
        lines = '{"id":1}\n' * 20_000 + '{"id":null}\n'
        ended = self.run_command("produce", "table", "--key-field", "id", self.save(lines))
        self.assertRegex(ended.err.decode(), "(?s)record 20001: the record has no key.*no record was written")
        self.refused(self.post(lines, [("keyField", "id")], "table", "jsonl"), 400, "record 20001")
        self.assertEqual(self.ok("consume", "table", "-e").out, b"")

    def test_an_export_loaded_again_equals_its_records(self):
        draw = seeded()
        pieces = ["'", "'", "=", "+351 22", "-", "-5", "@", ";", "\t", "\n", "\r", '"', " ", ",", "é", "＝", "a"]
        objects = [{name: "".join(draw.choices(pieces, k=draw.randrange(5))) for name in ("a", "'=b")} for _ in range(3000)]
        self.ok("produce", "t", "-f", "jsonl", stdin="".join(json.dumps(each) + "\n" for each in objects).encode())
        self.assertEqual(self.new_values(), objects)
        table = ("--delimiter", ",", "--header-line", "1", "--totals", "keep", "--notes", "keep")
        for form, exporting, loading in (("csv", (), table), ("csv", ("--exact-cells",), (*table, "--exact-cells")),
                                         ("jsonl", (), ()), ("json", (), ())):
            with self.subTest((form, exporting)):
                exported = self.ok("consume", "t", "-o", "0:3000", "-f", form, *exporting).out
                self.ok("produce", "t", "-f", form, *loading, stdin=exported)
                self.assertTrue(self.new_values() == objects)

    def test_the_export_for_spreadsheets_is_not_mistaken_for_values(self):
        self.ok("produce", "t", "-f", "json", stdin=b'{"key":"k","value":null}')
        self.refused(self.post(self.api.request("GET", "topics/t/records?format=csv").body), 400, "export the records as JSON")

    def test_an_atomic_request_stores_nothing_if_the_node_refuses_a_record(self):
        self.ok("topic", "create", "strict", "-p", "2", "-c", "message.timestamp.after.max.ms=60000")
        records = [{"value": "1", "partition": 0}, {"value": "2", "partition": 1, "timestamp": 4_000_000_000_000}]
        self.refused(self.post(json.dumps(records), [("atomic", "true")], "strict", "json"), 400, "no record was stored")
        del records[1]["timestamp"]
        self.assertEqual(self.post(json.dumps(records), [("atomic", "true")], "strict", "json").json()["acknowledged"], 2)
        self.assertEqual(sorted(self.ok("consume", "strict", "-e").out.split()), [b"1", b"2"])

    def test_the_dialog_converts_a_table_as_the_command_that_it_shows(self):
        file = self.save("day;net;gross;note\n24.12.2026;1.234 €;2,50 €;\n".encode("cp1252"), "sales.csv")
        browser = Browser(self, self.api.url)
        browser.visit("topics/t")
        browser.click("Import")
        browser.find("[name=file]").send_keys(file)
        browser.click("Import")
        browser.see("encoding=windows-1252", "dialog .notice.bad")
        browser.fill(encoding="windows-1252", numberColumn="net\ngross", dateColumn="day=DD.MM.YYYY", currency="€")
        browser.find("[name=decimalMark]").send_keys("comma")
        browser.find("[name=emptyIsNull]").click()
        command = shlex.split(browser.text("dialog .command code"))
        browser.click("Import")
        browser.dialog_closes()
        self.ok(*[file if word == "sales.csv" else word for word in command[1:]])
        self.assertEqual(self.new_values(), [{"day": "2026-12-24", "net": 1234, "gross": 2.5, "note": None}] * 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
