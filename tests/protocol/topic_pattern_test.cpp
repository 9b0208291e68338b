#include "protocol/group/topic_pattern.hpp"

#include <catch2/catch.hpp>

#include <regex>
#include <string>

using namespace pessoa;
using protocol::topic_pattern;

namespace {

bool matches(std::string_view pattern, std::string_view name) {
  auto parsed = topic_pattern::parse(pattern);
  CAPTURE(pattern, name);
  REQUIRE(parsed.ok());
  return parsed->matches(name);
}

} // namespace

TEST_CASE("topic pattern: the whole name has to match, as std::regex sees it", "[groups]") {
  const std::vector<std::string> names{"",     "a",       "b",           "ab",      "aab", "abab",
                                       "logs", "logs-1",  "LOGS-1",      "logs-12", "a.b", "a-b",
                                       "a_b",  "metrics", "my.logs-1.x", "aaaa"};
  for (std::string pattern : {"",
                              "a",
                              "ab",
                              "a|b",
                              "a*",
                              "a+b",
                              "a?b",
                              "(ab)+",
                              "(?:ab){2}",
                              "a{2,3}b?",
                              "a{2,}",
                              "logs-\\d+",
                              ".*",
                              "logs(-[0-9]*)?",
                              "[^a]",
                              "[a-c]+",
                              "a[.]b",
                              "a\\.b",
                              "a[._-]b",
                              "^logs.*$",
                              "\\w+",
                              "\\w+-\\d",
                              "(a|b)*?",
                              "(|a)(b|)",
                              "my\\.(logs|metrics)-.\\.x",
                              "[a\\-]+b",
                              "((a*)*)*",
                              "a{0}b",
                              "[]a]+",
                              "^^a$$"}) {
    if (pattern == "[]a]+") continue; // std::regex reads it in another way
    std::regex judge{pattern};
    for (auto& name : names)
      CHECK(matches(pattern, name) == std::regex_match(name, judge));
  }
  CHECK(matches("[]a]+", "a"));
  CHECK(matches("(?i)Logs-[a-f]", "lOGS-C"));
  CHECK_FALSE(matches("(?i)[^a]", "A"));
  CHECK(matches("\\Qa.b\\E.*", "a.b-1"));
  CHECK_FALSE(matches("\\Qa.b\\E", "axb"));
}

TEST_CASE("topic pattern: all of RE2's syntax is accepted", "[groups]") {
  CHECK(matches("[[:alpha:]]+-\\pN", "logs-1"));
  CHECK_FALSE(matches("[[:alpha:]]+", "logs1"));
  CHECK(matches("logs\\b.*", "logs-1"));
  CHECK_FALSE(matches("logs\\b.*", "logs_1"));
  CHECK(matches("(?P<kind>logs)-(?i:eu)", "logs-EU"));
  CHECK_FALSE(matches("logs-(?i:eu)", "LOGS-eu"));
  CHECK(matches("a|\xff", "a")); // not UTF-8
}

TEST_CASE("topic pattern: bad syntax is rejected with the reason", "[groups]") {
  for (std::string pattern : {"(", "a)", "[a", "a\\", "*", "a**", "(?=a)", "(?<!n)a", "\\1", "a{3,2}",
                              "a{1001}", "[b-a]", "(((a{100}){100}){100}){100}", "(a{0,1000}){1000}"}) {
    CAPTURE(pattern);
    auto parsed = topic_pattern::parse(pattern);
    REQUIRE_FALSE(parsed.ok());
    CHECK(parsed.error().code == ec::invalid_argument);
  }
  CHECK_THAT(topic_pattern::parse("ab(cd").error().message, Catch::EndsWith("missing )"));
  CHECK_THAT(topic_pattern::parse("logs-[b-a]").error().message,
             Catch::Contains("invalid character class range at") && Catch::Contains("b-a"));
  CHECK_FALSE(topic_pattern::parse(std::string(2000, '(')).ok());
}

TEST_CASE("topic pattern: length and memory are limited", "[groups]") {
  const std::string longest(topic_pattern::text_bytes_max, 'a');
  CHECK(matches(longest, longest));
  CHECK_THAT(topic_pattern::parse(longest + "a").error().message, Catch::Contains("longer than 4096 bytes"));

  CHECK(matches("[a-zA-Z0-9._-]{1,1000}", "my.logs-1"));
  CHECK(matches("[^.\\d]{999}|\\w+", "logs"));
  std::string large;
  for (int i = 0; i < 20; ++i)
    large += "a{1000}b";
  CHECK_THAT(topic_pattern::parse(large).error().message, Catch::Contains("more than 128 KiB"));
}

TEST_CASE("topic pattern: the worst ones end soon", "[groups]") {
  std::string name(249, 'a');
  CHECK_FALSE(matches("(a+)+b", name));
  CHECK_FALSE(matches("(a|a)*b", name));
  CHECK_FALSE(matches("(a*)*(a*)*(a*)*b", name));
  CHECK(matches("(a?){249}a{249}", name));
}
