#include "tools/kubernetes/access_rules.hpp"

#include "client/rule_text.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::kubernetes;
using namespace std::chrono_literals;

namespace {

program::needed_rights rights(std::string_view text) { return program::needed_rights::parse(text).value(); }

access_rule may_read(const std::string& user, const std::string& topic) {
  return client::rule_for(user, access_operation::read, resource_kind::topic, topic);
}

} // namespace

TEST_CASE("kubernetes: a worker's user has exactly its rights, and that of a removed worker goes",
          "[kubernetes]") {
  using rules = std::vector<access_rule>;
  auto denial = may_read("chart.q", "payroll");
  denial.deny = true;
  const deployment_rights wanted{{"console", {}}, {"q", rights("read topic kept\nread topic new.*\n")}};
  const rules present{may_read("ana", "old"), may_read("chart.gone", "old"), may_read("chart.q", "kept"),
                      may_read("chart.q", "old"), denial};
  const auto changes = plan_users(wanted, "key", {{"ana"}, {"chart.gone"}, {"chart.q"}}, present).value();
  REQUIRE(changes.size() == 2);
  CHECK(changes[0].users.at(0).name == "chart.q");
  CHECK(changes[0].users.at(0).admin == false);
  CHECK(changes[0].added == rules{may_read("chart.q", "new.*")});
  CHECK(changes[0].removed == rules{may_read("chart.q", "old")});
  CHECK(changes[1] == client::user_removal("chart.gone", present));

  CHECK(plan_users(wanted, "key", {}, {}).value().at(0).users == changes[0].users);
  CHECK(password_of("q", "key") != password_of("r", "key"));
  CHECK(password_of("q", "key") != password_of("q", "other key"));
}

TEST_CASE("kubernetes: a pattern that is no prefix gives no rule", "[kubernetes]") {
  CHECK(rules_for("sink", rights("read topic shop.*")).ok());
  for (const auto* line : {"read topic *.orders", "read topic eu.*.orders*"})
    CHECK_THAT(rules_for("sink", rights(line)).error().message, Catch::Contains("loginSecret"));
  CHECK_FALSE(program::needed_rights::parse("read orders").ok());
}

TEST_CASE("kubernetes: no pattern opens the topics of the cluster or of other connectors", "[kubernetes]") {
  for (const auto* line :
       {"read topic *", "write topic *", "read topic co*", "read topic connect.a*", "read topic _*"}) {
    const auto refused = rules_for("sink", rights(line));
    REQUIRE_FALSE(refused.ok());
    CHECK_THAT(refused.error().message, Catch::Contains("would also open") && Catch::Contains("loginSecret"));
  }
  CHECK(
      rules_for(
          "sink",
          rights(
              "read topic connections*\nread topic _a*\nread topic __pessoa_schemas\nall topic connect.sink\n"
              "all transactional-id connect.sink.*"))
          .ok());
}

TEST_CASE("kubernetes: no worker's prefix covers what another writes", "[kubernetes]") {
  const auto check = [](std::string_view one, std::string_view other) {
    return check_workers_apart({{"one", rights(one)}, {"other", rights(other)}});
  };
  const auto* ids = "all group sql-a\nall transactional-id sql-a.eu.*";
  const auto* nested_ids = "all group sql-a.eu\nall transactional-id sql-a.eu.pay.*";
  CHECK_THAT(check(ids, nested_ids).error().message,
             Catch::StartsWith("one needs the transactional ids sql-a.eu.*"));
  CHECK_THAT(check(nested_ids, ids).error().message, Catch::StartsWith("other needs"));
  CHECK_FALSE(check(ids, "all group sql-a.eu\nall transactional-id sql-a.eu.*").ok());
  CHECK_FALSE(check("write topic back.*", "write topic back.eu.*").ok());
  CHECK_FALSE(check("write topic sql*", "all topic sql-a.topology").ok());

  CHECK(check(ids, ids).ok());
  CHECK(check(ids, "all transactional-id sql-a.europe.*\nall topic sql-a.eu.topology").ok());
  CHECK(check("write topic back.*", "write topic back.*\nread topic back.orders").ok());
  CHECK(check("read topic shop.*", "write topic shop.orders").ok());
}

TEST_CASE("kubernetes: replaced pods do not keep a cluster permissive, but other recent clients do",
          "[kubernetes]") {
  const auto seen = [](const char* host, int64_t age_ms) {
    return tolerated_caller{"User:ANONYMOUS", host, "rpc", "", "no TLS", age_ms};
  };
  const std::vector<node_security_status> nodes{
      {1,
       security_mode::permissive,
       true,
       {seen("replaced", 25'000), seen("running", 1000), seen("app", 90'000), seen("gone", 301'000)}},
      {2, security_mode::permissive, true, {seen("app", 60'000)}}};
  CHECK(find_holders(nodes, {"replaced", "running"}, 20s)
        == std::vector<std::string>{"User:ANONYMOUS at app: no TLS (60 s ago)",
                                    "User:ANONYMOUS at running: no TLS (1 s ago)"});
}
