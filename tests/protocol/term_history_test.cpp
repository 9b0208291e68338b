// Whether two metadata logs have committed different records.
#include "protocol/metadata/term_history.hpp"

#include <catch2/catch.hpp>

using namespace pessoa;
using namespace pessoa::protocol;

namespace {

peer::term_start term_at(int64_t index, uint64_t nonce) { return {metadata_index{index}, nonce}; }

// It is in term 5, and has applied record 25 of the term with nonce 2.
own_history node() {
  return {leader_epoch{5}, {metadata_index{25}, 2}, term_history{{term_at(3, 1), term_at(20, 2)}}};
}

peer::leader_history leader(int32_t term, std::vector<peer::term_start> terms, int64_t last,
                            int64_t committed) {
  return {leader_epoch{term}, std::move(terms), metadata_index{last}, metadata_index{committed}};
}

} // namespace

TEST_CASE("term history: a current leader must have the position that the node has acted on", "[protocol]") {
  CHECK_FALSE(has_diverged(node(), leader(6, {term_at(3, 1), term_at(20, 2), term_at(26, 3)}, 30, 0)));
  CHECK_FALSE(has_diverged(node(), leader(5, {term_at(3, 1), term_at(20, 2)}, 25, 25)));
  CHECK(has_diverged(node(), leader(6, {term_at(3, 1), term_at(20, 2), term_at(25, 3)}, 30, 0)));
  CHECK(has_diverged(node(), leader(6, {term_at(3, 1), term_at(20, 2)}, 24, 0)));
  CHECK(
      has_diverged(node(), leader(5, {term_at(3, 1), term_at(20, 9)}, 30, 30))); // the same term, begun twice
  CHECK(has_diverged(node(), leader(6, {}, 30, 30)));
}

TEST_CASE("term history: a deposed leader has diverged only if it has committed other records",
          "[protocol]") {
  CHECK_FALSE(has_diverged(node(), leader(4, {term_at(3, 1)}, 28, 19)));
  CHECK(has_diverged(node(), leader(4, {term_at(3, 1), term_at(10, 9)}, 12, 12)));
  CHECK(has_diverged(node(), leader(4, {term_at(3, 1), term_at(10, 9)}, 40, 40)));
  auto emptied = node();
  emptied.log = {};
  CHECK_FALSE(has_diverged(emptied, leader(4, {term_at(3, 1)}, 28, 19)));
}

TEST_CASE("term history: a node without a position, or with one before all remembered terms, passes",
          "[protocol]") {
  CHECK_FALSE(has_diverged({leader_epoch{5}, {}, {}}, leader(6, {term_at(3, 9)}, 30, 30)));
  term_history long_one;
  for (int64_t i = 0; i < 1500; ++i)
    long_one.add(term_at(100 + i, 7));
  CHECK(long_one.terms().size() == term_history::terms_max);
  CHECK_FALSE(has_diverged(node(), leader(2000, long_one.terms(), 2000, 2000)));
}

TEST_CASE("term history: a diverged node that is no voter says which snapshot must be the newest",
          "[protocol]") {
  CHECK_THAT(explain_divergence("record 7 is missing", false), Catch::Contains("the newest is a voter's"));
  CHECK_THAT(explain_divergence("record 7 is missing", true), Catch::Contains("record 7 is missing")
                                                                  && Catch::Contains("pessoa recover")
                                                                  && !Catch::Contains("voter"));
}
