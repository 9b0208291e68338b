#include "actors/leader/tail_cache.hpp"

#include "tests/support/log_fixture.hpp"

#include <deque>

using namespace pessoa;
using actors::tail_cache;

namespace {

constexpr size_t any_size = 1u << 20;

// One record in each batch; the append time is the offset.
std::vector<persistence::frame_input> commit_of(int64_t begin, int64_t end) {
  std::vector<persistence::frame_input> frames;
  for (auto at = begin; at < end; ++at)
    frames.push_back({tests::make_batch(offset{at}, leader_epoch{0}), timestamp{at}});
  return frames;
}

std::string bytes_of(const std::vector<persistence::frame_input>& frames) {
  std::string out;
  for (auto& frame : frames)
    out += as_text(frame.batch);
  return out;
}

} // namespace

TEST_CASE("tail cache: a read gets exactly the batches that it asks for, or nothing", "[tail_cache]") {
  tail_cache tail;
  tail.add(commit_of(0, 2), offset{0});
  tail.add(commit_of(2, 5), offset{0});
  tail.add(commit_of(7, 8), offset{0});
  auto both = tail.read(offset{0}, offset{5}, any_size).value();
  CHECK(as_text(both.data) == bytes_of(commit_of(0, 5)));
  CHECK(both.next == offset{5});
  CHECK(both.append_time == timestamp{4});
  CHECK(as_text(tail.read(offset{0}, offset{2}, any_size).value().data) == bytes_of(commit_of(0, 2)));
  CHECK_FALSE(tail.read(offset{0}, offset{5}, both.data.size() - 1));
  for (int64_t from = 0; from < 5; ++from)
    for (auto limit = from + 1; limit <= 5; ++limit)
      CHECK(as_text(tail.read(offset{from}, offset{limit}, any_size).value().data)
            == bytes_of(commit_of(from, limit)));
  CHECK_FALSE(tail.read(offset{6}, offset{8}, any_size));
  CHECK_FALSE(tail.read(offset{7}, offset{9}, any_size));
  CHECK_FALSE(tail.read(offset{2}, offset{8}, any_size)); // a commit is missing

  tail.drop_below(offset{4});
  CHECK_FALSE(tail.read(offset{0}, offset{2}, any_size));
  CHECK(tail.read(offset{2}, offset{5}, any_size));
  tail.clear();
  CHECK_FALSE(tail.read(offset{7}, offset{8}, any_size));
}

TEST_CASE("tail cache: a read that begins or ends within a batch misses", "[tail_cache]") {
  tail_cache tail;
  tail.add({{tests::make_batch(offset{0}, leader_epoch{0}, 3), timestamp{0}}}, offset{0});
  CHECK(tail.read(offset{0}, offset{3}, any_size));
  CHECK_FALSE(tail.read(offset{1}, offset{3}, any_size));
  CHECK_FALSE(tail.read(offset{0}, offset{2}, any_size));
}

TEST_CASE("tail cache: only committed batches make room for new ones", "[tail_cache]") {
  constexpr auto full = static_cast<int64_t>(tail_cache::commits_max);
  tail_cache tail;
  const auto has = [&](int64_t at) { return tail.read(offset{at}, offset{at + 1}, any_size).has_value(); };
  for (int64_t at = 0; at <= full; ++at)
    tail.add(commit_of(at, at + 1), offset{0});
  CHECK(has(0));
  CHECK_FALSE(has(full));
  tail.add(commit_of(full + 1, full + 2), offset{1});
  CHECK_FALSE(has(0));
  CHECK(has(1));
  CHECK(has(full + 1));
}

TEST_CASE("tail cache: all leaders share one bound, and a leader that ends frees its part", "[tail_cache]") {
  auto frames = commit_of(0, 500);
  std::deque<tail_cache> tails;
  auto another_fits = [&] {
    tails.emplace_back().add(frames, offset{0});
    return tails.back().read(offset{0}, offset{500}, any_size).has_value();
  };
  for (auto left = tail_cache::total_bytes_max / bytes_of(frames).size(); left > 0; --left)
    REQUIRE(another_fits());
  CHECK_FALSE(another_fits());
  tails.pop_front();
  CHECK(another_fits());
}
