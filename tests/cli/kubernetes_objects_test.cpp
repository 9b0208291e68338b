#include "tools/kubernetes/objects.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::kubernetes;
using program::json;

namespace {

json object(std::string text) {
  std::ranges::replace(text, '\'', '"');
  return json_io::parse<json>(text);
}

} // namespace

TEST_CASE("kubernetes: only the fields that an earlier revision has added are removed", "[kubernetes]") {
  const auto earlier =
      object(R"({'annotations': {'role': 'a'}, 'nodeSelector': {'disk': 'ssd'}, 'tolerations': [{'key': 'k'}],
    'volumes': [{'name': 'login', 'secret': {'secretName': 's', 'optional': true}}],
    'containers': [{'name': 'pessoa', 'resources': {'limits': {'memory': '1Gi'}}, 'env': [{'name': 'HOME'}, {'name': 'EXTERNAL_HOST'}]}],
    'initContainers': [{'name': 'rack'}]})");
  const auto wanted = object(R"({'volumes': [{'name': 'login', 'secret': {'secretName': 's'}}],
    'containers': [{'name': 'pessoa', 'resources': {}, 'env': [{'name': 'HOME'}]}]})");
  auto live = object(
      R"({'annotations': {'role': 'a', 'restartedAt': 'noon'}, 'nodeSelector': {'disk': 'ssd'}, 'tolerations': [{'key': 'k'}],
    'volumes': [{'name': 'login', 'secret': {'secretName': 's', 'optional': true, 'defaultMode': 288}}],
    'containers': [{'name': 'pessoa', 'resources': {'limits': {'memory': '1Gi'}},
                    'env': [{'name': 'EXTERNAL_HOST'}, {'name': 'HOME'}, {'name': 'PATCHED_IN'}]}, {'name': 'sidecar'}],
    'initContainers': [{'name': 'rack', 'imagePullPolicy': 'Always'}], 'dnsPolicy': 'ClusterFirst'})");
  const auto cleaned = object(R"({'annotations': {'restartedAt': 'noon'},
    'volumes': [{'name': 'login', 'secret': {'secretName': 's', 'defaultMode': 288}}],
    'containers': [{'name': 'pessoa', 'resources': {}, 'env': [{'name': 'HOME'}, {'name': 'PATCHED_IN'}]}, {'name': 'sidecar'}],
    'dnsPolicy': 'ClusterFirst'})");
  auto untouched = live;
  remove_stale_fields(untouched, earlier, earlier);
  CHECK(untouched == live);
  remove_stale_fields(live, earlier, wanted);
  CHECK(program::print(live) == program::print(cleaned));
}

TEST_CASE("kubernetes: stale elements go from lists with any merge key", "[kubernetes]") {
  const auto cleaned = [](const std::string& list, const std::string& earlier, const std::string& wanted,
                          const std::string& live) {
    const auto with = [&list](const std::string& elements) {
      return object("{'" + list + "': [" + elements + "]}");
    };
    auto out = with(live);
    remove_stale_fields(out, with(earlier), with(wanted));
    return out == with(wanted);
  };
  const std::string
      spread = "topologySpreadConstraints",
      rack = "{'topologyKey': 'rack'}",
      soft = "{'topologyKey': 'zone', 'whenUnsatisfiable': 'ScheduleAnyway'}",
      hard = "{'topologyKey': 'zone', 'whenUnsatisfiable': 'DoNotSchedule'}",
      keyed = "{'topologyKey': 'zone', 'whenUnsatisfiable': 'ScheduleAnyway', 'matchLabelKeys': ['a']}";
  CHECK(cleaned(spread, rack, soft, soft + ',' + rack));
  CHECK(cleaned(spread, keyed, soft, keyed));
  CHECK(cleaned(spread, hard, soft, soft));
  CHECK(cleaned(spread, hard + ',' + soft, soft, hard + ',' + soft));
  CHECK(cleaned(spread, hard + ',' + soft, hard + ',' + soft, hard + ',' + soft));
  for (const auto& [list, key] :
       {std::pair{"volumeMounts", "mountPath"}, {"ports", "containerPort"}, {"ports", "port"}}) {
    const auto at = [key](char place) { return std::string{"{'name': 'a', '"} + key + "': " + place + '}'; };
    CHECK(cleaned(list, at('1'), at('2'), at('2') + ',' + at('1')));
  }
}

TEST_CASE("kubernetes: a secret is made only for nodes that cannot have one", "[kubernetes]") {
  using enum nodes_secret;
  const auto pod = [](const std::string& volume, const std::string& phase) {
    return object("{'spec': {'volumes': [{'name': '" + volume + "'}]}, 'status': {'phase': '" + phase
                  + "'}}");
  };
  const auto made_at = [](const std::string& time) {
    return object("{'metadata': {'creationTimestamp': '2027-01-01T" + time + "Z'}}");
  };
  auto open = made_at("10:00:00"), secured = open;
  open["spec"]["template"] = pod("tmp", "");
  secured["spec"]["template"] = pod("secret", "");
  const std::vector<json> kept(1, made_at("09:00:00")), fresh(1, made_at("10:00:00"));

  CHECK(find_secret_before_apply(json{}, {}) == none);
  CHECK(find_secret_before_apply(json{}, kept) == unknown);
  CHECK(find_secret_before_apply(open, kept) == none);
  CHECK(find_secret_before_apply(secured, fresh) == mounted);

  const auto after_apply = [&secured](const std::vector<json>& claims, const json& one_pod,
                                      bool has_rolled_out) {
    return find_secret_after_apply(secured, claims, std::vector<json>(1, one_pod), has_rolled_out);
  };
  CHECK(after_apply(fresh, pod("secret", "Pending"), false) == none);
  CHECK(after_apply(kept, pod("secret", "Pending"), false) == unknown);
  CHECK(after_apply(fresh, pod("secret", "Pending"), true) == unknown);
  CHECK(after_apply(fresh, pod("secret", "Running"), false) == mounted);
  CHECK(after_apply(kept, pod("tmp", "Running"), true) == none);
}

TEST_CASE("kubernetes: an adoption names the values and the parts that the pods would lose", "[kubernetes]") {
  using texts = std::vector<std::string>;
  const auto live = object(
      R"({'nodeSelector': {'disk': 'ssd'}, 'tolerations': [{'key': 'b'}], 'volumes': [{'name': 'extra'}],
    'containers': [{'name': 'pessoa', 'resources': {'requests': {'cpu': '2', 'memory': '1Gi'}}, 'envFrom': [{'configMapRef': {'name': 'm'}}],
                    'env': [{'name': 'POD_NAMESPACE'}, {'name': 'PESSOA_RACK'}, {'name': 'AWS_REGION'}]}]})");
  const auto bare = object(
      "{'containers': [{'name': 'pessoa', 'resources': {'requests': {'cpu': '1', 'memory': '1Gi'}}}]}");
  CHECK(find_missing_values(live, bare)
        == texts{"resources: {'requests':{'cpu':'2','memory':'1Gi'}}",
                 "envFrom: [{'configMapRef':{'name':'m'}}]", "nodeSelector: {'disk':'ssd'}",
                 "tolerations: [{'key':'b'}]"});
  CHECK(find_foreign_parts(live, bare) == texts{"the volume extra", "the variable AWS_REGION"});
  const auto enough =
      object(R"({'nodeSelector': {'os': 'linux', 'disk': 'ssd'}, 'tolerations': [{'key': 'a'}, {'key': 'b'}],
    'containers': [{'name': 'pessoa', 'resources': {'requests': {'cpu': 2, 'memory': '1024Mi'}}, 'envFrom': [{'configMapRef': {'name': 'm'}}]}]})");
  CHECK(find_missing_values(live, enough).empty());
  const auto labelled = object("{'labels': {'app.kubernetes.io/name': 'pessoa', 'team': 'data'}}");
  CHECK(find_missing_metadata(labelled, object("{}")) == texts{"podLabels: {'team':'data'}"});
  CHECK(find_missing_metadata(labelled, labelled).empty());
  CHECK_FALSE(find_missing_values(
                  object("{'containers': [{'name': 'pessoa', 'resources': {'limits': {'cpu': '600m'}}}]}"),
                  object("{'containers': [{'name': 'pessoa', 'resources': {'limits': {'cpu': '1'}}}]}"))
                  .empty());
}

TEST_CASE("kubernetes: a list goes on behind an empty page", "[kubernetes]") {
  const auto with_last_page = [](const std::string& last) {
    return has_any_item([&last](const std::string& token) -> client::result<json> {
             return object(token == "next" ? last : "{'items': [], 'metadata': {'continue': 'next'}}");
           })
        .value();
  };
  CHECK(with_last_page("{'items': [{}]}"));
  CHECK_FALSE(with_last_page("{'items': []}"));
}
