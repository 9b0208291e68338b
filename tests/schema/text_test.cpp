#include "schema/base/json_string.hpp"
#include "schema/base/prometheus_text.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

TEST_CASE("text: lower case changes only ASCII letters", "[schema][text]") {
  CHECK(lower_case("@AZ[\xc3\x89") == "@az[\xc3\x89");
}

TEST_CASE("text: a split keeps empty parts", "[schema][text]") {
  CHECK(split_at(",a,,b,", ',') == std::vector<std::string>{"", "a", "", "b", ""});
  CHECK(split_at("", ',') == std::vector<std::string>{""});
}

TEST_CASE("text: UTF-8 has no overlong form, surrogate or half character, at any place", "[schema][text]") {
  CHECK(is_utf8({}));
  for (const size_t before : {0U, 62U, 63U, 200U}) {
    CAPTURE(before);
    for (const auto* good : {"\xc2\x80", "\xed\x9f\xbf", "\xee\x80\x80", "\xf4\x8f\xbf\xbf"})
      CHECK(is_utf8(std::string(before, '\0') + good));
    for (const auto* bad : {"\x80", "\xc3", "\xc3z", "\xe2\x82", "\xc1\xbf", "\xe0\x9f\xbf", "\xed\xa0\x80",
                            "\xf4\x90\x80\x80"})
      CHECK_FALSE(is_utf8(std::string(before, 'a') + bad));
  }
}

TEST_CASE("text: a cut never splits a character", "[schema][text]") {
  const std::string text = "a\xf0\x9f\x98\x80";
  for (size_t bytes_max = 1; bytes_max < text.size(); ++bytes_max)
    CHECK(abbreviated(text, bytes_max) == "a...");
  CHECK(abbreviated(text, text.size()) == text);
  CHECK(whole_characters(text, 0).empty());
  CHECK(whole_characters(std::string(20, '\x80'), 10).size() == 7);
}

TEST_CASE("text: an escape is a whole character, or is not taken", "[schema][text]") {
  std::string_view escapes = R"(\u0041\u00e9\u20AC\ud83d\ude00.)";
  std::string characters;
  while (const auto code = take_unicode_escape(escapes))
    append_utf8(characters, *code);
  CHECK(characters == "A\xc3\xa9\xe2\x82\xac\xf0\x9f\x98\x80");
  CHECK(escapes == ".");
  for (const std::string_view bad :
       {R"(\u004)", R"(\u-041)", R"(\ud83d)", R"(\ud83d\u0041)", R"(\ude00\ude00)"}) {
    auto rest = bad;
    CHECK_FALSE(take_unicode_escape(rest).has_value());
    CHECK(rest == bad);
  }
}

TEST_CASE("text: a string of JSON has no control character", "[schema][text]") {
  std::string json;
  append_json_string(json, "a\"\\\n\r\t\x1b\x7f\xc3\xa9");
  CHECK(json == "\"a\\\"\\\\\\n\\r\\t\\u001b\\u007f\xc3\xa9\"");
}

TEST_CASE("text: percent encoding keeps the unreserved and the named characters", "[schema][text]") {
  CHECK(percent_encode("aZ9-._~ /%+\xff") == "aZ9-._~%20%2F%25%2B%FF");
  CHECK(percent_encode("a b/c", "/") == "a%20b/c");
  std::string all;
  for (int byte = 0; byte < 256; ++byte)
    all += static_cast<char>(byte);
  CHECK(percent_decode(percent_encode(all)) == all);
}

TEST_CASE("text: a bad percent escape is rejected or kept, as the caller chooses", "[schema][text]") {
  CHECK(percent_decode("a+%2f") == "a+/");
  for (const auto* text : {"%", "a%2", "%2x", "%-1", "%%"}) {
    CAPTURE(text);
    CHECK_FALSE(percent_decode(text).has_value());
    CHECK(percent_decode(text, bad_escape::keep) == text);
  }
}

TEST_CASE("text: a Prometheus label holds any bytes", "[schema][text]") {
  CHECK(format_metric_label("name", "a\"b\\c\n\xc3\xa9") == "name=\"a\\\"b\\\\c\\n\xc3\xa9\"");
  CHECK(format_metric_label("name", "\x80") == std::string{"name=\"\xef\xbf\xbd"} + "80\"");
}
