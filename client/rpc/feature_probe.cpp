#include "client/rpc/feature_probe.hpp"

#include "client/cluster_state.hpp"
#include "client/rpc/wire_words.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::client {

namespace {

// For nodes up to release 0.5, whose metadata lacks the level. retrySelectedLetters checks the level first, and then refuses a
// request without a queue before it looks at any right or partition.
kj::Promise<result<bool>> probe_for_level_4(link& at) {
  auto consumer = at.session().consumerRequest().send().getConsumer();
  return consumer.retrySelectedLettersRequest().send().then(
      [](auto&& answer) -> kj::Promise<result<bool>> {
        if (!answer.hasError()) return result<bool>{true};
        const auto why = error_of(answer.getError());
        return why.code == ec::invalid_argument ? result<bool>{true} : result<bool>{why};
      },
      [address = at.address()](kj::Exception&& e) -> kj::Promise<result<bool>> {
        if (e.getType() != kj::Exception::Type::UNIMPLEMENTED) return kj::mv(e);
        return result<bool>{ec::unsupported_version, "the node at " + address + " runs an earlier release"};
      });
}

result<bool> check_level_4(wire::Metadata::Reader metadata) {
  if (metadata.getFeatureLevel() >= feature_level_4) return true;
  std::vector<node_id> older;
  for (const auto node : metadata.getNodes())
    if (node.getFeatureLevel() < feature_level_4) older.emplace_back(node.getId());
  return feature_level_missing(older);
}

} // namespace

kj::Promise<result<bool>> require_feature_level_4(engine& core) {
  return core.ask<bool>("asking for the cluster's feature level", engine::repeat::always, [](link& at) {
    auto request = at.session().metadataRequest();
    request.initRequest();
    return request.send().then([&at](auto&& answer) -> kj::Promise<result<bool>> {
      if (answer.hasError()) return result<bool>{error_of(answer.getError())};
      if (answer.getMetadata().getFeatureLevel() < 0) return probe_for_level_4(at);
      return check_level_4(answer.getMetadata());
    });
  });
}

result<bool> has_feature_level_4(const cluster& of) {
  auto found = of.internals()->wait<bool>([](engine& core) { return require_feature_level_4(core); });
  if (!found && found.error().code == ec::unsupported_version) return false;
  return found;
}

} // namespace pessoa::client
