#include "schema/base/prometheus_text.hpp"
#include "schema/base/text.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

TEST_CASE("text: lower case changes only ASCII letters", "[schema][text]") {
  CHECK(lower_case("@AZ[\xc3\x89") == "@az[\xc3\x89");
}

TEST_CASE("text: a split keeps empty parts", "[schema][text]") {
  CHECK(split_at(",a,,b,", ',') == std::vector<std::string>{"", "a", "", "b", ""});
  CHECK(split_at("", ',') == std::vector<std::string>{""});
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
