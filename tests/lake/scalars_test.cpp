#include "services/lake/scalars.hpp"

#include "services/lake/schema_evolution.hpp"
#include "services/lake/schema_json.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace pessoa::lake {

namespace {

// As the cell has it; "-" if it does not fit.
std::string stored(const field& of, std::string_view json) {
  cell value;
  const auto fits = read_scalar(of, pessoa::registry::parse_json_value(json).value(), value);
  return fits == fit::none ? "-" : scalar_to_json(of, value).text + (fits == fit::rounded ? " rounded" : "");
}

bool is_same_tree(const json_value& a, const json_value& b) {
  return a.is == b.is && a.name == b.name && a.text == b.text
         && std::ranges::equal(a.children, b.children, is_same_tree);
}

std::string inferred(const std::vector<std::string>& values, bool keeps_misfits = false) {
  std::vector<json_value> objects;
  for (const auto& each : values)
    objects.push_back(pessoa::registry::parse_json_value(R"({"v":)" + each + '}').value());
  std::vector<const json_value*> all;
  for (const auto& each : objects)
    all.push_back(&each);
  schema_draft draft;
  follow_values(draft, {}, all, {.keeps_misfits = keeps_misfits});
  return draft.columns.empty() ? "none" : type_name(draft.columns.front());
}

} // namespace

TEST_CASE("lake: a number fits a column only if no digit changes", "[lake]") {
  const field whole{"", type_kind::int64}, money{"", type_kind::decimal, 0, 5, 2},
      real{"", type_kind::float64}, small{"", type_kind::float32};
  CHECK(stored(whole, "-9223372036854775808") == "-9223372036854775808");
  CHECK(stored(whole, "9223372036854775808") == "-");
  CHECK(stored(whole, "1.5e1") == "15");
  CHECK(stored(whole, "1.5") == "-");
  CHECK(stored(whole, R"("007")") == "-");
  CHECK(stored(money, R"("-0.5")") == "-0.50");
  CHECK(stored(money, "999.990") == "999.99");
  CHECK(stored(money, "1000") == "-");
  CHECK(stored(money, "1.005") == "-");
  CHECK(stored(money, R"("NaN")") == "-");
  CHECK(stored(real, "0.10000000000000001") == "0.1");
  CHECK(stored(real, "9007199254740993") == "-");
  CHECK(stored(real, "1e-400") == "-");
  CHECK(stored(real, R"("-Infinity")") == "-Infinity");
  CHECK(stored(small, "16777217") == "-");
  CHECK(stored(small, "0.1") == "0.1");
}

TEST_CASE("lake: a reused tree keeps nothing of the value before", "[lake]") {
  const std::vector<std::string> texts{R"({"a":[1,{"b":"x"},[]],"c":{"d":null,"e":true}})",
                                       R"({"a":{"":2},"c":"y"})",
                                       "[[3],4]",
                                       R"({"a":[],"a":{}})",
                                       "7",
                                       R"({"a":[1,{"b")",
                                       "{}"};
  json_value tree;
  for (const auto& earlier : texts)
    for (const auto& text : texts) {
      static_cast<void>(pessoa::registry::parse_json_value_into(earlier, tree));
      const auto fresh = pessoa::registry::parse_json_value(text);
      REQUIRE(pessoa::registry::parse_json_value_into(text, tree).ok() == fresh.ok());
      CHECK((!fresh || is_same_tree(tree, *fresh)));
    }
}

TEST_CASE("lake: a time fits a column only with its kind of zone", "[lake]") {
  const field instant{"", type_kind::instant}, local{"", type_kind::timestamp}, date{"", type_kind::date};
  CHECK(stored(instant, R"("2026-01-05 10:00:00.250000000+01")") == "2026-01-05T09:00:00.25Z");
  CHECK(stored(instant, R"("2026-01-05T10:00:00.0000001Z")") == "2026-01-05T10:00:00Z rounded");
  CHECK(stored(instant, R"("2026-01-05T10:00:00")") == "-");
  CHECK(stored(local, R"("2026-01-05T10:00:00Z")") == "-");
  CHECK(stored(date, R"("0001-01-01")") == "0001-01-01");
  CHECK(stored(date, R"("2026-01-05T10:00:00")") == "-");
  CHECK(stored(date, R"("infinity")") == "-");
}

TEST_CASE("lake: an inferred type holds all values, or with keep_misfits those of the commonest kind",
          "[lake]") {
  CHECK(inferred({"9", "10"}) == "long");
  CHECK(inferred({"9", "121.50"}) == "decimal(38,9)");
  CHECK(inferred({"9", "0.30000000000000004"}) == "double");
  CHECK(inferred({"123456789012345678901234567890123"}) == "string");
  CHECK(inferred({R"("")", R"("")", R"("n/a")", "1", "2"}) == "string");
  CHECK(inferred({R"("")", R"("")", R"("n/a")", "1", "2"}, true) == "long");
  CHECK(inferred({R"("")", "1"}) == "long");
  CHECK(inferred({R"("2026-01-05T10:00:00Z")"}) == "timestamptz");
  CHECK(inferred({R"("2026-01-05T10:00:00+02:00")"}) == "timestamptz");
  CHECK(inferred({"[]", "null"}) == "string");
  CHECK(inferred({"[]", "null"}, true) == "none");
}

} // namespace pessoa::lake
