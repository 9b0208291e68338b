// Groups that take rows back, compared with a query that ends over the rows that are left.
#include "services/sql/execution/result_row.hpp"
#include "services/sql/execution/retractable_group.hpp"
#include "services/sql/execution/row_mapper.hpp"
#include "services/sql/operators/dataflow.hpp"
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

struct memory_entries final : value_entries {
  std::optional<std::string_view> find(std::string_view key) override {
    const auto found = all.find(key);
    return found == all.end() ? std::nullopt : std::optional<std::string_view>{found->second};
  }
  void put(std::string_view key, std::string_view value) override { all[std::string{key}] = value; }
  void erase(std::string_view key) override { all.erase(std::string{key}); }
  std::optional<std::string> first_key(std::string_view prefix, std::string_view from) override {
    ++seeks;
    const auto found = all.lower_bound(std::max(prefix, from));
    return found != all.end() && found->first.starts_with(prefix) ? std::optional{found->first}
                                                                  : std::nullopt;
  }

  std::map<std::string, std::string, std::less<>> all;
  size_t seeks = 0;
};

// The groups of a query over the table t. Their state is encoded between changes.
class live_groups {
public:
  struct stored {
    std::string state;
    int64_t items = 0;
    memory_entries entries;
  };

  explicit live_groups(const std::string& select) : plan_(plan_of(select)) {}

  void add(const std::string& json) { apply(json, 1); }
  void subtract(const std::string& json) { apply(json, -1); }

  // By their record keys.
  std::map<std::string, std::string> results() {
    std::map<std::string, std::string> out;
    for (auto& [key, each] : groups) {
      const auto group = retractable_group::decode(each.state);
      if (auto result = group.result(*plan_, each.entries))
        out[group.key_as_json(*plan_->grouping)] = to_json_object(*plan_, std::move(*result));
    }
    return out;
  }
  std::string result() { return results().at("{}"); }

  std::map<std::string, stored> groups;
  row_reader& reader() { return reader_; }

private:
  void apply(const std::string& json, int64_t sign) {
    source_row row;
    if (!reader_.read(record_of("", json), row)) return;
    row_mapper{*plan_, {}}.map(row, [&](const values& input) {
      make_group_items(*plan_, input,
                       [&](const std::string& key, const std::string& item) { apply(key, item, sign); });
    });
  }

  void apply(const std::string& key, const std::string& item, int64_t sign) {
    auto& held = groups[key];
    auto group = held.state.empty() ? retractable_group{} : retractable_group::decode(held.state);
    if (sign > 0)
      group.add(*plan_->grouping, item, held.entries);
    else
      group.subtract(*plan_->grouping, item, held.entries);
    held.state.clear();
    group.encode(held.state);
    held.items += sign;
    if (held.items > 0) return;
    CHECK(held.entries.all.empty());
    groups.erase(key);
  }

  std::shared_ptr<const plan> plan_;
  row_reader reader_{*plan_, 0};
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
                     .warn = [](const std::string&) {},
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

TEST_CASE("sql retraction: an extreme is spelt as a present row is, and is sought only when it goes") {
  live_groups live{"SELECT max(x::numeric) FROM t"};
  for (const char* x : {"1", "2", "7", "7.00"})
    live.add(row_with(x));
  live.subtract(row_with("2"));
  CHECK(live.groups.at("").entries.seeks == 0);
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
  CHECK_THROWS_AS(live.result(), data_error);
  for (int i = 0; i < 3; ++i)
    live.subtract(huge);
  CHECK(live.result() == R"({"sum":0.5})");
}

TEST_CASE("sql retraction: empty text that a query that ends takes for NULL draws a warning") {
  for (const bool has_text : {false, true}) {
    live_groups live{"SELECT count(x) FROM t"};
    for (const char* x : {has_text ? R"("a")" : "1", R"("")", "2"})
      live.add(row_with(x));
    CHECK(live.reader().take_warnings(false).size() == (has_text ? 0 : 1));
  }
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

TEST_CASE("sql retraction: a changed joined row reports the keys that rows have looked up") {
  const auto of = plan_of("SELECT u.land FROM t JOIN u ON u.id = t.x");
  memory_budget memory{1 << 20, ""};
  row_table joined{*of, 1, memory, [](auto&&...) {}};
  row_mapper mapper{*of, {&joined}};
  texts looked_up, changed;
  mapper.report_lookups([&](size_t, const std::string& key) { looked_up.push_back(key); });
  joined.report_changes([&](const std::string& key) { changed.push_back(key); });
  for (const char* x : {R"("1.0")", "null", "2"}) {
    source_row row;
    row_reader{*of, 0}.read(record_of("", row_with(x)), row);
    mapper.map(row, [](const values&) { FAIL("the joined table is empty"); });
  }
  REQUIRE(looked_up.size() == 2);
  const auto changes_by = [&](std::optional<std::string_view> json) {
    joined.apply(record_of("a", json));
    joined.settle();
    return std::exchange(changed, {});
  };
  CHECK(changes_by(R"({"id":1,"land":"PT"})") == texts{looked_up[0]});
  CHECK(changes_by(R"({"id":1,"land":"PT","unused":1})").empty());
  CHECK(changes_by(R"({"id":1,"land":"SE"})") == texts{looked_up[0]});
  CHECK(changes_by(R"({"id":2,"land":"SE"})") == looked_up);
  CHECK(changes_by("no JSON") == texts{looked_up[1]});
  CHECK(joined.bad_rows() == 1);
  CHECK(changes_by(R"({"id":2})") == texts{looked_up[1]});
  CHECK(joined.bad_rows() == 0);
  CHECK(changes_by(std::nullopt) == texts{looked_up[1]});
}
