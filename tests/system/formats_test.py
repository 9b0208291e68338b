"""JSON Lines and CSV from `consume`, read back by Python and by `produce`; numbers and keyless records from `produce`."""
import collections
import csv
import decimal
import io
import json
import re
import unittest
from pathlib import Path

from record_history import seeded
from world import World

PIECES = ["a", "é", "日本", " ", ",", ";", "\t", "|", '"', "'", "\n", "\r\n", "\r", "=", "+", "-", "@", "＝", "1", "0", ".", "\\", "=1+1"]
NUMBER = re.compile(r"[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?")


def table_of(data, delimiter=","):
    return list(csv.reader(io.StringIO(data.decode(), newline=""), delimiter=delimiter))


def as_lines(objects):
    return "".join(json.dumps(each) + "\n" for each in objects).encode()


def is_formula(cell):
    return cell.lstrip().startswith(tuple("=+-@＝")) and not NUMBER.fullmatch(cell)


class OneNode(World):
    def setUp(self):
        super().setUp()
        self.start()

    def load(self, topic, data, *flags):
        return self.ok("produce", topic, "--create", *flags, stdin=data)

    def values(self, topic):
        return [json.loads(line, parse_float=decimal.Decimal) for line in self.ok("consume", topic, "-e").out.splitlines()]


class Export(OneNode):
    def random_objects(self):
        draw = seeded()
        return [{"id": f"r{n}", **{name: "".join(draw.choices(PIECES, k=draw.randrange(6))) for name in ("a,b", "=c", "é")}}
                for n in range(2000)]

    def test_python_and_produce_read_back_every_cell(self):
        objects = self.random_objects()
        self.load("t", as_lines(objects), "-f", "jsonl")
        exported = self.ok("consume", "t", "-e", "-f", "csv", "--exact-cells").out
        self.assertEqual(table_of(exported), [list(objects[0])] + [list(each.values()) for each in objects])
        self.load("copy", exported, "-f", "csv", "--exact-cells", "--totals", "keep", "--notes", "keep")
        self.assertEqual(self.values("copy"), objects)

    def test_no_cell_is_a_formula_with_any_delimiter(self):
        objects = self.random_objects()
        self.load("t", as_lines(objects), "-f", "jsonl")
        exported = self.ok("consume", "t", "-e", "-f", "csv").out
        for delimiter in ",;\t":
            # Another delimiter splits no row, and the rest of one is not the text of a cell.
            cells = [cell for row in table_of(exported, delimiter) for cell in (row if delimiter == "," else row[1:])]
            self.assertEqual([cell for cell in cells if is_formula(cell)], [], delimiter)
        self.assertEqual([[cell.replace("'", "") for cell in row] for row in table_of(exported)[1:]],
                         [[text.replace("'", "") for text in each.values()] for each in objects])

    def test_numbers_keep_their_digits_in_both_directions(self):
        value = b'{"a":-5,"b":1.10,"c":12345678901234567890123,"d":"007","e":null}\n'
        self.load("t", value)
        exported = self.ok("consume", "t", "-e", "-f", "csv").out
        self.assertEqual(exported, b"a,b,c,d,e\n-5,1.10,12345678901234567890123,007,\n")
        self.load("copy", exported, "-f", "csv", "--numbers", "-Z", "")
        self.assertEqual(self.ok("consume", "copy", "-e").out, value)

    def test_the_header_has_the_fields_of_all_records(self):
        self.load("t", b'{"a":1}\n' * 25_000 + b'{"b":[1,{"c":true}],"a":"x"}\n', "-k", "k")
        rows = table_of(self.ok("consume", "t", "-e", "-f", "csv", "-Z", "NULL").out)
        self.assertEqual((len(rows), rows[:2], rows[-1]), (25_002, [["a", "b"], ["1", "NULL"]], ["x", '[1,{"c":true}]']))
        self.assertEqual(self.ok("consume", "t", "--latest", "-f", "csv").out, b'b,a\n"[1,{""c"":true}]",x\n')

    def test_columns_are_chosen_from_the_record_and_its_value(self):
        self.load("t", b'k\t{"id":1,"to":{"city":"Porto"}}\n\xff\t-\n', "-f", "%k\\t%v\\n", "-Z", "-")
        ended = self.ok("consume", "t", "-e", "-f", "csv", "--columns", "%o,%k,to.city,idd")
        self.assertEqual(ended.out, b"offset,key,to.city,idd\n0,k,Porto,\n1,base64:/w==,,\n")
        self.assertIn(b"no record has the field 'idd'", ended.err)
        for flags in [], ["-g", "g"]:
            self.assertEqual(self.ok("consume", "t", "-e", "-o", "end", "-f", "csv", "--columns", "id", *flags).out, b"id\n")
        self.load("text", b"=1\n")
        self.assertEqual(self.ok("consume", "text", "-e", "-f", "csv").out, b"key,value\n,'=1\n")
        self.fails(2, "need -f csv", "consume", "t", "--exact-cells")
        self.fails(2, "'%x' is no column", "consume", "t", "-f", "csv", "--columns", "%x")

    def test_objects_without_any_field_are_printed_whole(self):
        self.load("t", b"{}\n{}\n")
        self.assertEqual(self.ok("consume", "t", "-e", "-f", "csv").out, b"key,value\n,{}\n,{}\n")

    def test_json_lines_have_one_object_each_and_tombstones_are_reported(self):
        self.load("t", b'{\r\n "a": 1.10\n}|-|{"b":"\\n"}|', "-f", "%v|", "-Z", "-")
        for flags in ["-e"], ["-n", "2"], ["-e", "-g", "g"]:
            ended = self.ok("consume", "t", "-f", "jsonl", *flags)
            self.assertEqual(ended.out, b'{   "a": 1.10 }\n{"b":"\\n"}\n')
            self.assertIn(b"were left out: 1", ended.err)
        self.load("copy", ended.out, "-f", "jsonl")
        self.assertEqual(self.ok("consume", "copy", "-e").out, ended.out)

    def test_a_record_that_does_not_fit_stops_the_export_and_is_not_committed(self):
        self.load("t", b'{"a":1}\ntext\n{"a":2}\n')
        for name, printed in ("jsonl", b'{"a":1}\n'), ("csv", b"a\n1\n"):
            for flags in [], ["-g", name]:
                ended = self.fails(1, "offset 1 of t-0 .* 'text' is not a JSON object\n  try: ", "consume", "t", "-e", "-f", name, *flags)
                self.assertEqual(ended.out, printed)
            self.assertEqual(self.ok("consume", "t", "-e", "-g", name).out, b'text\n{"a":2}\n')

    def test_a_field_that_comes_after_the_header_is_not_dropped(self):
        self.load("t", b'{"a":1}\n' * 10_000 + b'{"late":1}\n')
        self.fails(1, "offset 10000 .* 'late' is not in the header\n.*--columns", "consume", "t", "-g", "g", "-e", "-f", "csv")
        self.assertEqual(self.ok("consume", "t", "-g", "g", "-e", "-f", "csv", "--columns", "a,late").out, b"a,late\n,1\n")

    def test_an_unknown_word_is_refused_before_anything_is_committed(self):
        self.load("t", b"a\nb\n")
        for word in "avro", "CSV", "json-lines", "{value}":
            self.assertEqual(self.fails(2, "unknown format", "consume", "t", "-g", "g", "-e", "-f", word).out, b"")
        self.fails(2, "did you mean csv", "consume", "t", "-f", "CSV")
        self.fails(2, "unknown format", "produce", "t", "--report", "csv", stdin=b"c\n")
        self.assertEqual(self.ok("consume", "t", "-g", "g", "-e", "-f", "\\n").out, b"\n\n")


class Load(OneNode):
    CELLS = ["0", "-7", "21.50", "007", "+49", ".5", "7.", "1e3", "-1.2E+15", "00.10", "9" * 30]

    def test_cells_that_are_plain_numbers_become_numbers(self):
        cells = self.CELLS + ["", "1 000", "NaN", "0x10", "9" * 400]
        ended = self.load("t", "".join(f"{cell},x\n" for cell in ["n", *cells]).encode(), "-f", "csv", "--numbers")
        plain = re.compile(r"-?(0|[1-9]\d{0,99})(\.\d+)?")
        self.assertEqual([each["n"] for each in self.values("t")],
                         [decimal.Decimal(cell) if plain.fullmatch(cell) else cell for cell in cells])
        self.assertEqual(re.findall(rb"line \d+: column \S+ has numbers and strings", ended.err),
                         [b"line 5: column 'n' has numbers and strings"])

    def test_a_number_column_has_only_numbers_and_nulls(self):
        table = "n,zip\n" + "".join(f"{cell},12345\n" for cell in self.CELLS + [""])
        self.load("t", table.encode(), "-f", "csv", "--number-column", "n")
        expected = [{"n": number, "zip": "12345"} for number in [*map(decimal.Decimal, self.CELLS), None]]
        self.assertEqual(self.values("t"), expected)
        for cell in '"21,53"', "$5.00", "n/a", "1e999":
            self.fails(1, "line 3: .* in column 'n' is not a number", "produce", "t", "-f", "csv", "--number-column", "n",
                       stdin=f"n,zip\n1,a\n{cell},b\n".encode())
        self.fails(1, "did you mean 'zip'", "produce", "t", "-f", "csv", "--number-column", "zipp", stdin=table.encode())
        self.fails(2, "need -f csv", "produce", "t", "--numbers")
        self.assertEqual(self.values("t"), expected)

    def test_a_few_records_without_keys_spread_evenly(self):
        self.ok("topic", "create", "jobs", "-p", "3")

        def partitions(count, *flags):
            placed = self.ok("produce", "jobs", "--report", "%p", *flags, stdin=b"job\n" * count).out.split()
            return sorted(collections.Counter(placed).values())
        self.assertEqual(partitions(60), [20, 20, 20])
        self.assertEqual(partitions(2, "--atomic"), [1, 1])
        self.assertEqual((partitions(60, "-k", "key"), partitions(60, "-p", "1")), ([60], [60]))
        self.assertGreater(partitions(200_000)[0], 40_000)

    def test_a_table_or_document_without_its_format_is_refused(self):
        for name, advice in ("orders.CSV", "-f csv"), ("orders.json", "-f jsonl"):
            Path(self.path(name)).write_text("a,b\n")
            self.fails(1, advice, "produce", "t", "--create", self.path(name))
            self.assertNotIn(b"warning", self.load("t", b"", self.path(name), "-f", "%v\\n").err)


if __name__ == "__main__":
    unittest.main(verbosity=2)
