#include "tools/kubernetes/rules.hpp"

#include <catch2/catch.hpp>

using namespace pessoa::kubernetes;

namespace {

using kind = rollout_step::kind;

pod_state ready_old(int32_t ordinal) { return {ordinal, true, true, true}; }
pod_state ready_new(int32_t ordinal) { return {ordinal, false, true, true}; }
pod_state unready_old(int32_t ordinal) { return {ordinal, true, false, true}; }
pod_state unready_new(int32_t ordinal) { return {ordinal, false, false, true}; }

rollout_step step_of_three(std::vector<pod_state> pods, const std::optional<std::set<int32_t>>& up) {
  return next_rollout_step(std::move(pods), 3, up);
}

const std::set<int32_t> all_up{0, 1, 2}, two_up{0, 1};

} // namespace

TEST_CASE("kubernetes: a rollout replaces pods from the highest ordinal down", "[kubernetes]") {
  CHECK(step_of_three({ready_old(0), ready_old(1), ready_old(2)}, all_up)
        == rollout_step{kind::replace_if_safe, 2});
  CHECK(step_of_three({ready_old(0), ready_old(1), ready_new(2)}, all_up)
        == rollout_step{kind::replace_if_safe, 1});
  CHECK(step_of_three({ready_new(0), ready_new(1), ready_new(2), unready_old(3)}, all_up) == rollout_step{});
}

TEST_CASE("kubernetes: a rollout stops no working node while a pod is missing or new and not ready",
          "[kubernetes]") {
  const rollout_step wait{kind::wait_for_pod, 2};
  CHECK(step_of_three({ready_old(0), ready_old(1)}, two_up) == wait);
  CHECK(step_of_three({ready_old(0), ready_old(1), unready_new(2)}, all_up) == wait);
  CHECK(step_of_three({unready_old(0), ready_old(1), unready_new(2)}, two_up) == wait);
  auto evicted = ready_old(2);
  evicted.is_terminating = true;
  CHECK(step_of_three({ready_old(0), ready_old(1), evicted}, all_up) == wait);
}

TEST_CASE("kubernetes: a rollout repairs a pod without asking only if its node is down", "[kubernetes]") {
  const std::vector pods{unready_old(0), ready_old(1), ready_old(2)};
  CHECK(step_of_three(pods, std::set{1, 2}) == rollout_step{kind::replace_broken, 0});
  CHECK(step_of_three(pods, all_up) == rollout_step{kind::replace_if_safe, 0});
  // A wrong secret looks like this, too.
  CHECK(step_of_three(pods, std::nullopt) == rollout_step{kind::replace_if_safe, 0});
  CHECK(step_of_three({unready_old(0), unready_old(1), unready_new(2)}, std::nullopt)
        == rollout_step{kind::replace_broken, 1});
}

TEST_CASE("kubernetes: ordinals, sizes and versions are read as Kubernetes and nodes write them",
          "[kubernetes]") {
  CHECK(ordinal_in("pessoa-12.pessoa.streams.svc:18881", "pessoa") == 12);
  for (const auto* other : {"pessoa-", "pessoa--1", "pessoa-2-0", "pessoa-console-1", "other-1", "pessoa"})
    CHECK_FALSE(ordinal_in(other, "pessoa").has_value());
  CHECK(parse_quantity("1.5Gi") == parse_quantity("1536Mi"));
  CHECK(parse_quantity("1.1Gi") == parse_quantity("1181116006400m"));
  CHECK(parse_quantity("1E") == parse_quantity("1e18"));
  CHECK(parse_quantity("20G") < parse_quantity("20Gi"));
  for (const auto* wrong : {"", "Gi", "20GB", "20ki", "-1Gi", "inf"})
    CHECK_FALSE(parse_quantity(wrong).has_value());
  CHECK(is_earlier_release("0.9.3", "0.10.0"));
  CHECK_FALSE(is_earlier_release("0.6.0", "0.6.2"));
  CHECK_FALSE(is_earlier_release("1.0.0", "0.7.0"));
}

TEST_CASE("an adoption names the settings that the values lack") {
  using names = std::set<std::string>;
  std::map<std::string, std::string> variables{
      {"POD_NAME", ""},
      {"PESSOA_SECRET", ""},
      {"PESSOA_TLS_NAMES", "pessoa,pessoa.$(POD_NAMESPACE),$(DOMAIN),$(DOMAIN).cluster.local"}};
  CHECK(find_dropped_settings(variables, {"start", "--new", "--join", "a,b"}, {}).empty());
  variables["PESSOA_TLS_NAMES"] += ",kafka.example.com";
  variables["PESSOA_AUTO_CREATE"] = "on";
  CHECK(find_dropped_settings(variables, {"start", "--cpus=2", "--balance", "counts"}, {"auto-create"})
        == names{"balance", "cpus", "tls-names"});
}
