#include "node/rpc/requests.hpp"

#include <capnp/message.h>
#include <catch2/catch.hpp>

namespace {

bool takes_bundles(const pessoa::protocol::topic_bundles& bundles) {
  capnp::MallocMessageBuilder message;
  auto request = message.initRoot<pessoa::wire::JoinGroupRequest>();
  request.setGroup("g");
  request.setTopics({"a", "b", "c"});
  auto lists = request.initBundles(static_cast<unsigned>(bundles.size()));
  for (unsigned i = 0; i < lists.size(); ++i) {
    auto names = lists.init(i, static_cast<unsigned>(bundles[i].size()));
    for (unsigned k = 0; k < names.size(); ++k)
      names.set(k, bundles[i][k].c_str());
  }
  const auto read = pessoa::node::read_join_group_request(request.asReader());
  return read.ok() && read->bundles == bundles;
}

} // namespace

TEST_CASE("join request: with bundles, each topic is in exactly one", "[rpc]") {
  CHECK(takes_bundles({}));
  CHECK(takes_bundles({{"b", "a"}, {"c"}}));
  CHECK(!takes_bundles({{"a", "b"}}));
  CHECK(!takes_bundles({{"a", "b"}, {"b", "c"}}));
  CHECK(!takes_bundles({{"a", "b", "c"}, {}}));
  CHECK(!takes_bundles({{"a", "b", "c", "d"}}));
}
