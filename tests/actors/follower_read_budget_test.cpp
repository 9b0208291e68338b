#include "actors/follower_read_budget.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using pessoa::actors::follower_read_budget;

TEST_CASE("follower reads: they take turns, and the bytes return when the batches are dropped",
          "[replication]") {
  follower_read_budget budget{100};
  const node_id slow{2}, other{3};
  auto queued =
      follower_read_budget::attach(bytes::take(std::vector<uint8_t>(70)), budget.try_take(slow, 100));
  std::vector<follower_read_budget::ticket> admitted;
  for (const size_t size : {60, 10, 500})
    budget.take(slow, size, [&](auto room) { admitted.push_back(std::move(room)); });
  CHECK(admitted.empty());
  CHECK_FALSE(budget.try_take(slow, 1));
  CHECK(budget.try_take_first(slow, 80));
  CHECK_FALSE(budget.try_take_first(slow, 81));
  CHECK(budget.try_take(other, 100));

  queued = {};
  CHECK(admitted.size() == 2);
  std::exchange(admitted, {}).clear();
  CHECK(admitted.size() == 1); // alone, a read of any size fits
}

TEST_CASE("follower reads: many that are given up at once are all released", "[replication]") {
  follower_read_budget budget{1};
  auto first = budget.try_take(node_id{2}, 1);
  size_t admitted = 0;
  for (int i = 0; i < 100'000; ++i)
    budget.take(node_id{2}, 1, [&](const auto&) { ++admitted; });
  first.reset();
  CHECK(admitted == 100'000);
  CHECK(budget.try_take(node_id{2}, 1));
}
