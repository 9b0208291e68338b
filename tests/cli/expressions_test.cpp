#include "tests/cli/expression_fixture.hpp"

#include <regex>

namespace pessoa::cli::testing {

namespace {

constexpr std::string_view csv_row =
    R"({"price":"21.53","nine":"9","ten":"10","zero":"0","padded":"09","empty":"","na":"n/a","comma":"21,53",)"
    R"("yes":"true","no":"false","n":9,"real":21.53,"t":true,"id":"12345678901234567890","next":"12345678901234567891"})";

using expectations = std::initializer_list<std::pair<const char*, const char*>>;

// @a stands for value->>'a'. "bad" stands for every reason.
void check_all(expectations cases, std::string_view value = csv_row,
               expressions::expression_use use = expressions::expression_use::any) {
  const std::regex member{"@(\\w+)"};
  for (const auto& [brief, expected] : cases) {
    const auto text = std::regex_replace(brief, member, "(value->>'$1')");
    CAPTURE(text);
    const auto query = prepared(text, use);
    const auto found = result_of(*query, use, value);
    CHECK(query->warnings().empty());
    CHECK((expected == std::string{"bad"} ? found.substr(0, 3) : found) == expected);
  }
}

} // namespace

TEST_CASE("expressions: text that is a number compares as that number against a number", "[expressions]") {
  check_all({{"@price > 100", "0"},
             {"100 > @price", "1"},
             {"@price = 21.53", "1"},
             {"@price = @real", "1"},
             {"@nine = 9.0", "1"},
             {"@padded = 9", "1"},
             {"@n = '9'", "1"},
             {"@n < '10'", "1"},
             {"@n < @ten", "1"},
             {"@nine IS 9", "1"},
             {"@nine IS NOT @n", "0"},
             {"@nine IS DISTINCT FROM 9", "0"},
             {"@nine BETWEEN 1 AND 10", "1"},
             {"@nine NOT BETWEEN @zero AND @ten", "0"},
             {"9 BETWEEN @zero AND @ten", "1"},
             {"@nine IN (8, 9)", "1"},
             {"@nine NOT IN ('x', 9)", "0"},
             {"@n IN ('8', '9')", "1"},
             {"9 IN (@na, @nine)", "1"},
             {"@nine IN (@ten, @n)", "1"},
             {"CASE @nine WHEN 8 THEN 'a' WHEN 9 THEN 'b' END", "'b'"},
             {"nullif(@zero, 0)", "NULL"},
             {"coalesce(@missing, @nine) < 10", "1"},
             {"json_extract(value, '$.nine') < 10", "1"},
             {"value->'nine' < 10", "1"},
             {"value->'n' = 9", "1"},
             {"substr(@price, 1, 2) < 100", "1"},
             {"key->>'id' = 7", "1"}});
  check_all({{"value < 100", "1"}}, "21");
}

TEST_CASE("expressions: two members are ordered as numbers, and equal only by their bytes", "[expressions]") {
  check_all({{"@nine < @ten", "1"},
             {"@id < @next", "1"},
             {"value->'nine' < value->'ten'", "1"},
             {"@nine = @padded", "0"},
             {"@nine <= @padded", "1"},
             {"@nine IN (@padded)", "0"},
             {"@nine = '09'", "0"},
             {"@nine < '10'", "0"},
             {"@no < @yes", "1"},
             {"@nine < @na", "1"},
             {"max(@nine, @ten)", "'10'"},
             {"min(value->'nine', value->'ten')", "j'\"9\"'"},
             {"CAST(@nine AS TEXT) < @ten", "0"},
             {"@yes = 'TRUE' COLLATE NOCASE", "1"},
             {"@yes COLLATE NOCASE = upper(@yes)", "1"}});
}

TEST_CASE("expressions: text that is a number computes as that number", "[expressions]") {
  check_all({{"@nine / 2", "4"},
             {"-@price", "-21.53"},
             {"abs(@nine)", "9"},
             {"round(@price, 1)", "21.5"},
             {"min(@nine, 10)", "9"},
             {"max(@nine, 10)", "10"},
             {"value->'nine' + 1", "10"},
             {"@nine / 0", "NULL"}});
  check_all({{"@price", "21.53"}, {"value->'nine'", "9"}, {"@empty", "NULL"}, {"@na", "bad"}}, csv_row,
            expressions::expression_use::number);
}

TEST_CASE("expressions: other text is bad where a number is needed, and equals no number", "[expressions]") {
  check_all({{"@na > 100", "bad: (value->>'na') gives the text 'n/a' instead of a number"},
             {"@comma * 2", "bad"},
             {"-@na", "bad"},
             {"@na & 1", "bad"},
             {"abs(@na)", "bad"},
             {"sqrt(@na)", "bad"},
             {"max(@na, 0)", "bad"},
             {"max(@na, @n)", "bad"},
             {"@na < @n", "bad"},
             {"@n > 'x'", "bad"},
             {"@na BETWEEN 1 AND 2", "bad"},
             {"substr('abc', @na)", "bad"},
             {"printf('%s %.2f', @na, @comma)", "bad"},
             {"printf('%s%% %.1f', @na, @price)", "'n/a% 21.5'"},
             {"timestamp > '2026-01-05'", "bad"},
             {"@na = 0", "0"},
             {"@na != 0", "1"},
             {"@na = @n", "0"},
             {"@na IN (0, 1)", "0"},
             {"@na IS NOT 0", "1"}});
}

TEST_CASE("expressions: empty text is NULL where a number is needed, and text elsewhere", "[expressions]") {
  check_all({{"@empty > 1", "NULL"},
             {"@empty != 1", "NULL"},
             {"@empty + 1", "NULL"},
             {"@empty < @nine", "NULL"},
             {"CAST(@empty AS REAL)", "NULL"},
             {"NOT @empty", "NULL"},
             {"@empty = ''", "1"},
             {"@empty IS NULL", "0"},
             {"@n != ''", "1"},
             {"@n NOT IN ('', '7')", "1"},
             {"@empty < @na", "1"},
             {"@empty IS @n", "0"}});
}

TEST_CASE("expressions: empty text takes a default that feeds a number or a condition", "[expressions]") {
  check_all({{"@nine - coalesce(@empty, 0)", "9"},
             {"@nine * ifnull(@empty, 2)", "18"},
             {"coalesce(@missing, @empty, @ten, @na) + 1", "11"},
             {"coalesce(@na, 0) + 1", "bad"},
             {"NOT coalesce(@empty, 0)", "1"},
             {"coalesce(@empty, 'true') AND 1", "1"},
             {"CAST(coalesce(@empty, 0) AS INTEGER)", "0"},
             {"(+coalesce(@empty, 0)) IN (0, 1)", "1"},
             {"coalesce(@empty, 0) < @nine", "1"},
             {"coalesce(@empty, 0) = coalesce(@zero, 0)", "1"},
             {"max(coalesce(@empty, 0), coalesce(@nine, 0))", "'9'"},
             {"iif(@yes, coalesce(@empty, 3), @na) + 1", "4"},
             {"CASE @nine WHEN 8 THEN @na WHEN 9 THEN coalesce(@empty, 3) END + 1", "4"},
             {"CASE @na WHEN 'n/a' THEN coalesce(@empty, 3) END + 1", "4"},
             {"nullif(coalesce(@empty, 3), 0) + 1", "4"},
             {"iif(@empty IS NULL, 3, @empty) + 1", "4"},
             {"CASE WHEN @empty NOTNULL THEN @empty ELSE 3 END + 1", "4"},
             {"CASE WHEN @empty IS NULL THEN 0 WHEN @empty = '' THEN 5 ELSE @empty END + 1", "6"},
             {"coalesce(value->'nine', 0) + 1", "10"},
             {"iif(@yes, value->'nine', 0) + 1", "10"},
             {"nullif(value->'nine', 'x') + 1", "10"},
             {"coalesce(value->'nine', 0) < value->'ten'", "1"},
             {"coalesce(@empty, 0)", "''"},
             {"coalesce(@empty, 0) = ''", "1"},
             {"coalesce(@empty, 0) = @empty", "1"}});
}

TEST_CASE("expressions: empty text that SQLite would take for 0 is reported once", "[expressions]") {
  auto reports = [](const std::string& text) {
    const auto query = prepared(text, expressions::expression_use::any);
    int count = 0;
    query->report_empty_text_to([&](const std::string&) { ++count; });
    for (const auto* value : {"1", "", ""})
      query->evaluate(record_with(value));
    return count;
  };
  for (const auto* text :
       {"CAST(value AS REAL)", "1 - value", "abs(value)", "NOT value", "coalesce(1 - value, 0)"})
    CHECK(reports(text) == 1);
  for (const auto* text : {"CAST(coalesce(value, 0) AS REAL)", "coalesce(CAST(value AS REAL), 0)",
                           "1 - nullif(value, '')", "1 - nullif(json_array(value)->0, '')", "value > 1"})
    CHECK(reports(text) == 0);
}

TEST_CASE("expressions: text meets all digits of a long literal", "[expressions]") {
  check_all({{"@id = 12345678901234567890", "1"},
             {"@next = 12345678901234567890", "0"},
             {"(12345678901234567890) IS NOT @next", "1"},
             {"@next > 12345678901234567890", "1"},
             {"@next BETWEEN 1 AND 12345678901234567890", "0"},
             {"@next IN (9, 12345678901234567890)", "0"},
             {"@id IN (9, 12345678901234567890)", "1"},
             {"12345678901234567890 IN (@next)", "0"},
             {"CASE @next WHEN 12345678901234567890 THEN 1 ELSE 2 END", "2"},
             {"@price = 21.530000000000000001", "0"},
             {"@n < 12345678901234567890", "1"},
             {"@na = 12345678901234567890", "0"},
             {"@na < 12345678901234567890", "bad"},
             {"@missing IS 12345678901234567890", "0"}});
}

TEST_CASE("expressions: a test by CAST and a default of 0 against text keep SQLite's results",
          "[expressions]") {
  check_all({{"CAST(@na AS INTEGER) = @na", "0"},
             {"CAST(@nine AS INTEGER) = @nine", "1"},
             {"@price IS NOT CAST(@price AS INTEGER)", "1"},
             {"CAST(@empty AS REAL) <> @empty", "1"},
             {"CAST(CAST(@comma AS INTEGER) AS TEXT) = @comma", "0"},
             {"CAST(@na AS INTEGER) = @nine", "bad"},
             {"coalesce(@missing, 0) >= '2026-01-01'", "0"},
             {"'2026-01-01' > coalesce(@empty, 0)", "1"},
             {"coalesce(@missing, 0) BETWEEN '2026-01-01' AND '2026-02-01'", "0"},
             {"coalesce(@na, 0) >= '2026-01-01'", "1"},
             {"coalesce(@n, 0) >= '2026-01-01'", "bad"}});
}

TEST_CASE("expressions: true and false in text are conditions", "[expressions]") {
  check_all({{"@yes", "passes"},
             {"@no", "fails"},
             {"NOT @no", "passes"},
             {"@yes AND @t", "passes"},
             {"@no OR @yes", "passes"},
             {"value->'t'", "passes"},
             {"@nine", "passes"},
             {"@empty", "fails"},
             {"@na", "bad: (value->>'na') gives the text 'n/a' instead of true or false"}},
            csv_row, expressions::expression_use::condition);
  check_all({{"@yes IS TRUE", "1"},
             {"@no IS NOT FALSE", "0"},
             {"@yes = TRUE", "1"},
             {"@no IN (FALSE)", "1"},
             {"@na = TRUE", "0"},
             {"@yes = 1", "0"},
             {"iif(@yes, 1, 2)", "1"},
             {"CASE WHEN @no THEN 1 ELSE 2 END", "2"},
             {"CAST(@yes AS BOOLEAN)", "1"},
             {"NOT'yes'", "0"}});
}

TEST_CASE("expressions: a check does not fail for a record that the expression excludes", "[expressions]") {
  check_all({{"@n = 1 AND @na > 5", "fails"},
             {"@na > 5 AND @n = 1", "fails"},
             {"@n = 9 OR @na > 5", "passes"},
             {"@n = 9 AND @na > 5", "bad"}},
            csv_row, expressions::expression_use::condition);
  check_all({{"@n = 1 AND @na > 5", "0"}, {"@n = 9 OR @na > 5", "1"}, {"iif(@na = 'n/a', 0, @na + 1)", "0"}});
  check_all({{"json_valid(value) AND @a", "fails"}, {"@a AND json_valid(value)", "fails"}, {"@a", "bad"}},
            "{", expressions::expression_use::condition);
}

TEST_CASE("expressions: CAST refuses text that it would misread", "[expressions]") {
  for (const std::string text :
       {"n/a", "21,53", "1,234.50", "$5.00", "1 234", "1.234.567", "0x1F", "-", "true"})
    for (const std::string type : {"REAL", "integer", "DECIMAL(10, 2)"})
      check_all({{("CAST(value AS " + type + ")").c_str(), "bad"}}, text);
  check_all({{"CAST('12 ms' AS INTEGER)", "12"},
             {"CAST(' 12.5%' AS REAL)", "12.5"},
             {"CAST('12eur' AS INT)", "12"},
             {"CAST('12, or so' AS INT)", "12"},
             {"CAST('1e3' AS INTEGER)", "1000"},
             {"CAST(@price AS INTEGER)", "21"},
             {"CAST('2026-01-05' AS INTEGER)", "2026"},
             {"CAST('2026-01-05' AS DATE)", "bad"},
             {"CAST(value->'price' AS REAL)", "21.53"},
             {"CAST(@na AS TEXT)", "'n/a'"}});
}

TEST_CASE("expressions: every name gives its member", "[expressions]") {
  const std::pair<std::string, std::string> names[] = {{"a.b", "a.b"},
                                                       {"a[0]", "a[0]"},
                                                       {"0", "0"},
                                                       {"$x", "$x"},
                                                       {"$.x", "$.x"},
                                                       {"a b", "a b"},
                                                       {"1st", "1st"},
                                                       {"", ""},
                                                       {"[0]", "[0]"},
                                                       {"a[", "a["},
                                                       {".a", ".a"},
                                                       {"a.", "a."},
                                                       {"it''s", "it's"},
                                                       {"a\"b", "a\\\"b"},
                                                       {"\"a\"b", "\\\"a\\\"b"},
                                                       {"a\\b", "a\\\\b"},
                                                       {"a\tb", "a\\tb"},
                                                       {"grüß", "grüß"},
                                                       {"grüß", "gr\\u00fc\\u00df"},
                                                       {"a/b.c", "a\\/b.c"}};
  for (const auto& [literal, name] : names) {
    const auto text = "value->>'" + literal + "'", json = "value->'" + literal + "'";
    const auto computed = "value->>('' || '" + literal + "')", nested = "value->'in'->>'" + literal + "'";
    const auto object = "{\"" + name + "\": \"1.10\"}";
    check_all({{text.c_str(), "'1.10'"}, {json.c_str(), "j'\"1.10\"'"}, {computed.c_str(), "'1.10'"}},
              object);
    check_all({{nested.c_str(), "'1.10'"}}, "{\"in\":" + object + "}");
    check_all({{text.c_str(), "NULL"}}, R"({"other":1})");
    check_all({{text.c_str(), "bad"}}, "{");
  }
  check_all({{"key->>'café'", "1"}});
}

TEST_CASE("expressions: a path comes before the member of its name", "[expressions]") {
  check_all({{"value->>'a.b'", "1"},
             {"value->>'a.c'", "NULL"},
             {"value->>'$.\"a.b\"'", "2"},
             {"value->>'$.a.'", "bad"}},
            R"({"a.b":2,"a.c":3,"a":{"b":1,"c":null}})");
  check_all({{"value->>0", "5"}, {"value->>'[#-1]'", "6"}}, "[5,6]");
}

TEST_CASE("expressions: one that cannot be checked runs unchanged, with a warning", "[expressions]") {
  for (const auto* text : {"(SELECT value->>'nine') > 10", "(value->>'nine', 1) > (10, 1)"}) {
    const auto query = prepared(text, expressions::expression_use::condition);
    REQUIRE(query->warnings().size() == 1);
    CHECK_THAT(query->warnings()[0], Catch::StartsWith("--flag runs without checks"));
    CHECK(result_of(*query, expressions::expression_use::condition, csv_row) == "passes");
  }
  std::string doubling = "value";
  for (int i = 0; i < 25; ++i)
    doubling = "nullif(" + doubling + ", 0)";
  CHECK(prepared(doubling, expressions::expression_use::any)->warnings().size() == 1);
}

TEST_CASE("expressions: long chains and lists are checked", "[expressions]") {
  std::string chain = "0", list = "'0'";
  for (int i = 10; i < 500; ++i) {
    chain += " OR @nine = " + std::to_string(i);
    list += ", '" + std::to_string(i) + "'";
  }
  check_all({{(chain + " OR @nine = 9").c_str(), "1"}, {("@n IN (" + list + ", '9')").c_str(), "1"}});
}

TEST_CASE("expressions: one needs a value if it reads it without testing it for NULL", "[expressions]") {
  for (const auto* text :
       {"value->>'a' IS NULL", "\"Value\" LIKE 'a%'", "typeof(value->>'a')", "coalesce(value->'a', 1)",
        "json_extract(value, '$.a') -- value IS NULL", "NULL IS value->>'a'"})
    CHECK(expressions::find_column_uses(text).needs_value());
  for (const auto* text : {"key->>'value'", "value IS NULL OR value->>'a'", "(value) NOTNULL",
                           "value IS NOT NULL", "coalesce(value, '{}')->>'a'", "typeof(value) = 'text'"})
    CHECK_FALSE(expressions::find_column_uses(text).needs_value());
}

TEST_CASE("expressions: a tombstone meets the terms that need no value", "[expressions]") {
  const std::pair<const char*, const char*> cases[] = {
      {"value->>'x' > 0", "1"},
      {"topic = 'a' AND value->>'x' > 0 -- or", "topic = 'a' and 1"},
      {"(topic = 'a' AND value->>'x') OR (key = 'and' AND NOT value->>'y')",
       "(topic = 'a' and 1) or (key = 'and' and not 0)"},
      {"value->>'x' BETWEEN 1 AND 2 AND key BETWEEN 3 AND 4", "1 and key BETWEEN 3 AND 4"},
      {"CASE WHEN key AND value->>'x' THEN 0 END AND key", "1 and key"},
      {"(SELECT key AND value->>'x') AND key", "1 and key"},
      {"(key AND value->>'x') = (0)", "1"},
      {"value IS NOT NULL AND value->>'x'", "value IS NOT NULL AND value->>'x'"}};
  for (const auto& [condition, expected] : cases)
    CHECK(expressions::condition_for_tombstones(condition) == expected);
}

TEST_CASE("expressions: the fields with literal names are found", "[expressions]") {
  CHECK(
      expressions::find_named_fields("value->>'a' || 'b' || key->'c'->>'d' || json_extract(value, '$.e') || "
                                     "coalesce(value, 'f') || value->>key")
      == std::vector<std::string>{"value->'a'", "key->'c'->'d'", "value->'$.e'"});
}

} // namespace pessoa::cli::testing
