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
