#include "tests/cli/input_fixture.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::formats;
using namespace pessoa::cli::testing;
using Catch::Contains;
using namespace std::string_literals;

namespace {

using values = std::vector<std::string>;

// Reads the table whole and byte by byte, which must agree.
input_outcome read_csv(const std::string& text, const input_options& options = {}) {
  text_source whole{text, SIZE_MAX}, bytewise{text, 1};
  auto outcome = read_input("csv", whole, options);
  auto other = read_input("csv", bytewise, options);
  CHECK(outcome.values == other.values);
  CHECK(outcome.error == other.error);
  return outcome;
}

values csv_values(const std::string& text, const input_options& options = {}) {
  auto outcome = read_csv(text, options);
  CHECK(outcome.error == "");
  return outcome.values;
}

const values ana_and_bo{R"({"id":"1","name":"ana"})", R"({"id":"2","name":"bo"})"};

// A pipe whose writer pauses after each piece.
class pausing_source final : public byte_source {
public:
  explicit pausing_source(values pieces) : pieces_(std::move(pieces)) {}
  result<size_t> read(char* into, size_t size) override {
    return reads < pieces_.size() ? pieces_[reads++].copy(into, size) : 0;
  }
  bool ready_within(std::chrono::milliseconds) override { return false; }
  size_t reads = 0;

private:
  values pieces_;
};

} // namespace

TEST_CASE("csv: delimiters, line ends, empty rows and empty columns do not change the records",
          "[cli][csv]") {
  std::string text = GENERATE(
      "id,name\n1,ana\n2,bo\n", "id;name\r\n1;ana\r\n2;bo", "id\tname\r1\tana\r2\tbo\r",
      "id|name\n1|ana\n2|bo\n", "\xef\xbb\xbf\"id\";\"name\"\n\"1\";\"ana\"\n\"2\";\"bo\"",
      "sep=:\r\nid:name\r\n1:ana\r\n2:bo\r\n", "\"sep=;\"\nid;name\n1;ana\n2;bo\n",
      "\n\nid,name\n\n1,ana\n,\n \n2,bo\n\n", "id,name,,\n1,ana,,\n2,bo\n", ",id,name\n,1,ana\n,2,bo\n",
      "id, name\n1, \"ana\" \n2, bo\n", "id,name\r\r\n1,ana\r\r\n2,bo\r\r\n", "id,name\n1,ana,\n2,bo,\n\x1a");
  CAPTURE(text);
  CHECK(csv_values(text) == ana_and_bo);
  CHECK(read_csv(text).warnings == "");
}

TEST_CASE("csv: a title above the header is refused with the flag that skips it", "[cli][csv]") {
  auto [text, line] =
      GENERATE(table<std::string, uint64_t>({{"Orders\nid,name\n1,ana\n2,bo\n", 2},
                                             {"Orders;\n2026;\n;\nid;name\n1;ana\n2;bo\n", 4},
                                             {"Orders, all of them\nid;name\n1;ana\n2;bo\n", 2},
                                             {"\"Orders, all\",\nid,name\n1,ana\n2,bo\n", 2}}));
  CAPTURE(text);
  CHECK(read_csv(text).values.empty());
  CHECK_THAT(read_csv(text).error, Contains("--header-line " + std::to_string(line) + " to skip it"));
  CHECK(read_csv(text, {.header_line = line}).values == ana_and_bo);
}

TEST_CASE("csv: cells keep their digits, spaces, quotes and line breaks", "[cli][csv]") {
  CHECK(csv_values("a;b;c;d;e;f\n007;1.10;12345678901234567890;1e5;1,50;\n")
        == values{R"({"a":"007","b":"1.10","c":"12345678901234567890","d":"1e5","e":"1,50","f":""})"});
  CHECK(csv_values("a,b,c,d\n\"x,\"\"y\"\"\",\"1\r\n2\n\",5\" disk, z \n")
        == values{R"({"a":"x,\"y\"","b":"1\r\n2\n","c":"5\" disk","d":" z "})"});
}

TEST_CASE("csv: commas in the cells of a table with semicolons are data", "[cli][csv]") {
  CHECK(csv_values("id;name\n1;Reis, R\n2;Campos, A\n").at(1) == R"({"id":"2","name":"Campos, A"})");
  CHECK(csv_values("id;price, net\n1;2\n3;4,5\n").at(1) == R"({"id":"3","price, net":"4,5"})");
}

TEST_CASE("csv: the key is the cell of the key column, and the null text makes nulls", "[cli][csv]") {
  auto outcome = read_csv("id,name\n007,ana\n,\"\"\n-,-\n,bo\n", {.null_text = "-", .key_field = "id"});
  CHECK(outcome.keys == std::vector<std::optional<std::string>>{"007", "", std::nullopt, ""});
  CHECK(outcome.values.at(2) == R"({"id":null,"name":null})");
  CHECK_THAT(read_csv("id,name\n1,ana\n", {.key_field = "nmae"}).error, Contains("did you mean 'name'?"));
}

TEST_CASE("csv: one column, an index column and a repeated header are read with a warning", "[cli][csv]") {
  auto single = read_csv("id name\n1 ana\n\"2, bo\"\n");
  CHECK(single.values == values{R"({"id name":"1 ana"})", R"({"id name":"2, bo"})"});
  CHECK_THAT(single.warnings, Contains("one column") && Contains("--delimiter"));
  auto indexed = read_csv(",name\n0,ana\n");
  CHECK(indexed.values == values{R"({"column1":"0","name":"ana"})"});
  CHECK_THAT(indexed.warnings, Contains("column1"));
  auto joined = read_csv("id,name\n1,ana\n\xef\xbb\xbf\"id\",name\n2,bo\n");
  CHECK(joined.values == ana_and_bo);
  CHECK_THAT(joined.warnings, Contains("line 3 repeats the header"));
}

TEST_CASE("csv: a label beside other words is data", "[cli][csv]") {
  CHECK(csv_values("item,note,mass\ntotal,a brand,2\n").size() == 1);
  CHECK(csv_values("word\nsum\ntotal\n").size() == 2);
}

TEST_CASE("csv: an ambiguous or broken table gives its line and cause, and no record", "[cli][csv]") {
  auto [text, line, cause] = GENERATE(table<std::string, std::string, std::string>({
      {"name;price, net\nx;1,5\n", "line 1:", "--delimiter ';'"},
      {"id,name,id\n1,ana,2\n", "line 1:", "columns 1 and 3 are both named 'id'"},
      {"id,name\n1,\"a\r\nb\"\nc\n3,cy\n", "line 4:", "a note or a broken row"},
      {"id,price\n1,2\n2,1,5\n", "line 3:", "has 3 cells"},
      {"id;name\n1;Reis, R\n2;Campos, A\n3;Soares, B;x\n", "line 4:", "delimiter ';'"},
      {"item,note,mass\n,,kg\ntea,green,2\n", "line 1:", "--header-line 2 --columns item,note,mass"},
      {"1,ana\n2,bo\n", "line 1:", "looks like data"},
      {"price\n1,5\n2,5\n", "line 2:", "looks like data"},
      {"name\nana\nReis, R\n", "line 3:", "only this row"},
      {"Sales, north\n\nid,name\n1,ana\n", "line 1:", "--header-line 3"},
      {"id,name\n1,ana\n2,\"bo\n3,cy\n", "line 3:", "no closing quote"},
      {"\"id\";\"name\n1;ana\n", "line 1:", "no closing quote"},
      {"id,name\n1,\"a \\\"b\\\"\"\n", "line 2:", "follows the closing quote"},
      {"id,name\n1,ana\n2,caf\xe9\n", "line 3:", "--encoding windows-1252"},
      {"id,name\n1,\xcc\xe8\xf0\n", "line 2:", "give its encoding"},
      {"item,note,mass\ntea,green,2\nTotal:,,2\n", "line 3:", "--totals keep"},
      {"id,name\n1,a\0b\n"s, "line 2:", "NUL"},
      {"\xff\xfe"
       "a\0\n\0b\0\n\0\0\xdc"s,
       "line 3:", "not UTF-16, or is damaged"},
      {"PK\x03\x04\x14\0"s, "", ".xlsx"},
      {"[\n {\"id\":1,\"name\":\"ana\"}]\n", "", "-f jsonl"},
  }));
  CAPTURE(text);
  auto outcome = read_csv(text);
  CHECK_THAT(outcome.error, Catch::StartsWith(line) && Contains(cause));
  CHECK(outcome.values.empty());
}

TEST_CASE("csv: the flags decide what detection rejects", "[cli][csv]") {
  CHECK(csv_values("name;price, net\nx;1,5\n", {.delimiter = ';'})
        == values{R"({"name":"x","price, net":"1,5"})"});
  CHECK(csv_values("\"Sales\" north,x\n\nid,name\n1,ana\n2,bo\n", {.header_line = 3}) == ana_and_bo);
  CHECK(csv_values("size,42\nS,1\n", {.header_line = 1}) == values{R"({"size":"S","42":"1"})"});
  CHECK(csv_values("price\n1,5\n", {.delimiter = ';'}) == values{R"({"price":"1,5"})"});
  CHECK_THAT(read_csv("id,name\n", {.header_line = 5}).error, Contains("--header-line"));
}

TEST_CASE("csv: years are column names, and a table without rows has no records", "[cli][csv]") {
  CHECK(csv_values("city,2025,2026\nFaro,1,2\n") == values{R"({"city":"Faro","2025":"1","2026":"2"})"});
  for (auto* text : {"", "\r\n", "id,name", "sep=;\n"})
    CHECK(csv_values(text).empty());
}

TEST_CASE("csv: rows after the sample are streamed, and an error there names its line", "[cli][csv]") {
  std::string text = "id,name\r\n";
  for (int i = 0; i < 100'000; ++i)
    text += std::to_string(i) + ",\"a\r\nb\"\r\n";
  text_source source{text + "1,2,3\r\n", 4099};
  auto outcome = read_input("csv", source);
  REQUIRE(outcome.values.size() == 100'000);
  CHECK(outcome.values.back() == R"({"id":"99999","name":"a\r\nb"})");
  CHECK_THAT(outcome.error, Contains("line 200002:"));
}

TEST_CASE("csv: a pipe that pauses gives its first record without waiting for more", "[cli][csv]") {
  pausing_source source{{"\n", "id;name\n", "1;a", "na\n", "2;bo\n"}};
  record_input input{input_format::parse("csv").value(), source};
  CHECK(as_text(*input.next().value()->record.value) == ana_and_bo[0]);
  CHECK(source.reads == 4);
  CHECK(as_text(*input.next().value()->record.value) == ana_and_bo[1]);
}

TEST_CASE("csv: an endless header and endless cells are rejected early", "[cli][csv]") {
  long_source header{"\"", 'x', 400'000'000}, cells{"a,b\n1", ',', 400'000'000};
  CHECK_THAT(read_input("csv", header).error, Contains("no header row"));
  CHECK_THAT(read_input("csv", cells).error, Contains("line 2:") && Contains("cells"));
  CHECK(header.filled() + cells.filled() < 3 << 20);
}
