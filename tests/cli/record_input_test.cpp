#include "schema/limits.hpp"
#include "services/formats/record_input.hpp"
#include "tests/cli/input_fixture.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::formats;
using Catch::Contains;
using cli::testing::text_source;

namespace {

struct seen {
  std::optional<std::string> key;
  std::optional<std::string> value;
  friend bool operator==(const seen&, const seen&) = default;
};
std::ostream& operator<<(std::ostream& out, const seen& s) {
  return out << (s.key ? *s.key : "NULL") << '|' << (s.value ? *s.value : "NULL");
}
std::optional<std::string> owned(const std::optional<byte_view>& view) {
  return view ? std::optional{std::string{as_text(*view)}} : std::nullopt;
}

// All records, or the error's text as the last value.
std::vector<seen> read_all(std::string_view spec, const std::string& text, size_t piece,
                           std::optional<std::string> null_text = {}) {
  text_source source{text, piece};
  record_input input{input_format::parse(spec).value(), source, {.null_text = std::move(null_text)}};
  std::vector<seen> out;
  while (true) {
    auto next = input.next();
    if (!next) {
      out.push_back({"error", next.error().message});
      return out;
    }
    if (!*next) return out;
    out.push_back({owned((*next)->record.key), owned((*next)->record.value)});
  }
}
std::string refusal(std::string_view spec) {
  auto r = input_format::parse(spec);
  REQUIRE_FALSE(r.ok());
  CHECK(r.error().code == ec::invalid_argument);
  return r.error().message;
}
seen value(std::string text) { return {std::nullopt, std::move(text)}; }

} // namespace

TEST_CASE("input: one value per line, every byte kept, whatever the pieces", "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{2}, size_t{3}, size_t{7}, size_t{1000});
  CHECK(read_all("%v\\n", "one\r\n\n  two \nlast", piece)
        == std::vector{value("one\r"), value(""), value("  two "), value("last")});
  CHECK(read_all("%v\\n", "one\n", piece) == std::vector{value("one")});
  CHECK(read_all("%v\\n", "\n", piece) == std::vector{value("")});
  CHECK(read_all("%v\\n", "", piece).empty());
}

TEST_CASE("input: keys and values are divided at the first separator", "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{2}, size_t{1000});
  CHECK(read_all("%k\\t%v\\n", "a\tb\tc\n\t\nx\ty", piece)
        == std::vector<seen>{{"a", "b\tc"}, {"", ""}, {"x", "y"}});
  CHECK(read_all("<%k::%v>;", "<a::b>;<c:::d>;", piece) == std::vector<seen>{{"a", "b"}, {"c", ":d"}});
  auto broken = read_all("%k\\t%v\\n", "a\tb\nno tab\nc\td\n", piece);
  REQUIRE(broken.size() == 2);
  CHECK_THAT(*broken[1].value, Contains("record 2") && Contains("\\t") && Contains("no tab"));
}

TEST_CASE("input: fields on lines of their own", "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{2}, size_t{1000});
  CHECK(read_all("%k\\n%v\\n", "a\nb\nc\nd", piece) == std::vector<seen>{{"a", "b"}, {"c", "d"}});
  auto broken = read_all("%k\\n%v\\n", "a\nb\nc", piece);
  REQUIRE(broken.size() == 2);
  CHECK_THAT(*broken[1].value, Contains("record 2") && Contains("%k"));
  CHECK(read_all("%k,%v,", "a,1,b,2,", piece) == std::vector<seen>{{"a", "1"}, {"b", "2"}});
}

TEST_CASE("input: a null text makes nulls, and only whole", "[cli][input]") {
  CHECK(read_all("%k\\t%v\\n", "NULL\tx\na\tNULL\nb\tNULLS\n", 1000, "NULL")
        == std::vector<seen>{{std::nullopt, "x"}, {"a", std::nullopt}, {"b", "NULLS"}});
  CHECK(read_all("%v\\n", "\nx\n", 1000, "") == std::vector<seen>{{std::nullopt, std::nullopt}, value("x")});
}

TEST_CASE("input: partition, time and headers can be read", "[cli][input]") {
  text_source source{"3 77 a=1,b=2 v\n3 x  v\n", 5};
  record_input input{input_format::parse("%p %d %h %v\\n").value(), source};
  auto first = input.next().value().value();
  CHECK(first.partition == 3);
  CHECK(first.record.time == timestamp{77});
  REQUIRE(first.record.headers.size() == 2);
  CHECK(first.record.headers[1].key == "b");
  CHECK(as_text(*first.record.headers[1].value) == "2");
  auto second = input.next();
  REQUIRE_FALSE(second.ok());
  CHECK(second.error().code == ec::invalid_argument);
  CHECK_THAT(second.error().message, Contains("record 2") && Contains("%d"));
}

TEST_CASE("input: formats that could not be read back are refused with their position", "[cli][input]") {
  CHECK_THAT(refusal("%k%v\\n"), Contains("position 3") && Contains("between"));
  CHECK_THAT(refusal("%k\\t%v"), Contains("position 7") && Contains("add \\n"));
  CHECK_THAT(refusal("%v\\t%v\\n"), Contains("there already"));
  CHECK_THAT(refusal("%t\\t%v\\n"), Contains("command line"));
  CHECK_THAT(refusal("%o\\t%v\\n"), Contains("offsets"));
  CHECK_THAT(refusal("hello\\n"), Contains("no field"));
  CHECK_THAT(refusal("%s\\n"), Contains("values are %v"));
}

TEST_CASE("input: JSON lines become records, blank lines are nothing", "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{1000});
  CHECK(read_all("json", "{\"key\":null,\"value\":\"a\"}\n\n{\"key\":{\"base64\":\"/w==\"},\"value\":null}",
                 piece)
        == std::vector<seen>{value("a"), {"\xff", std::nullopt}});
  auto broken = read_all("json", "{\"value\":\"a\"}\nnope\n", piece);
  REQUIRE(broken.size() == 2);
  CHECK_THAT(*broken[1].value, Contains("record 2"));
}

TEST_CASE("input: records longer than the buffer are whole, endless ones are refused", "[cli][input]") {
  std::string large(3 << 20, 'x');
  auto found = read_all("%v\\n", large + "\nsmall\n", 1 << 16);
  REQUIRE(found.size() == 2);
  CHECK(found[0].value == large);
  auto refused = read_all("%v\\n", std::string(message_bytes_max + (2 << 20), 'x'), 1 << 20);
  REQUIRE(refused.size() == 1);
  CHECK_THAT(*refused[0].value, Contains("longer than") && Contains("separator"));
}

namespace {

// The text in UTF-16, from characters below U+10000.
std::string wide(std::u16string_view text, bool big) {
  std::string out;
  for (char16_t c : text) {
    char low = static_cast<char>(c & 0xff), high = static_cast<char>(c >> 8);
    out.append({big ? high : low, big ? low : high});
  }
  return out;
}

} // namespace

TEST_CASE("input: JSON comes in the encoding of its mark", "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{2}, size_t{3}, size_t{1000});
  std::u16string_view text = u"{\"value\":\"\u00e9\xd83d\xde00\"}\r\n{\"value\":\"b\"}";
  std::vector<seen> expected{value("\xc3\xa9\xf0\x9f\x98\x80"), value("b")};
  for (bool big : {false, true}) {
    CHECK_THAT(*read_all("json", wide(text, big), piece).back().value, Contains("--encoding UTF-16"));
    CHECK(read_all("json", wide(u"\ufeff" + std::u16string{text}, big), piece) == expected);
  }
  CHECK(read_all("json", "\xef\xbb\xbf{\"value\":\"b\"}", piece) == std::vector{value("b")});
  CHECK_THAT(*read_all("json", wide(u"\ufeff{\"value\":\"\xd83d\"}", false), piece).back().value,
             Contains("UTF-16"));
  const auto before_damage =
      read_all("json", wide(u"\ufeff{\"value\":\"\ud7ff\"}\n\xdc00{\"value\":\"c\"}\n", true), piece);
  REQUIRE(before_damage.size() == 2);
  CHECK(before_damage[0] == value("\xed\x9f\xbf"));
  CHECK_THAT(*before_damage[1].value, Contains("not UTF-16, or is damaged"));
  CHECK_THAT(*read_all("json", wide(u"\ufeff{}", false) + "x", piece).back().value,
             Contains("within a character") || Contains("no \"value\""));
  CHECK_THAT(*read_all("json", std::string{"\xff\xfe\0\0{\0\0", 7}, piece).back().value, Contains("UTF-32"));
}

TEST_CASE("input: JSON records may lie in an array, over lines, or behind old line ends", "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{5}, size_t{1000});
  std::vector<seen> expected{value("a]}"), value("b\"{")};
  std::string a = "{\"value\":\"a]}\"}", b = "{\"headers\":[\n],\"value\" :\n \"b\\\"{\"}";
  for (auto& text : {"[" + a + "," + b + "]", "[\n  " + a + ",\n  " + b + "\n]\n", a + "\r" + b + "\r", a + b,
                     " \n" + a + "\r\n\r\n" + b})
    CHECK(read_all("json", text, piece) == expected);
  CHECK(read_all("json", "[]\n", piece).empty());
  auto cut = read_all("json", "[" + a + ",", piece);
  REQUIRE(cut.size() == 2);
  CHECK_THAT(*cut[1].value, Contains("record 2") && Contains("no end"));
  CHECK_THAT(*read_all("json", "[" + a + a + "]", piece).back().value, Contains("','"));
}

TEST_CASE("input: a broken JSON record does not take the next one with it", "[cli][input]") {
  for (auto text :
       {"{\"value\":\"a\n{\"value\":\"b\"}\n", "{\"value\":1\n{\"value\":\"b\"}\n", "{\"value\":\n"}) {
    auto broken = read_all("json", text, 1000);
    REQUIRE(broken.size() == 1);
    CHECK_THAT(*broken[0].value, Contains("record 1") && Contains("not JSON"));
    CHECK(broken[0].value->find("\"b\"") == std::string::npos);
  }
}

TEST_CASE("input: text keeps a byte-order mark, and its name is known", "[cli][input]") {
  for (auto& [text, name] : std::vector<std::pair<std::string, std::string>>{{"\xff\xfe"
                                                                              "a\n",
                                                                              "UTF-16"},
                                                                             {"\xfe\xff\n", "UTF-16"},
                                                                             {"\xef\xbb\xbfx\n", "UTF-8"},
                                                                             {"plain\n", ""},
                                                                             {"", ""}}) {
    text_source source{text, 1000};
    record_input input{input_format::parse("%v\\n").value(), source};
    auto first = input.next().value();
    CHECK(input.kept_mark() == name);
    if (first) CHECK(std::string{as_text(*first->record.value)} + "\n" == text);
  }
}

TEST_CASE("input: an empty line is a record only where it can be one", "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{1000});
  CHECK(read_all("%k,%v\\n", "k,a\n\nk,b\n\n\n", piece).size() == 2);
  CHECK(read_all("%v\\n", "a\n\nb\n\n", piece).size() == 4);
}

TEST_CASE("input: text keeps carriage returns, and how its lines end is known", "[cli][input]") {
  using line_end = record_input::line_end;
  constexpr record_input::unexpected_end as_told{}, windows{line_end::windows},
      unix_inside{line_end::newline}, unix_only{line_end::newline, true}, old_mac{line_end::old_mac, true};
  auto piece = GENERATE(size_t{1}, size_t{1000});
  for (auto& [format, text, expected] :
       std::vector<std::tuple<const char*, std::string, record_input::unexpected_end>>{
           {"%v\\n", "a\r\nb\r\n", windows},
           {"%k,%v\\n", "a,b\r\n", windows},
           {"%k\\n%v\\n", "a\r\nb\r\n", windows},
           {"%v\\r", "a\r\nb\r\n", windows},
           {"%v\\n", "a\rb\r", old_mac},
           {"%v\\r\\n", "a\rb\r", old_mac},
           {"%v\\r\\n", "a\nb\n", unix_only},
           {"%v\\r", "a\nb", unix_only},
           {"%v\\r\\n", "a\r\nb\nc\r\n", unix_inside},
           {"%v\\n", "a\nb\n", as_told},
           {"%v\\n", "a", as_told},
           {"%v\\r\\n", "a\r\nb\r\n", as_told},
           {"%v\\r", "a\rb\r", as_told},
           {"%v;", "a\r\nb;", as_told},
           {"json", "{\"value\":\"1\"}\r\n", as_told}}) {
    CAPTURE(format, text);
    text_source source{text, piece};
    record_input input{input_format::parse(format).value(), source};
    while (input.next().value()) {
    }
    CHECK(input.kept_line_end() == expected);
  }
}

TEST_CASE("input: fields on lines of their own need the told line ends, and no blank line behind them",
          "[cli][input]") {
  auto piece = GENERATE(size_t{1}, size_t{1000});
  CHECK_THAT(*read_all("%k\\n%v\\n", "a\rb\r", piece).back().value,
             Contains("its lines end in \\r, not in \\n"));
  CHECK(read_all("%k\\n%v\\n", "a\nb\n\n", piece) == std::vector<seen>{{"a", "b"}});
  CHECK(read_all("%k\\n%v\\n", "a\n\n", piece) == std::vector<seen>{{"a", ""}});
}
