"""Dates, amounts and headers in `produce -f csv`, and the input that is a table or a document without saying so."""
import json
import re
import select
import shlex
import shutil
import subprocess
import unittest

from tier import long_test
from world import BINARY, PATIENCE, World


def printed_flags(ended):
    """Each line of flags in the warnings, by the condition above it; that is '' if there is no choice."""
    lines = re.findall(r"(?:^  if (.*):\n)?^    (--.*)$", ended.err.decode(), re.M)
    return {condition: shlex.split(flags) for condition, flags in lines}


def warnings(ended):
    return re.findall(r"^warning: .*", ended.err.decode(), re.M)


def one_column(cells):
    return ("id;x\n" + "".join(f"{i};{cell}\n" for i, cell in enumerate(cells))).encode()


class Loads(World):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.ok("topic", "create", "t", "-p", "1")

    def load(self, table, *flags):
        """Numbers keep their digits, as a tuple."""
        ended = self.ok("produce", "t", "-f", "csv", "--report", "%v", *flags, stdin=table)
        return ended, [json.loads(line, parse_float=lambda text: (text,), parse_int=lambda text: (text,))
                       for line in ended.out.decode().split("\n")[:-1]]

    def cells(self, table, *flags):
        return [row["x"] for row in self.load(table, *flags)[1]]

    def refuses(self, pattern, table, *flags):
        return self.fails(1, f"(?s){pattern}.*no record was written", "produce", "t", "-f", "csv", *flags, stdin=table)


class DatesAndAmounts(Loads):
    def check_advice(self, *cases):
        for cells, expected in cases:
            with self.subTest(cells):
                if "the decimal mark is a point" in expected:
                    ended = self.refuses("fractions or thousands", one_column(cells))
                    rows = self.load(one_column(cells), "--decimal-mark", "point")[1]
                else:
                    ended, rows = self.load(one_column(cells))
                self.assertEqual([row["x"] for row in rows], cells)
                converted = {}
                for condition, flags in printed_flags(ended).items():
                    again, rows = self.load(one_column(cells), *flags)
                    self.assertEqual(warnings(again), [])
                    converted[condition] = [row["x"][0] if isinstance(row["x"], tuple) else row["x"] for row in rows]
                self.assertEqual(converted, expected if isinstance(expected, dict) else {"": expected}, ended)

    def test_cells_stay_as_they_are_and_the_printed_flags_convert_them(self):
        self.check_advice(
            (["9/9/2026", "12/15/2026 6:22", ""], ["2026-09-09T00:00:00", "2026-12-15T06:22:00", None]),
            (["15.12.2026", "n/a"], ["2026-12-15", None]),
            (["$4,196.00", "($9.75)", "-$.50", " $12 "], ["4196.00", "-9.75", "-0.50", "12"]),
            (["4.196,00\u00a0€", "9,75 €", "1.234", "5,10-"], ["4196.00", "9.75", "1234", "-5.10"]))

    def test_ambiguous_cells_get_a_line_of_flags_for_each_reading(self):
        self.check_advice(
            (["1/2/2026"], {"the day is first": ["2026-02-01"], "the month is first": ["2026-01-02"]}),
            (["1,234", "7"], {"the decimal mark is a point": ["1234", "7"], "the decimal mark is a comma": ["1.234", "7"]}),
            (["1.234", "7"], {"the decimal mark is a point": ["1.234", "7"], "the decimal mark is a comma": ["1234", "7"]}))

    @long_test
    def test_other_forms(self):
        self.check_advice(
            (["12/15/2026 12:05 AM", "1/1/2027 12:00:07\u202fPM"], ["2026-12-15T00:05:00", "2027-01-01T12:00:07"]),
            (["15.12.2026, 06:22:01.25", "15.12.2026, 23:59"], ["2026-12-15T06:22:01.25", "2026-12-15T23:59:00"]),
            (["15/12/2026 00:22:00 +01:00"], ["2026-12-14T23:22:00Z"]),
            (["2026-10-12", "2026-5-24"], ["2026-10-12", "2026-05-24"]),
            (["12/15/69", "12/15/70"], ["2069-12-15", "1970-12-15"]),
            (["1-May-26", "15-DEC-26"], ["2026-05-01", "2026-12-15"]),
            (["May 1, 2026", "December 15, 2026"], ["2026-05-01", "2026-12-15"]),
            (["Tuesday, December 15, 2026"], ["2026-12-15"]),
            (["15.12.26"], {"the day is first": ["2026-12-15"], "the year is first": ["2015-12-26"]}),
            (["CHF 1'234.50", "1’000.05"], ["1234.50", "1000.05"]),
            (["1\u202f234,5", "\u22127,25", "1,2E+15"], ["1234.5", "-7.25", "1.2E+15"]),
            (["₹1,23,456.00"], ["123456.00"]),
            (["12,5 %"], ["12.5"]),
            (["1.234.567", "999"], ["1234567", "999"]),
            (["12.345.678.901.234.567.890,123456789"], ["12345678901234567890.123456789"]))

    def test_the_last_row_can_decide_the_order_of_day_and_month(self):
        ended = self.ok("produce", "t", "-f", "csv", stdin=one_column(["01/02/2026"] * 70_000 + ["13/02/2026"]))
        self.assertEqual(printed_flags(ended), {"": ["--date-column", "x=DD/MM/YYYY"]})

    @long_test
    def test_a_pipe_that_stays_open_gets_the_flags_too(self):
        with subprocess.Popen([BINARY, "produce", "t", "-f", "csv"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0,
                              env=self.env) as producer:
            producer.stdin.write(b"id;x\n")
            said = b""
            for _ in range(5 * PATIENCE):
                producer.stdin.write(b"1;24.12.2026\n")
                if select.select([producer.stderr], [], [], 0.2)[0]:
                    said += producer.stderr.read(4096)
                if b"--date-column" in said:
                    break
            self.assertIn(b"--date-column", said)
            self.assertNotIn(b"--date-column", producer.communicate(timeout=PATIENCE)[1])

    def test_ordinary_columns_get_no_advice(self):
        columns = (["2026-01-05", "2026-01-05 10:00:00"], ["1.5", "-20"], ["1.2.10", "1.10.3"], ["192.168.100.200", "10.100.200.100"],
                   ["555 123 456", "+49 170 123"], ["007", "12"], ["A-12", "B-7"], ["1,2,3", "4"], ["9/9/2026", "room 4"])
        rows = [[f"c{i}" for i in range(len(columns))], *zip(*columns)]
        self.assertEqual(warnings(self.load("".join("\t".join(row) + "\n" for row in rows).encode())[0]), [])

    def test_a_column_of_several_forms_is_named_without_flags(self):
        for cells, cause in ((["13/1/2026", "1/13/2026"], "no one format"), (["$5", "€7"], "currency"),
                             (["5 €", "free"], "text such as 'free'")):
            ended, _ = self.load(one_column(cells))
            self.assertRegex(ended.err.decode(), "No flag can convert.*" + cause)
            self.assertEqual(printed_flags(ended), {})

    def test_the_advice_says_what_its_flags_may_change_wrongly(self):
        said = self.load(b'id,code,x,born\n1,NA,"$1,234.00",3/14/65\n3,US,NA,\n')[0].err.decode()
        self.assertRegex(said, "(?s)-Z NA.*1970 to 2069.*erases 'NA' in column 'code';")
        self.assertNotRegex(self.load(one_column(["3/14/1965", "NA"]))[0].err.decode(), "erases|2069")

    def test_a_cell_that_does_not_fit_is_refused_and_never_misread(self):
        date, number = "--date-column", ("--number-column", "x")
        for cells, flags, pattern in (
                (["1/2/2026", "13/2/2026"], (date, "x=MM/DD/YYYY"), "line 3: .*would fit DD/MM/YYYY"),
                (["29.02.2026"], (date, "x=DD.MM.YYYY"), "not a date"),
                (["01.02.26"], (date, "x=DD.MM.YYYY"), "not a date"),
                (["01.02.2026 10:00"], (date, "x=DD.MM.YYYY"), "would fit 'DD.MM.YYYY HH24:MI'"),
                (["2026111"], (date, "x=YYYYMMDD"), "not a date"),
                (["1.5"], (*number, "--decimal-mark", ","), "give --decimal-mark point"),
                (["12,34"], (*number, "--decimal-mark", "."), "give --decimal-mark comma"),
                (["1,234"], number, "point or --decimal-mark comma"),
                (["1.234 €"], (*number, "--currency", "€"), "point or --decimal-mark comma"),
                (["5 kg"], (*number, "--decimal-mark", "."), "correct the cell"),
                (["--5"], (*number, "--decimal-mark", "."), "correct the cell"),
                (["$5", "€7"], (*number, "--currency", "$", "--currency", "€"), r"line 3: .*not in '\$'"),
                (["5"], (*number, date, "X=DD.MM.YYYY"), "two flags")):
            with self.subTest(cells):
                self.refuses(pattern, one_column(cells), *flags)

    def test_the_remedy_for_a_refused_amount_gives_its_value(self):
        for cell in ("121,50", "$121.50", "121,50 EUR"):
            said = self.refuses("not a number", one_column([cell]), "--number-column", "x").err.decode()
            flags = shlex.split(re.search("; give (--.*)", said)[1])
            self.assertEqual(self.cells(one_column([cell]), "--number-column", "x", *flags), [("121.50",)])

    def test_numbers_follows_the_decimal_mark_and_leaves_codes(self):
        cells = ["121,50", "1.234", "7", "5 €", "007", "1.5", "192.168.100.200"]
        self.assertEqual(self.cells(one_column(cells), "--numbers", "--decimal-mark", "comma", "--currency", "€"),
                         [("121.50",), ("1234",), ("7",), ("5",), *cells[4:]])

    def test_wrong_flags_are_usage_errors(self):
        for flags, pattern in (("--date-column x", "NAME=FORMAT"), ("--date-column x=%d.%m.%Y", "unknown field"),
                               ("--date-column 'x=dd.mm.yyyy hh:mm'", "minutes are MI"), ("--date-column x=DD.MM", "a year"),
                               ("--date-column 'x=DD.MM.YYYY HH:MI'", "HH24"), ("--decimal-mark ';'", "point or comma"),
                               ("--currency EUR", "needs --number-column"), ("--numbers --currency -", "not a currency"),
                               ("--header-line 0", "needs --columns"), ("--encoding utf-8//IGNORE", "unknown"),
                               ("--columns a,a", "two columns"), ("--totals drop", "keep, skip, refuse")):
            self.fails(2, pattern, "produce", "t", "-f", "csv", *shlex.split(flags))
        self.fails(2, "needs -f csv", "produce", "t", "--columns", "a,b")

    def test_empty_cells_among_text_are_named_with_the_flag_for_null(self):
        table = b"amount,region\n1,north\n,\n3,\n"
        self.assertRegex(self.load(table)[0].err.decode(), "empty cells in 'region' .*-Z ''")
        ended, rows = self.load(table, "-Z", "")
        self.assertEqual((warnings(ended), [row["region"] for row in rows]), ([], ["north", None]))


class Headers(Loads):
    ROWS = [{"name": "ana", "city, land": "Porto"}, {"name": "bo", "city, land": "Lund"}]
    NAMES = ("--columns", 'name,"city, land"')

    def test_columns_names_a_table_of_text(self):
        ended, rows = self.load(b"ana;Porto\nbo;Lund\n", *self.NAMES)
        self.assertEqual((warnings(ended), rows), ([], self.ROWS))

    def test_columns_names_a_table_that_begins_with_numbers(self):
        table = b"7\t1,5\t\n8\t2\tx\n"
        self.refuses("looks like data.*--columns", table)
        self.assertEqual(self.cells(table, "--columns", "id,x,note", "--number-column", "x", "--decimal-mark", ","), [("1.5",), ("2",)])
        self.refuses("line 1: the row has 3 cells, but --columns names 4", table, "--columns", "a,b,c,d", "--delimiter", "tab")
        self.refuses("--delimiter ';'", b"1,5;2\n", "--columns", "a,b")

    def test_a_header_beside_columns_is_skipped_or_asked_about(self):
        self.assertEqual(self.load(b"NAME;City, Land\nana;Porto\nbo;Lund\n", *self.NAMES)[1], self.ROWS)
        table = b"no,price\n1,5\n"
        self.refuses("--header-line 1 to skip it, or --header-line 0", table, "--columns", "id,x")
        self.assertEqual(self.cells(table, "--columns", "id,x", "--header-line", "0"), ["price", "5"])
        self.assertEqual(self.cells(table, "--columns", "id,x", "--header-line", "1"), ["5"])

    def test_a_row_of_totals_stops_a_load_until_the_user_chooses(self):
        table, mark = b"shop;note;x\nFaro;a;2,5\nTotal;;2,5\n", ("--number-column", "x", "--decimal-mark", ",")
        self.refuses("line 3: .*--totals skip.*--totals keep", table)
        self.assertEqual([len(self.cells(table, *mark, "--totals", choice)) for choice in ("skip", "keep")], [1, 2])

    def test_a_row_of_totals_needs_no_empty_cell(self):
        table = b'shop,n,x\nA,1,"$1,234.00"\nB,2,$5.00\nTotal,3,"$1,239.00"\n'
        flags = ("--number-column", "x", "--decimal-mark", "point", "--currency", "$")
        self.assertEqual(self.cells(table, *flags, "--totals", "skip"), [("1234.00",), ("5.00",)])
        self.refuses("line 4: .*row of totals", table, *flags)

    def test_a_full_row_is_one_of_totals_if_it_has_a_sum_or_only_figures(self):
        for table in (b"item,qty,cur\na,2,EUR\nb,3,EUR\nTotal,5,EUR\n", "a;x\nb;1.000,5 €\nc;-2 €\nSumme;998,50 €\n".encode()):
            self.refuses("line 4: .*row of totals", table)
        self.refuses("line 4: .*row of totals", b"company,revenue\nShell,380\nBP,210\nTotal,237\n")
        self.assertEqual(len(self.load(b"company,land,revenue\nShell,UK,380\nBP,UK,210\nTotal,France,237\n")[1]), 3)

    def test_flags_find_a_column_in_another_case_unless_two_fit(self):
        ended = self.ok("produce", "t", "-f", "csv", "--report", "%k %v", "--key-field", "id", "--number-column", "größe",
                        "--date-column", "day=DD.MM.YYYY", stdin="ID,GRÖSSE,DAY\n7,1.50,24.12.2026\n".encode())
        self.assertEqual(ended.out.decode(), '7 {"ID":"7","GRÖSSE":1.50,"DAY":"2026-12-24"}\n')
        self.assertEqual(self.ok("consume", "t", "-e", "-f", "csv", "--columns", "day,id").out, b"day,id\n2026-12-24,7\n")
        self.assertEqual(self.load(b"X,x\n1,2\n", "--number-column", "x")[1], [{"X": "1", "x": ("2",)}])
        self.refuses("no column 'id'", b"ID,Id\n1,2\n", "--key-field", "id")


class OtherInput(Loads):
    def test_a_table_or_a_document_in_a_pipe_needs_its_format(self):
        for content, remedy, count in ((b'{\n  "id": 1\n}\n', "jsonl", 1), (b'[{"id":1},{"id":2}]', "jsonl", 2),
                                       (b"\xef\xbb\xbfid;name\r\n1;ana\r\n", "csv", 1)):
            self.fails(1, f"(?s)this looks like.*-f {remedy} .*no record was written", "produce", "t", stdin=content)
            self.assertEqual(len(self.ok("produce", "t", "-f", remedy, "--report", "%o", stdin=content).out.splitlines()), count)
            ended = self.ok("produce", "t", "-f", "%v\\n", "--report", "%o", stdin=content)
            self.assertEqual(len(ended.out.splitlines()), len(content.splitlines()))
        for lines in (b'{"a":1,"b":2}\n{"a":3,"b":4}\n', b"hello, world\ngoodbye, world\n", b"[INFO] a,b\n[WARN] c,d\n", b"1,2\n3,4\n"):
            self.assertEqual(warnings(self.ok("produce", "t", stdin=lines)), [])

    @unittest.skipUnless(shutil.which("kcat"), "needs kcat")
    def test_a_dump_of_kcat_gives_the_same_records(self):
        records = [{"key": "k", "value": '{"a":1}', "timestamp": 1_700_000_000_000, "headers": {"a": "b", "c": None}},
                   {"key": None, "value": None, "timestamp": 1_700_000_000_001}]
        self.ok("produce", "t", "-f", "json", stdin=json.dumps(records).encode())
        dump = subprocess.run(["kcat", "-b", self.node.kafka, "-C", "-t", "t", "-c", "2", "-J"], env=self.env, check=True,
                              capture_output=True, timeout=PATIENCE).stdout
        self.ok("produce", "t", "-f", "json", stdin=dump)
        read = [{**json.loads(line), "offset": 0} for line in self.ok("consume", "t", "-e", "-f", "json").out.splitlines()]
        self.assertEqual(read[2:], read[:2])

    def test_the_setting_for_replicas_of_other_brokers_names_the_flag(self):
        self.fails(2, " -r ", "topic", "alter", "t", "-c", "replication.factor=1")
        self.ok("topic", "alter", "t", "-r", "1")


if __name__ == "__main__":
    unittest.main()
