#include "node/peer/delivery_gate.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;

TEST_CASE("delivery gate: messages wait for their generation, and end with it", "[peer]") {
  std::vector<std::shared_ptr<actors::peer_word>> words;
  const node::word_function deliver = [&](auto word) { words.push_back(std::move(word)); };
  node::delivery_gate gate{deliver};
  const auto pass = [&](int64_t number) {
    peer::replica_fetch message;
    message.from = offset{number};
    const auto charge = std::make_shared<int>();
    gate.pass(peer::replica_message{message}, charge);
    return std::weak_ptr{charge};
  };
  const auto held = pass(0);
  CHECK(words.empty());
  CHECK_FALSE(held.expired());

  const actors::peer_identity from{node_id{2}, 7, 3};
  gate.open(from);
  pass(1);
  gate.close();
  CHECK(pass(2).expired());
  REQUIRE(words.size() == 2);
  for (size_t i = 0; i < words.size(); ++i) {
    CHECK(words[i]->from == from);
    CHECK(std::get<peer::replica_fetch>(std::get<peer::replica_message>(words[i]->what)).from.value()
          == static_cast<int64_t>(i));
  }
}
