#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace pessoa;

namespace {

// Reads each \xNN as its byte.
std::string without_escapes(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const bool is_escape = text.starts_with("\\x");
    out +=
        is_escape ? static_cast<char>(std::stoi(std::string{text.substr(2, 2)}, nullptr, 16)) : text.front();
    text.remove_prefix(is_escape ? 4 : 1);
  }
  return out;
}

// A name of random characters and stray bytes, and how it must be shown.
std::pair<std::string, std::string> random_name(std::mt19937& random) {
  constexpr uint32_t letters[] = {' ',  '\'',  '$',   'a',    'F',    '~',    0xa0,
                                  0xdf, 0x301, 0x5d0, 0x20ac, 0x65e5, 0x1f600};
  constexpr uint32_t hidden[] = {0,      '\t',   '\n',   '\r',   0x1b,   0x7f,   0x80,
                                 0x9b,   0xad,   0x61c,  0x200b, 0x3164, 0x200f, 0x2028,
                                 0x202e, 0x2060, 0x2066, 0xfeff, 0xe0041};
  // Cut short, overlong, a surrogate, and beyond U+10FFFF. None begins with a byte that would continue another.
  constexpr std::string_view broken[] = {"\xc3",     "\xe2\x82",     "\xff",
                                         "\xc0\x9b", "\xed\xa0\x80", "\xf4\x90\x80\x80"};
  std::string name, shown;
  for (auto count = random() % 12; count > 0; --count) {
    const auto kind = random() % 4;
    std::string piece{kind == 0 ? broken[random() % std::size(broken)] : ""};
    if (kind == 1) append_utf8(piece, hidden[random() % std::size(hidden)]);
    if (kind > 1) append_utf8(piece, letters[random() % std::size(letters)]);
    name += piece;
    if (kind > 1) shown += piece;
    for (const char byte : kind > 1 ? "" : piece)
      shown += joined("\\x", std::hex, static_cast<uint8_t>(byte) / 16, static_cast<uint8_t>(byte) % 16);
  }
  return {name, shown};
}

} // namespace

TEST_CASE("printable: letters stay, all else is escaped once, and no byte is lost", "[schema][text]") {
  for (uint32_t seed = 0; seed < 5000; ++seed) {
    INFO("seed " << seed);
    std::mt19937 random{seed};
    const auto [name, shown] = random_name(random);
    REQUIRE(printable(name) == shown);
    const auto whole = pessoa::quoted(name, 1000), cut = pessoa::quoted(name, 9 + random() % 20);
    REQUIRE(without_escapes(whole) == '\'' + name + '\'');
    REQUIRE(whole.find('\'', 1) == whole.size() - 1);
    REQUIRE(whole.starts_with(cut.substr(0, cut.rfind('\''))));
    for (const auto& line : {shown, whole, cut, shell_word(name)})
      REQUIRE((is_utf8(line) && printable(line) == line));
    for (const auto escape : {printable_message, printable_text}) {
      REQUIRE(escape(escape(name)) == escape(name));
      REQUIRE(printable(escape(name)) == shown);
    }
  }
}

TEST_CASE("printable: a message keeps its indented lines, and a document its layout", "[schema][text]") {
  const std::string text = "a\nb\n  c\td\u200d\x1b";
  CHECK(printable(text) == R"(a\x0ab\x0a  c\x09d\xe2\x80\x8d\x1b)");
  CHECK(printable_message(text) == "a\\x0ab\n  c\\x09d\\xe2\\x80\\x8d\\x1b");
  CHECK(printable_text(text) == "a\nb\n  c\td\u200d\\x1b");
}

TEST_CASE("printable: a joiner stays where it spells a word", "[schema][text]") {
  for (const std::string word : {"\u0645\u06cc\u200c\u062e", "\U0001f468\u200d\U0001f469\u200d\U0001f467"})
    CHECK(printable(word) == word);
  CHECK(printable("ad\u200cmin\u200d") == R"(ad\xe2\x80\x8cmin\xe2\x80\x8d)");
  CHECK(printable("\u200d\u200b") == R"(\xe2\x80\x8d\xe2\x80\x8b)");
}

TEST_CASE("quoted: foreign text is shown in printable characters and never longer than asked",
          "[schema][text]") {
  CHECK(pessoa::quoted("") == "''");
  CHECK(pessoa::quoted("plain text") == "'plain text'");
  CHECK(pessoa::quoted({"\0\n\x7f\xff", 4}) == "'\\x00\\x0a\\x7f\\xff'");
  CHECK(pessoa::quoted("it's \\ fine") == "'it\\x27s \\x5c fine'");
  CHECK(pessoa::quoted("größe") == "'größe'");
  CHECK(pessoa::quoted("1234ö6789", 10) == "'1234'...");
  CHECK(pessoa::quoted("12345678", 10) == "'12345678'");
  CHECK(pessoa::quoted("123456789", 10) == "'12345'...");
  CHECK(pessoa::quoted("1234567\n", 10) == "'12345'...");
  CHECK(pessoa::quoted("\n\n\n", 9) == "'\\x0a'...");
  CHECK(pessoa::quoted(std::string(1'000'000, '\x01')).size() <= 80);
  for (size_t size = 0; size < 30; ++size)
    for (size_t most = 9; most < 40; ++most) {
      CHECK(pessoa::quoted(std::string(size, 'x'), most).size() <= most);
      CHECK(pessoa::quoted(std::string(size, '\n'), most).size() <= most);
    }
}

TEST_CASE("shell_word: a word is quoted so that no shell acts on it", "[schema][text]") {
  CHECK(shell_word("orders.v1_a-b") == "orders.v1_a-b");
  CHECK(shell_word("") == "''");
  CHECK(shell_word("$(id) `id` ~ !! é") == "'$(id) `id` ~ !! é'");
  CHECK(shell_word("=ls") == "'=ls'");
  CHECK(shell_word(R"(a\'b)") == R"('a'\\''\''b')");
  CHECK(shell_word("é\n'\\\x1b\xff") == R"($'é\x0a\x27\x5c\x1b\xff')");
}

TEST_CASE("command_for: each value is one word, and no name is taken for a flag", "[schema][text]") {
  CHECK(command_for("group seek", "a b", "--topic", std::string{"$t"}, "", "-p", 3, "--to start")
        == "pessoa group seek 'a b' --topic '$t' -p 3 --to start");
  CHECK(command_for("group describe", "--help", "-b h:1") == "pessoa group describe -b h:1 -- --help");
  CHECK(cited(command_for("group members", "a")) == "'pessoa group members a'");
  CHECK(cited(command_for("group members", "$(id)")) == "pessoa group members '$(id)'");
}
