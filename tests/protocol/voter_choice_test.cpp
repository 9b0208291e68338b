// The choice of voters on the metadata log.
#include "protocol/raft/voter_choice.hpp"

#include "tests/protocol/raft_cluster.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::test;

namespace {

using chosen = std::optional<std::vector<voter>>;

chosen better(const std::vector<int>& now, const std::vector<int>& ready, const std::vector<int>& gone = {}) {
  return better_voters(voters_of(now), {voters_of(ready), voters_of(gone)});
}

} // namespace

TEST_CASE("voters: their number is odd and follows the nodes", "[protocol][raft]") {
  CHECK(better({1}, {1}) == std::nullopt);
  CHECK(better({1}, {1, 2}) == std::nullopt);
  CHECK(better({1}, {1, 2, 3}) == chosen{voters_of({1, 2, 3})});
  CHECK(better({2}, {1, 2, 3, 4}) == chosen{voters_of({1, 2, 3})});
  CHECK(better({1, 2, 3}, {1, 2, 3, 4, 5, 6}) == std::nullopt);
  CHECK(better({2, 3, 4}, {1, 2, 3, 4, 5, 6, 7}) == chosen{voters_of({1, 2, 3, 4, 5})});
  CHECK(better({1, 2, 3, 4, 5}, {1, 2, 3}) == std::nullopt);
}

TEST_CASE("voters: one that is gone is replaced, one that is away is not", "[protocol][raft]") {
  CHECK(better({1, 2, 3}, {2, 3, 4}) == std::nullopt);
  CHECK(better({1, 2, 3}, {2, 3, 4}, {1}) == chosen{voters_of({2, 3, 4})});
  CHECK(better({1, 2, 3}, {2, 3}, {1}) == std::nullopt);
}

TEST_CASE("voters: the living are a majority of old and new", "[protocol][raft]") {
  CHECK(better({1, 2, 3}, {3, 4, 5}, {1, 2}) == std::nullopt);
  CHECK(better({1, 2, 3, 4, 5}, {3, 4, 5, 6}, {1, 2}) == chosen{voters_of({1, 3, 4, 5, 6})});
}

TEST_CASE("voters: they spread over racks, and the controller keeps its vote", "[protocol][raft]") {
  voter_candidates candidates{voters_of({1, 2, 3, 4}), {}};
  for (int id = 1; id <= 9; ++id)
    candidates.racks[node_id{id}] = "site " + std::to_string((id - 1) / 2 % 3);
  candidates.controller = node_id{1};
  CHECK(better_voters(voters_of({1, 2, 3}), candidates) == std::nullopt); // two sites
  candidates.ready = voters_of({1, 2, 3, 4, 5, 6});
  CHECK(better_voters(voters_of({1, 2, 3}), candidates) == chosen{voters_of({1, 3, 5})});
  CHECK(better_voters(voters_of({1, 3, 5}), candidates) == std::nullopt);
  candidates.ready = voters_of({1, 2, 3, 4, 5, 6, 7, 8, 9});
  CHECK(better_voters(voters_of({1, 2, 3, 5, 7}), candidates) == chosen{voters_of({1, 3, 4, 5, 7})});
  CHECK(better_voters(voters_of({1, 3, 4, 5, 7}), candidates) == std::nullopt);
}

TEST_CASE("voters: the founder of an old log is known by its number alone", "[protocol][raft]") {
  CHECK(better_voters({{node_id{1}, {}}}, {voters_of({1, 2, 3}), {}}) == chosen{voters_of({1, 2, 3})});
}
