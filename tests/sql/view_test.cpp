// Views without a node. After each random step, a view equals a query that ends, and a view that has just begun.
#include "services/sql/execution/result_row.hpp"
#include "services/sql/operators/view.hpp"
#include "services/sql/parser/parser.hpp"
#include "services/sql/planner/planner.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <random>
#include <ranges>
#include <set>

using namespace pessoa;
using namespace pessoa::sql;

namespace {

using keyed_texts = std::map<std::string, std::string>;
using database = std::map<std::string, keyed_texts>; // by topic

constexpr int64_t second_micros = 1'000'000, start_micros = 1'800'000'000 * second_micros;

client::result<std::shared_ptr<const plan>> plan_select(const std::string& select, std::optional<int64_t> now,
                                                        descriptions_by_topic descriptions = {}) {
  PESSOA_TRY(auto parsed, parse_statement(select));
  return make_plan(
      std::move(parsed),
      {.compacted = {"a", "b", "c"}, .now_micros = now, .descriptions = std::move(descriptions)});
}

std::shared_ptr<const plan> must_plan(const std::string& select, std::optional<int64_t> now,
                                      descriptions_by_topic descriptions = {}) {
  auto planned = plan_select(select, now, std::move(descriptions));
  if (!planned) FAIL(planned.error().message);
  REQUIRE((*planned)->tree);
  return *planned;
}

operator_hooks quiet_hooks(spill_store* disk = nullptr) {
  return {.on_failure = [](const row_failure&, int64_t) {}, .on_work = [] {}, .disk = disk};
}

// A scan shows the entries of its start, as LevelDB's does.
class disk_in_memory final : public spill_store {
public:
  bool get(std::string_view key, std::string& value) override {
    const auto found = entries_.find(std::string{key});
    value = found != entries_.end() ? found->second : "";
    return found != entries_.end();
  }
  void put(std::string_view key, std::string_view value) override { entries_[std::string{key}] = value; }
  void erase(std::string_view key) override { entries_.erase(std::string{key}); }
  void scan(std::string_view from, const visitor& visit) override {
    for (const auto& [key, value] : keyed_texts{entries_.lower_bound(std::string{from}), entries_.end()})
      if (!visit(key, value)) return;
  }
  void rewrite(const visitor& keeps) override {
    std::erase_if(entries_, [&keeps](const auto& each) { return !keeps(each.first, each.second); });
  }

private:
  keyed_texts entries_;
};

class running_view {
public:
  // With `spills_at`, its state moves to disk beyond that memory.
  explicit running_view(std::shared_ptr<const plan> of, bool skips_failures = false,
                        std::optional<size_t> spills_at = {})
      : plan_(std::move(of)), skips_failures_(skips_failures), spills_at_(spills_at) {
    begin();
  }
  explicit running_view(const std::string& select) : running_view(must_plan(select, std::nullopt)) {}

  void put(const std::string& topic, const std::string& key, std::optional<std::string_view> json) {
    for (size_t source = 0; source < plan_->sources.size(); ++source)
      if (plan_->sources[source].topic == topic)
        state_->operators.scan(source).add({topic, 0, offset_, 0, key, json, {}});
    ++offset_;
  }

  // Returns the number of records that it has published.
  size_t step(int64_t now = start_micros) {
    std::set<std::string> changed;
    state_->operators.step(now, [&](std::string_view key_text, std::optional<std::string_view> result) {
      const std::string key{key_text};
      CHECK(changed.insert(key).second);
      CHECK((results.contains(key) ? std::optional{results[key]} : std::nullopt) != result);
      if (result)
        results[key] = *result;
      else
        results.erase(key);
    });
    if (changed.size() % 3 == 1) state_->operators.tables().purge();
    return changed.size();
  }

  void restart_from_saved_state() {
    std::vector<std::string> saved;
    state_->operators.save([&saved](std::string_view bytes) { saved.emplace_back(bytes); });
    begin();
    size_t next = 0;
    state_->operators.load([&] { return std::string_view{saved.at(next++)}; });
    CHECK(next == saved.size());
  }

  [[nodiscard]] std::string failures() const {
    std::string out;
    for (const auto& [failure, weight] : state_->operators.failures())
      out += failure.subject + ": " + failure.reason + "\n";
    return out;
  }

  keyed_texts results;

private:
  struct state {
    state(const plan& of, bool skips_failures, std::optional<size_t> spills_at)
        : memory(spills_at.value_or(1 << 20), "or raise it"),
          operators(of, memory, quiet_hooks(spills_at ? &disk : nullptr), skips_failures, {}) {}

    memory_budget memory;
    disk_in_memory disk;
    view operators;
  };

  void begin() { state_ = std::make_unique<state>(*plan_, skips_failures_, spills_at_); }

  std::shared_ptr<const plan> plan_;
  bool skips_failures_;
  std::optional<size_t> spills_at_;
  std::unique_ptr<state> state_;
  int64_t offset_ = 0;
};

std::multiset<std::string> run_to_end(const plan& of, const database& tables) {
  std::multiset<std::string> out;
  memory_budget memory{64 << 20, ""};
  std::optional<dataflow> query;
  auto hooks = quiet_hooks();
  hooks.read = [&](size_t source) {
    const auto& topic = of.sources[source].topic;
    int64_t offset = 0;
    for (const auto& [key, json] : tables.at(topic))
      query->scan(source).add({topic, 0, offset++, 0, key, json, {}});
  };
  query.emplace(of, memory, std::move(hooks),
                [&](values result, int64_t) { out.insert(to_json_object(of, std::move(result))); });
  query->step();
  return out;
}

class random_history {
public:
  explicit random_history(uint32_t seed) : random_(seed) {}

  void change(running_view& followed) {
    const std::string topic(1, "abc"[random_() % 3]);
    const auto key = std::to_string(random_() % 7);
    if (random_() % 4 == 0) {
      tables[topic].erase(key);
      return followed.put(topic, key, std::nullopt);
    }
    const auto at = (start_micros / second_micros) + static_cast<int64_t>(random_() % 40);
    tables[topic][key] = R"({"id":)" + key + R"(,"k":)" + cell(3) + R"(,"x":)" + cell(5) + R"(,"at":)"
                         + std::to_string(at) + R"(,"tags":)" + list() + "}";
    followed.put(topic, key, tables[topic][key]);
  }
  uint32_t below(uint32_t count) { return static_cast<uint32_t>(random_() % count); }

  database tables{{"a", {}}, {"b", {}}, {"c", {}}};

private:
  std::string cell(uint32_t count) { return below(6) == 0 ? "null" : std::to_string(below(count)); }
  std::string list() {
    std::string out;
    for (auto left = below(4); left > 0; --left)
      out += (out.empty() ? "" : ",") + cell(3);
    return below(8) == 0 ? "null" : "[" + out + "]";
  }

  std::mt19937 random_;
};

void check_histories(const std::string& select, bool skips_failures = false) {
  const auto planned = must_plan(select, std::nullopt);
  size_t published = 0;
  for (uint32_t seed = 1; seed <= 4; ++seed) {
    random_history history{seed};
    running_view followed{planned, skips_failures,
                          seed > 2 ? std::optional{size_t{4096} * (seed - 2)} : std::nullopt};
    for (int64_t step = 0, now = start_micros; step < 40; ++step, now += history.below(3) * second_micros) {
      INFO(select << "; seed " << seed << ", step " << step);
      if (seed % 2 == 0 && step % 5 == 1) followed.restart_from_saved_state();
      for (auto left = history.below(8); left > 0; --left)
        history.change(followed);
      published += followed.step(now);
      if (!skips_failures) REQUIRE(followed.failures().empty());
      REQUIRE(std::ranges::to<std::multiset>(followed.results | std::views::values)
              == run_to_end(*must_plan(select, now), history.tables));
      running_view fresh{planned, skips_failures};
      for (const auto& [topic, rows] : history.tables)
        for (const auto& [key, json] : rows)
          fresh.put(topic, key, json);
      fresh.step(now);
      REQUIRE(followed.results == fresh.results);
    }
  }
  INFO(select);
  CHECK(published > 3);
}

void check_all(std::initializer_list<const char*> selects) {
  for (const auto* each : selects)
    check_histories(each);
}

descriptions_by_topic describe_with_keys() {
  const auto description = std::make_shared<const types::record_description>(types::record_description{
      {{"id", {types::data_kind::integer}}, {"k", {types::data_kind::integer}}}, {{{"id", "id"}}}});
  return {{"a", description}, {"b", description}};
}

} // namespace

TEST_CASE("view: joins follow their rows") {
  check_all({"SELECT a.id, b.id AS other FROM a JOIN b ON a.k = b.k",
             "SELECT a.id, b.x FROM a LEFT JOIN b ON a.k = b.k AND a.x < b.x",
             "SELECT a.id, b.x FROM a RIGHT JOIN b USING (k) WHERE a.x IS NULL OR b.x > 1",
             "SELECT k, a.x, b.x AS y FROM a FULL JOIN b USING (k)",
             "SELECT p.x, q.x AS y FROM a p FULL JOIN a q ON p.k = q.x AND p.id <> q.id",
             "SELECT a.id, c.x FROM a, c, b WHERE a.k = b.k AND b.x = c.id",
             "SELECT a.id, b.id AS other FROM a, b WHERE (a.k = b.k AND a.x = 1) OR (b.k = a.k AND b.x = 2)",
             "SELECT a.x, b.x AS y, c.x AS z FROM a LEFT JOIN (b FULL JOIN c ON b.k = c.k) ON a.x = c.x",
             "SELECT a.id, s.top FROM a, (SELECT max(x) AS top FROM b) s WHERE a.x < s.top",
             "SELECT a.x, b.x AS y FROM a CROSS JOIN b WHERE a.x > b.x + 2"});
}

TEST_CASE("view: groups follow their rows") {
  check_all(
      {"SELECT count(*), sum(x), min(x), max(x), avg(x), count(DISTINCT x) AS kinds FROM a",
       "SELECT k, sum(DISTINCT x), bool_and(x > 1), bool_or(x > 3) FROM a GROUP BY k HAVING count(*) > 1",
       "SELECT k, json_agg(x ORDER BY x DESC), array_agg(DISTINCT x) FILTER (WHERE id > 1) FROM a GROUP BY k",
       "SELECT a.k, string_agg(b.x::text, ',' ORDER BY b.x) FROM a JOIN b ON a.k = b.k GROUP BY 1",
       "SELECT n, count(*) FROM (SELECT k, count(*) AS n FROM a GROUP BY k) s GROUP BY n",
       "SELECT window_start, window_end, sum(x) FROM a GROUP BY hop(at, '20 s', every => '10 s')",
       "SELECT DISTINCT k, x > 2 AS large FROM a", "SELECT x FROM (SELECT DISTINCT * FROM a) s WHERE k = 1"});
}

TEST_CASE("view: subqueries follow both their own rows and the outer ones") {
  check_all(
      {"SELECT id FROM a WHERE x IN (SELECT x FROM b)",
       "SELECT id FROM a WHERE x NOT IN (SELECT x FROM b WHERE k = 1)",
       "SELECT id, x IN (SELECT b.x FROM b WHERE b.k = a.k AND b.id > a.id) AS found FROM a",
       "SELECT id FROM a WHERE (k, x) NOT IN (SELECT k, x FROM b WHERE id < 2)",
       "SELECT id FROM a WHERE x > ALL (SELECT x FROM b WHERE b.k = a.k)",
       "SELECT id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.k = a.k AND b.x <> a.x) OR x = 1",
       "SELECT id, (SELECT count(*) + 1 FROM b WHERE b.k = a.k) AS n FROM a",
       "SELECT id, (SELECT sum(b.x * a.x) FROM b WHERE b.k = a.k AND b.x > a.x) AS n FROM a",
       "SELECT id, (SELECT b.x FROM b WHERE b.at < a.at ORDER BY b.at DESC, b.id LIMIT 1) AS before FROM a",
       "SELECT id, (SELECT count(*) FROM b WHERE b.k = a.k HAVING count(*) <> 1) AS n FROM a",
       "SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = a.k AND b.x IN (SELECT c.x FROM c WHERE "
       "c.id > a.id))",
       "SELECT k, (SELECT max(b.x) FROM b WHERE b.k = a.k) AS top FROM a GROUP BY k HAVING sum(x) > (SELECT "
       "avg(x) FROM c)",
       "WITH t AS (SELECT k, sum(x) AS n FROM a GROUP BY k) SELECT k FROM t WHERE n = (SELECT max(n) FROM "
       "t)"});
}

TEST_CASE("view: the first rows of an order follow their rows") {
  check_all(
      {"SELECT id, x FROM a ORDER BY x DESC NULLS LAST, id LIMIT 3",
       "SELECT x FROM a ORDER BY x LIMIT 2 OFFSET 1", "SELECT DISTINCT ON (k) k, id FROM a ORDER BY k, x, id",
       "SELECT * FROM (SELECT id, row_number() OVER (PARTITION BY k ORDER BY x, id) AS n FROM a) s WHERE n "
       "<= 2",
       "SELECT id, n FROM (SELECT id, rank() OVER (ORDER BY x DESC) AS n FROM a) s WHERE n < 4",
       "SELECT sum(n) FROM (SELECT dense_rank() OVER (PARTITION BY k ORDER BY x) AS n FROM a) s WHERE n = 2",
       "SELECT count(*), max(k) FROM (SELECT k FROM (SELECT k FROM a UNION ALL SELECT 1 FROM (SELECT "
       "DISTINCT x FROM b) d) u "
       "ORDER BY k LIMIT 4) s"});
}

TEST_CASE("view: a missing side of a full join differs from a group of NULLs") {
  check_histories("SELECT p.k, p.n, q.n AS m FROM (SELECT k, count(*) AS n FROM a GROUP BY k) p "
                  "FULL JOIN (SELECT k, count(*) AS n FROM b GROUP BY k) q ON p.k = q.k");
}

TEST_CASE("view: a comparison with now() protects the conditions behind it") {
  running_view followed{"SELECT id FROM a WHERE at > now() AND id / x > 0"};
  followed.put("a", "1", R"({"id":1,"x":0,"at":1700000000})");
  followed.put("a", "2", R"({"id":2,"x":1,"at":1900000000})");
  followed.step();
  CHECK(followed.results == keyed_texts{{"2", R"({"id":2})"}});
}

TEST_CASE("view: unions and lists follow their rows") {
  check_all({"SELECT x FROM a UNION SELECT k FROM b",
             "SELECT 'a' AS side, x FROM a UNION ALL SELECT 'b', x + 1 FROM b",
             "SELECT k, sum(x) FROM (SELECT * FROM a UNION ALL SELECT * FROM b) u GROUP BY k",
             "SELECT id, unnest(tags) AS tag FROM a",
             "SELECT a.id, tag, n FROM a LEFT JOIN unnest(a.tags) WITH ORDINALITY AS t(tag, n) ON true",
             "SELECT a.id, b.x FROM a, b, unnest(a.tags) AS tag WHERE b.k = tag"});
}

TEST_CASE("view: rows enter and leave with the clock") {
  check_all({"SELECT id FROM a WHERE at > now() - interval '10 s'",
             "SELECT k, sum(x) FROM a WHERE now() >= at GROUP BY k",
             "SELECT a.id, b.id AS other FROM a JOIN b ON a.k = b.k WHERE b.at BETWEEN now() - interval '9 "
             "s' AND now()",
             "SELECT id FROM a WHERE at::timestamptz + interval '5 s' < now() AND date(at) = current_date"});
}

TEST_CASE("view: it leaves out the rows that a query that ends leaves out") {
  for (const auto* each :
       {"SELECT k, sum(12 / x) FROM a GROUP BY k",
        "SELECT a.id, b.id AS other FROM a LEFT JOIN b ON a.k = b.k AND 4 / (a.x - b.x) > 1",
        "SELECT id FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.k = a.k AND 4 / (a.x - b.x) > 1)",
        "SELECT id, (SELECT b.x FROM b WHERE b.k = a.k) AS only FROM a"})
    check_histories(each, true);
}

TEST_CASE("view: a failed row holds all results back until it is corrected") {
  running_view followed{"SELECT k, 12 / sum(x) AS share FROM a GROUP BY k"};
  followed.put("a", "1", R"({"k":1,"x":"many"})");
  followed.put("a", "2", R"({"k":2,"x":0})");
  followed.put("a", "3", R"({"k":3,"x":4})");
  CHECK(followed.step() == 0);
  CHECK(followed.failures()
        == "the group {\"k\":2}: division by zero\ntopic a, partition 0, offset 0: x: 'many' is not a "
           "number\n");
  followed.put("a", "1", std::nullopt);
  CHECK(followed.step() == 0);
  followed.put("a", "2", R"({"k":2,"x":12})");
  CHECK(followed.step() == 2);
  CHECK(followed.failures().empty());
}

TEST_CASE("view: a transfer within one step does not show") {
  running_view followed{"SELECT sum(x) AS total FROM a"};
  followed.put("a", "1", R"({"x":10})");
  followed.put("a", "2", R"({"x":0})");
  CHECK(followed.step() == 1);
  followed.put("a", "1", R"({"x":3})");
  followed.put("a", "2", R"({"x":7})");
  CHECK(followed.step() == 0);
  CHECK(followed.results == keyed_texts{{"{}", R"({"total":10})"}});
}

TEST_CASE("view: its clock does not go back") {
  running_view followed{"SELECT id FROM a WHERE at > now()"};
  followed.put("a", "1", R"({"id":1,"at":1800000001})");
  CHECK(followed.step(start_micros) == 1);
  CHECK(followed.step(start_micros + 2 * second_micros) == 1);
  CHECK(followed.step(start_micros) == 0);
}

TEST_CASE("view: each result has a key") {
  const auto keys_of = [](const std::string& select, descriptions_by_topic descriptions = {}) {
    running_view followed{must_plan(select, std::nullopt, std::move(descriptions))};
    followed.put("a", "p", R"({"id":1,"k":7,"tags":["x"]})");
    followed.put("b", "q", R"({"id":7,"k":1})");
    followed.step();
    return std::ranges::to<std::vector>(followed.results | std::views::keys);
  };
  using keys = std::vector<std::string>;
  CHECK(keys_of("SELECT k AS kind, count(*) FROM a GROUP BY 1") == keys{R"({"kind":7})"});
  CHECK(keys_of("SELECT b.k FROM a JOIN b ON b.id = a.k", describe_with_keys()) == keys{"p"});
  CHECK(keys_of("SELECT b.id FROM a JOIN b ON b.k = a.id", describe_with_keys())
        == keys{R"({"a":"p","b":"q"})"});
  CHECK(keys_of("SELECT l.id FROM a JOIN b ON b.id = a.k JOIN b l ON l.k = a.id", describe_with_keys())
        == keys{R"({"a":"p","b":"q"})"});
  CHECK(keys_of("SELECT l.id FROM a JOIN b ON b.id = a.k FULL JOIN b l ON l.id = a.id", describe_with_keys())
        == keys{R"({"a":"p","b":null})", R"({"a":null,"b":"q"})"});
  CHECK(keys_of("SELECT id FROM a UNION ALL SELECT id FROM b")
        == keys{R"({"branch":1,"a":"p"})", R"({"branch":2,"b":"q"})"});
  CHECK(keys_of("SELECT unnest(tags) FROM a") == keys{R"({"a":"p","position":1})"});
  CHECK(keys_of("SELECT b.id AS _key, b.k FROM a JOIN b ON b.id = a.k") == keys{"7"});
}

TEST_CASE("view: without a described key, a join keeps the first table's key while a row has one match") {
  running_view followed{"SELECT b.x FROM a JOIN b ON b.k = a.k"};
  followed.put("a", "p", R"({"k":1})");
  followed.put("b", "q", R"({"k":1,"x":5})");
  followed.step();
  CHECK(followed.results == keyed_texts{{"p", R"({"x":5})"}});
  followed.put("b", "r", R"({"k":1,"x":6})");
  followed.step();
  CHECK(followed.results
        == keyed_texts{{R"({"a":"p","b":"q"})", R"({"x":5})"}, {R"({"a":"p","b":"r"})", R"({"x":6})"}});
  followed.put("b", "q", std::nullopt);
  followed.step();
  CHECK(followed.results == keyed_texts{{"p", R"({"x":6})"}});
}

TEST_CASE("view: the elements of a list follow the rules for fields") {
  running_view followed{
      "SELECT i.p AS price, count(i.n) AS known, sum(i.n) FROM a, unnest(items) i GROUP BY 1"};
  followed.put("a", "1", R"({"items":[{"p":"5.00","n":""},{"p":"5","n":"3"}]})");
  followed.step();
  CHECK(followed.results == keyed_texts{{R"({"price":"5.00"})", R"({"price":"5.00","known":1,"sum":3})"}});
  followed.put("a", "1", std::nullopt);
  followed.step();
  CHECK(followed.results.empty());
}

TEST_CASE("view: objects match by value") {
  running_view followed{"SELECT a.doc, count(*) FROM a JOIN b ON a.doc = b.doc GROUP BY 1"};
  followed.put("a", "1", R"({"doc":{"y":1.0,"x":2}})");
  followed.put("b", "1", R"({"doc":{"x":2,"y":1}})");
  followed.put("a", "2", R"({"doc":{"x":2.00,"y":1}})");
  followed.step();
  CHECK(followed.results
        == keyed_texts{{R"({"doc":{"y":1.0,"x":2}})", R"({"doc":{"y":1.0,"x":2},"count":2})"}});
  followed.put("b", "1", std::nullopt);
  followed.step();
  CHECK(followed.results.empty());
}

TEST_CASE("view: an INSERT that is no view compares arrays by value too") {
  const auto finds_equal = [](const std::string& statement) {
    const auto planned = plan_select(statement, std::nullopt);
    const values columns{json_tree{"[1]"}, json_tree{"[1.0]"}};
    return (*planned)->columns.front().value.holds({columns.data()});
  };
  CHECK(finds_equal("SELECT x = y AS same FROM a"));
  CHECK(finds_equal("INSERT INTO out SELECT x = y AS same FROM a"));
}

TEST_CASE("view: two results with one _key are an error") {
  running_view followed{"SELECT a.k AS _key, a.x FROM a JOIN b ON b.k = a.k"};
  followed.put("b", "q", R"({"k":1})");
  followed.put("a", "1", R"({"k":1,"x":5})");
  followed.put("a", "2", R"({"k":1,"x":6})");
  CHECK(followed.step() == 0);
  CHECK(followed.failures() == "the key '1': several results have it\n");
  followed.put("a", "1", std::nullopt);
  followed.step();
  CHECK(followed.results == keyed_texts{{"1", R"({"x":6})"}});
}

TEST_CASE("view: rows that come and go leave no memory behind") {
  running_view followed{
      "SELECT * FROM (SELECT a.k, json_agg(b.x), rank() OVER (PARTITION BY a.k ORDER BY max(a.x)) AS n "
      "FROM a LEFT JOIN b ON a.k = b.k WHERE a.at > now() AND a.x >= (SELECT count(*) FROM c WHERE c.x > "
      "a.x) "
      "GROUP BY a.k) s WHERE n = 1"};
  size_t published = 0;
  for (int i = 0; i < 20'000; ++i) {
    const auto key = std::to_string(i), json = R"({"k":)" + key + R"(,"x":)" + key + R"(,"at":1900000000})";
    for (const auto* topic : {"a", "b"}) {
      followed.put(topic, key, json);
      followed.put(topic, std::to_string(i - 3), std::nullopt);
    }
    published += followed.step();
  }
  CHECK(followed.results.size() == 3);
  CHECK(published == 39'997);
}

TEST_CASE("view: what it cannot keep up to date is refused") {
  const auto refusal_of = [](const std::string& select) {
    return plan_select(select, std::nullopt).error().message;
  };
  CHECK_THAT(refusal_of("SELECT now() - at AS age FROM a"),
             Catch::Contains("column 8: in a continuous query, now()"));
  CHECK_THAT(refusal_of("SELECT id FROM a WHERE x = 1 OR at > now()"),
             Catch::Contains("column 38: in a continuous"));
  CHECK_THAT(refusal_of("SELECT rank() OVER (ORDER BY x) FROM a"), Catch::Contains("needs a bound"));
  CHECK_THAT(refusal_of("SELECT id FROM a OFFSET 1"), Catch::Contains("needs LIMIT"));
  CHECK_THAT(refusal_of("SELECT count(*) FROM a GROUP BY session(at, '1 s')"),
             Catch::Contains("no sessions"));
}

TEST_CASE("view: more groups than stay decoded change in one step, on disk") {
  constexpr int groups = 3000;
  running_view followed{must_plan("SELECT k, count(*) AS n, max(x) AS top FROM a GROUP BY k", std::nullopt),
                        false, 1 << 16};
  for (int i = 0; i < 2 * groups; ++i)
    followed.put("a", std::to_string(i),
                 R"({"k":)" + std::to_string(i % groups) + R"(,"x":)" + std::to_string(i) + "}");
  CHECK(followed.step() == groups);
  CHECK(followed.results.at(R"({"k":7})") == R"({"k":7,"n":2,"top":3007})");
  for (int i = 1; i < 2 * groups; ++i)
    followed.put("a", std::to_string(i), std::nullopt);
  CHECK(followed.step() == groups);
  CHECK(followed.results == keyed_texts{{R"({"k":0})", R"({"k":0,"n":1,"top":0})"}});
}
