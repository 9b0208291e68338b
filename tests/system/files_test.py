"""JSON Lines and CSV files as people and spreadsheets save them: the same records, or a message that names the cause."""
import csv
import gzip
import io
import json
import re
import subprocess
import threading
import unittest
import zipfile

from world import BINARY, PATIENCE, World

HEADER = ["id", "customer", "amount", "note"]
ROWS = [["007", "ana", "1.10", "caf\u00e9, \"b\u00e9b\u00e9\"; ok"],
        ["12345678901234567890", "bo", "1e5", "two\nlines"],
        ["3", "ana", "1,50", ""]]
OBJECTS = ['{"id":12345678901234567890123,"customer":"ana","amount":1.10}',
           '{"id": 2, "customer": "Jos\u00e9", "tags": ["a", {"b": 1e5}]}',
           '{"customer":42,"value":"\\u00e9"}']


def table(rows=(HEADER, *ROWS), end="\r\n", **dialect):
    lines = []
    for row in rows:
        line = io.StringIO()
        csv.writer(line, **dialect).writerow(row)
        lines.append(line.getvalue().removesuffix("\r\n") + end)
    return "".join(lines)


def workbook():
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("xl/workbook.xml", "<workbook/>")
    return data.getvalue()


class Files(World):
    def setUp(self):
        super().setUp()
        self.start()
        self.ok("topic", "create", "t")
        self.offset = 0

    def save(self, content, name="input"):
        with open(self.path(name), "wb") as file:
            file.write(content.encode() if isinstance(content, str) else content)
        return self.path(name)

    def new_records(self):
        lines = self.ok("consume", "t", "-e", "-o", str(self.offset), "-f", "json").out.splitlines()
        self.offset += len(lines)
        return [json.loads(line) for line in lines]

    def test_tables_give_the_same_records_however_they_are_saved(self):
        saved = {
            "commas": table(),
            "no last line end": table(end="\n")[:-1],
            "old Mac": table(end="\r"),
            "semicolons": table(delimiter=";"),
            "tabs": table(delimiter="\t"),
            "all quoted": table(quoting=csv.QUOTE_ALL),
            "byte-order mark": table(delimiter=";", quoting=csv.QUOTE_ALL).encode("utf-8-sig"),
            "Unicode text": table(delimiter="\t").encode("utf-16"),
            "big-endian": ("\ufeff" + table()).encode("utf-16-be"),
            "sep line": "sep=;\r\n" + table(delimiter=";"),
            "empty rows": table([[], HEADER, ROWS[0], [""] * 4, [], *ROWS[1:], [""] * 4]),
            "empty columns": table([row + ["", ""] for row in (HEADER, *ROWS)], delimiter=";"),
            "title": "Orders, December\r\n" + table(delimiter=";"),
            "title in cells": table([["Orders", "", "", ""], ["Exported:", "2026-12-25", "", ""], [""] * 4, HEADER, *ROWS]),
        }
        for name, content in saved.items():
            with self.subTest(name):
                load = ["produce", "t", "-f", "csv", "--key-field", "customer", self.save(content)]
                if name.startswith("title"):
                    load += re.findall(r"give (--header-line) (\d)", self.fails(1, "looks like a title", *load).err.decode())[0]
                ended = self.ok(*load)
                self.assertEqual([(r["key"], list(json.loads(r["value"]).items())) for r in self.new_records()],
                                 [(row[1], list(zip(HEADER, row))) for row in ROWS])
                of_layout = [line for line in ended.err.splitlines() if b"warning" in line and not re.search(b"'(note|amount)'", line)]
                self.assertFalse(of_layout, ended)

    def test_a_table_that_cannot_be_read_names_the_cause_and_writes_nothing(self):
        saved = {
            "line 2: .*--encoding windows-1252": table().encode("cp1252"),
            "line 1: columns 2 and 4 are both named 'customer'": table([HEADER[:3] + ["customer"], *ROWS]),
            "line 6: .*a note or a broken row": table([HEADER, *ROWS, ["Rest", "3"]]),
            "line 6: .*no closing quote": table() + '4,cy,1,"cut',
            "line 1: '007' looks like data.*--header-line": table(ROWS),
            "line 1: .*--delimiter ';'": "name;price, net\nx;1,5\n",
            r"\.xlsx.*save the sheet as CSV": workbook(),
            "gzip.*zcat": gzip.compress(table().encode()),
            "JSON, not CSV": "\n".join(OBJECTS),
        }
        for cause, content in saved.items():
            with self.subTest(cause):
                self.fails(1, f"(?s)input: .*{cause}.*no record was written", "produce", "t", "-f", "csv", self.save(content))
        self.assertEqual(self.new_records(), [])

    def test_flags_resolve_an_ambiguous_table_and_each_file_has_its_own_header(self):
        self.ok("produce", "t", "-f", "csv", "--delimiter", ";", "--header-line", "2", "-Z", "", "-k", "K",
                stdin=b"a;b\nname;price, net\n;1,5\n")
        self.ok("produce", "t", "-f", "csv", self.save("a,b\n1,2\n", "one"), self.save("b;a\n3;4\n", "two"))
        self.assertEqual([(r["key"], r["value"]) for r in self.new_records()],
                         [("K", '{"name":null,"price, net":"1,5"}'), (None, '{"a":"1","b":"2"}'), (None, '{"b":"3","a":"4"}')])
        self.fails(2, "need -f csv", "produce", "t", "--delimiter", "tab")
        self.fails(2, "not a delimiter", "produce", "t", "-f", "csv", "--delimiter", ";;")
        self.fails(2, "%k", "produce", "t", "-f", "%v\\n", "--key-field", "id")
        self.fails(2, "-k gives", "produce", "t", "-k", "K", "--key-field", "id")

    def test_after_a_late_error_skip_continues_without_loss_or_duplicates(self):
        rows = [[str(i), "x" * 1000] for i in range(2000)]
        broken = table([["id", "text"], *rows[:1500], ["1500", "a", "b"], *rows[1501:]])
        self.fails(1, "(?s)line 1502: .*--skip 1500 ", "produce", "t", "-f", "csv", "--key-field", "id", stdin=broken.encode())
        large = table([["id", "text"], *rows[:1700], ["1700", "x" * (2 << 20)], *rows[1701:]])
        resume = ("produce", "t", "-f", "csv", "--key-field", "id", "--skip")
        self.fails(1, "(?s)line 1702: .*--skip 1700 ", *resume, "1500", stdin=large.encode())
        self.ok(*resume, "1700", self.save(table([["id", "text"], *rows])))
        self.assertIn(b"the input has 2000 records", self.ok(*resume, "2001", self.path("input")).err)
        self.assertEqual([r["key"] for r in self.new_records()], [row[0] for row in rows])

    def test_rows_of_an_open_pipe_are_written_as_they_come(self):
        with subprocess.Popen([BINARY, "produce", "t", "-f", "csv", "--report", "%v"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=self.env) as producer:
            bound = threading.Timer(PATIENCE, producer.kill)
            bound.start()
            self.addCleanup(bound.cancel)
            producer.stdin.write(b"id;name\n")
            for i in range(3):
                producer.stdin.write(b"%d;ana\n" % i)
                producer.stdin.flush()
                self.assertEqual(producer.stdout.readline(), b'{"id":"%d","name":"ana"}\n' % i)
        self.assertEqual(producer.returncode, 0)

    def test_json_lines_keep_their_bytes_however_they_are_saved(self):
        lines = "\n".join(OBJECTS) + "\n"
        saved = {"plain": lines, "no last line end": lines[:-1], "empty lines": "\n" + lines.replace("\n", " \n\n"),
                 "Windows": lines.replace("\n", "\r\n").encode("utf-8-sig"), "old Mac": lines.replace("\n", "\r"),
                 "PowerShell": lines.replace("\n", "\r\n").encode("utf-16"), "array": "[\n  " + ",\n  ".join(OBJECTS) + "\n]",
                 "joined files": "".join("\ufeff" + line + "\n" for line in OBJECTS)}
        for name, content in saved.items():
            with self.subTest(name):
                self.ok("produce", "t", "--key-field", "customer", self.save(content))
                self.assertEqual([(r["key"], r["value"]) for r in self.new_records()], list(zip(["ana", "Jos\u00e9", "42"], OBJECTS)))
        self.ok("produce", "t", "-f", "json", "--key-field", "customer", stdin=OBJECTS[0].encode())
        self.ok("produce", "t", "-f", "jsonl", stdin=OBJECTS[0].encode())
        self.assertEqual([(r["key"], r["value"]) for r in self.new_records()], [("ana", OBJECTS[0]), (None, OBJECTS[0])])

    def test_json_lines_that_cannot_be_read_name_the_cause(self):
        lines = "\n".join(OBJECTS)
        self.fails(1, "record 1 .*--key-field NAME", "produce", "t", "-f", "json", stdin=lines.encode())
        self.fails(1, "(?s)record 3 .*no field 'id'.*--skip 2 ", "produce", "t", "--key-field", "id", stdin=lines.encode())
        self.fails(1, "record 2 .*windows-1252", "produce", "t", "-f", "jsonl", stdin=lines.encode("cp1252"))
        self.fails(1, "a table needs -f csv", "produce", "t", "--key-field", "id", stdin=table().encode())
        self.fails(1, r"\.xlsx", "produce", "t", "--key-field", "id", stdin=workbook())

    def test_json_records_take_objects_header_maps_numeric_keys_and_dates(self):
        self.ok("topic", "alter", "t", "-c", "retention.ms=-1")
        line = b'{"key":42,"value":{"id": 1.10},"headers":{"source":"web"},"timestamp":"2020-01-01T01:00:00+01:00"}'
        self.assertNotIn(b"warning", self.ok("produce", "t", "-f", "json", stdin=line).err)
        self.assertEqual([(r["key"], r["value"], r["headers"], r["timestamp"]) for r in self.new_records()],
                         [("42", '{"id": 1.10}', [{"key": "source", "value": "web"}], 1577836800000)])

    def test_a_timestamp_in_seconds_is_refused_unless_it_is_meant(self):
        self.ok("topic", "alter", "t", "-c", "retention.ms=-1")
        for form, line in {"json": b'{"value":"x","timestamp":1798222000}\n', "%d %v\\n": b"1798222000 x\n"}.items():
            self.fails(1, "looks like seconds.*--literal-times", "produce", "t", "-f", form, stdin=line * 2)
            self.ok("produce", "t", "-f", form, "--literal-times", stdin=line * 2)
            self.assertEqual([r["timestamp"] for r in self.new_records()], [1798222000] * 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
