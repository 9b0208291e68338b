// Groups that take rows back, compared with a query that ends over the rows that are left.
#include "services/sql/execution/result_row.hpp"
#include "services/sql/operators/dataflow.hpp"
#include "services/sql/operators/view.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/planner.hpp"
#include "services/sql/values/comparison.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

using namespace pessoa;
using namespace pessoa::sql;

namespace {

using texts = std::vector<std::string>;

std::shared_ptr<const plan> plan_of(const std::string& select, bool ends = false) {
  auto parsed = parse_statement(select).value();
  if (!ends) parsed.target = "out";
  return make_plan(std::move(parsed), {{"t", "u"}, {}, ends ? std::optional<int64_t>{0} : std::nullopt})
      .value();
}

client::received record_of(std::string_view key, std::optional<std::string_view> json) {
  return {"t", 0, 0, 0, key, json, {}};
}

// The groups of a view of the table t. Each change is a step.
class live_groups {
public:
  explicit live_groups(const std::string& select) : plan_(plan_of(select)) {}

  void add(const std::string& json) { apply(keys_.emplace(json, std::to_string(rows_++))->second, json); }
  void subtract(const std::string& json) { apply(keys_.extract(json).mapped(), std::nullopt); }

  // By their record keys.
  std::map<std::string, std::string> results() {
    std::map<std::string, std::string> out;
    view_.for_each_result([&out](std::string_view key, std::optional<std::string_view> value) {
      out[std::string{key}] = value.value_or("");
    });
    return out;
  }
  std::string result() { return results().at("{}"); }
  [[nodiscard]] bool has_failed() const { return !view_.failures().empty(); }

private:
  void apply(const std::string& key, std::optional<std::string_view> json) {
    view_.scan(0).add(record_of(key, json));
    view_.step(0, [](std::string_view, std::optional<std::string_view>) {});
  }

  std::shared_ptr<const plan> plan_;
  memory_budget memory_{64 << 20, ""};
  view view_{*plan_, memory_, {.on_work = [] {}}, false, {}};
  std::multimap<std::string, std::string> keys_; // by value
  int rows_ = 0;
};

std::multiset<std::string> select_from(const plan& of, const texts& rows) {
  std::multiset<std::string> out;
  memory_budget memory{64 << 20, ""};
  std::optional<dataflow> query;
  const auto read = [&](size_t source) {
    for (size_t i = 0; i < rows.size(); ++i)
      query->scan(source).add(record_of(std::to_string(i), rows[i]));
  };
  query.emplace(
      of, memory,
      operator_hooks{.on_failure = [](const row_failure& failure, int64_t) { FAIL(failure.reason); },
                     .on_work = [] {},
                     .read = read},
      [&](values result, int64_t) { out.insert(to_json_object(of, std::move(result))); });
  query->step();
  return out;
}

std::string row_with(const std::string& x) { return R"({"x":)" + x + "}"; }

// `choices`: the values of x, as JSON.
void check_random_changes(const std::string& select, const texts& choices) {
  INFO(select);
  live_groups live{select};
  const auto finite = plan_of(select, true);
  std::mt19937 random{1}; // NOLINT(cert-msc32-c,cert-msc51-cpp): the test is repeatable
  texts rows;
  for (int step = 0; step < 300; ++step) {
    if (random() % 12 < rows.size()) {
      const auto gone = rows.begin() + static_cast<ptrdiff_t>(random() % rows.size());
      live.subtract(*gone);
      rows.erase(gone);
    } else {
      const auto& x = choices[random() % choices.size()];
      rows.push_back(R"({"g":)" + std::to_string(random() % 2) + R"(,"x":)" + x + "}");
      live.add(rows.back());
    }
    std::multiset<std::string> found;
    for (const auto& [key, result] : live.results())
      found.insert(result);
    REQUIRE(found == select_from(*finite, rows));
  }
}

} // namespace

TEST_CASE("sql retraction: sums and counts equal those of the rows that are left, with their scales") {
  check_random_changes("SELECT g, count(*), count(x) AS n, sum(x), avg(x), sum(x::int) / 2 AS half, "
                       "sum(x) FILTER (WHERE x > 1) AS large, count(DISTINCT x) AS kinds "
                       "FROM t GROUP BY g HAVING count(*) <> 2",
                       {"null", R"("")", "1", R"("1.0")", "1.00", "-2.5", R"("2.50")", "0.125", "1e3", "0"});
  check_random_changes("SELECT g, sum(x::interval), avg(x::interval) FROM t GROUP BY g",
                       {"null", R"("1 day")", R"("-25 hours")", R"("2 days 3 minutes")"});
}

TEST_CASE("sql retraction: extremes of all kinds equal those of the rows that are left") {
  const std::string select = "SELECT g, min(x), max(x), count(DISTINCT x) FROM t GROUP BY g";
  const auto after_long_text = [](const char* end) { return '"' + std::string(1100, 'm') + end + '"'; };
  check_random_changes(select, {"null", "true", "false", "-10", "-9.5", R"("0")", "0.05", "9", R"("10")",
                                R"("2026-01-05T10:00:00Z")", R"("2026-01-05T10:30:00+01:00")", R"("")",
                                R"("a")", R"("a\u0000")", R"("ab")", R"("é")", "[1]"});
  check_random_changes(select, {R"("")", "-1", "1"});
  check_random_changes(select, {after_long_text(""), after_long_text("a"), after_long_text("b"),
                                after_long_text("c"), after_long_text("ca"), after_long_text("d")});
  check_random_changes("SELECT g, min(x::text), max(x::text), min(x::int) AS low, max(x::numeric) AS high "
                       "FROM t GROUP BY g",
                       {"-300", "-2", "0", "1.5", "10", "9"});
}

TEST_CASE("sql retraction: a row counts in each of its windows") {
  const texts times{R"("1969-12-31T23:59:30Z")", R"("1970-01-01T00:00:00Z")", R"("1970-01-01T00:01:59Z")"};
  check_random_changes("SELECT g, window_start, window_end, count(*) FROM t "
                       "GROUP BY g, hop(x, '2 minutes', every => '1 minute')",
                       times);
  live_groups live{"SELECT window_start AS minute, count(*) FROM t GROUP BY tumble(x, '1 minute')"};
  live.add(row_with(times[2]));
  CHECK(live.results().contains(R"({"minute":"1970-01-01T00:01:00Z"})"));
}

TEST_CASE("sql retraction: a group keeps its first spelling, in its key too") {
  live_groups live{"SELECT x, count(*) FROM t GROUP BY x"};
  for (const char* x : {R"("7.50")", "7.5", R"("7.500")"})
    live.add(row_with(x));
  live.subtract(row_with(R"("7.50")"));
  CHECK(live.results()
        == std::map<std::string, std::string>{{R"({"x":"7.50"})", R"({"x":"7.50","count":2})"}});
}

TEST_CASE("sql retraction: an extreme is spelt as a present row is") {
  live_groups live{"SELECT max(x::numeric) FROM t"};
  for (const char* x : {"1", "2", "7", "7.00"})
    live.add(row_with(x));
  live.subtract(row_with("2"));
  live.subtract(row_with("7"));
  CHECK(live.result() == R"({"max":7.00})");
  live.subtract(row_with("7.00"));
  CHECK(live.result() == R"({"max":1})");
}

TEST_CASE("sql retraction: a sum that was too large for a while is exact again") {
  live_groups live{"SELECT sum(x) FROM t"};
  const auto huge = row_with('"' + std::string(decimal::digits_max, '9') + '"');
  for (const auto& each : {row_with("0.5"), huge, huge, huge})
    live.add(each);
  CHECK(live.has_failed());
  for (int i = 0; i < 3; ++i)
    live.subtract(huge);
  CHECK(live.result() == R"({"sum":0.5})");
}

TEST_CASE("sql retraction: sortable bytes order numbers as their values do") {
  std::vector<value> numbers;
  for (const char* text : {"-1e999", "-10", "-9.99", "-9.9", "-1", "-1.0", "-1e-999", "0", "-0.00", "1e-1000",
                           "0.1", "0.10", "0.11", "1", "1.01", "10", "99999999999999999999", "1e999"})
    numbers.emplace_back(decimal{types::split_number(text).value()});
  for (const auto& a : numbers)
    for (const auto& b : numbers) {
      std::string left, right;
      append_sortable(left, a);
      append_sortable(right, b);
      CHECK((left < right) == (compare(a, b) < 0));
      invert_bytes(left, 0);
      invert_bytes(right, 0);
      CHECK((left < right) == (compare(a, b) > 0));
    }
}
