// Quotas, and the controller's rules for the mode of a cluster.
#include "protocol/access/quota_rules.hpp"
#include "protocol/metadata/security_rules.hpp"
#include "schema/feature_level.hpp"
#include "tests/protocol/metadata_fixture.hpp"

using namespace pessoa;
using namespace pessoa::protocol;
using namespace std::chrono_literals;

namespace {

struct mode_fixture : metadata_fixture {
  mode_fixture() { must(cluster_created{cluster_id{raw_id(9)}, "test"}); }

  [[nodiscard]] result<metadata_records> start(int32_t id, security_mode security) const {
    auto registration = node_record(id);
    registration.feature_level = newest_feature_level;
    registration.security = security;
    return register_node(registration, image);
  }
};

} // namespace

TEST_CASE("quota: the most specific one applies, and a default gives each name its own bucket",
          "[protocol][access]") {
  const std::optional<std::string> absent;
  const std::vector<quota_key> by_precedence{{"app", "id"}, {"app", ""},  {"app", absent}, {"", "id"},
                                             {"", ""},      {"", absent}, {absent, "id"},  {absent, ""}};
  access_state state;
  for (size_t i = 0; i < by_precedence.size(); ++i)
    state.quotas[by_precedence[i]] = static_cast<double>(i + 1);
  CHECK(!quota_for(state, quota_kind::consume_bytes, "app", "id"));
  for (const auto& key : by_precedence) {
    const auto applied = quota_for(state, key.kind, "app", "id").value_or(applied_quota{});
    CHECK(applied.rate == state.quotas.at(key));
    CHECK(applied.bucket == quota_key{key.user ? "app" : absent, key.client_id ? "id" : absent});
    state.quotas.erase(key);
  }
  CHECK(!quota_for(state, quota_kind::produce_bytes, "app", "id"));
}

TEST_CASE("quota: a caller that keeps its pauses gets the rate, and an idle one saves only a burst",
          "[protocol][access]") {
  const applied_quota quota{{"app", "id"}, 1000};
  const auto size = GENERATE(10, 500, 20'000);
  token_bucket bucket;
  instant now{1h};
  for (int sent = 0; sent < 100'000; sent += size)
    now += bucket.charge(size, quota, now);
  CHECK(std::chrono::round<std::chrono::milliseconds>(now - instant{1h}) == 99'750ms);
  CHECK(!bucket.is_full(now));
  CHECK(bucket.is_full(now + 1s));
  CHECK(bucket.charge(1250, quota, now + 1h) == 1s);
}

TEST_CASE_METHOD(mode_fixture, "security mode: a cluster that was founded with the secret enforces",
                 "[protocol][access]") {
  must(start(1, security_mode::enforcing));
  CHECK(image.access()->mode == security_mode::enforcing);
  must(start(1, security_mode::permissive));
  CHECK(image.access()->mode == security_mode::enforcing);
  CHECK(start(2, security_mode::none).error().code == ec::denied);
}

TEST_CASE_METHOD(mode_fixture, "security mode: an open cluster enforces only when all nodes have the secret",
                 "[protocol][access]") {
  const access_changed enforce{.users = {}, .mode = security_mode::enforcing};
  must(start(1, security_mode::none));
  CHECK(image.access()->mode == security_mode::none);
  must(start(2, security_mode::enforcing));
  CHECK(image.access()->mode == security_mode::permissive);
  CHECK(check_access_change(enforce, image).error().message.starts_with("node 1 has no secret"));
  must(start(1, security_mode::permissive));
  CHECK(check_access_change(enforce, image).ok());
}
