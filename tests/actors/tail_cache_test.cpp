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

TEST_CASE("tail cache: a read gets exactly the whole commits that it asks for, or nothing", "[tail_cache]") {
  tail_cache tail;
  tail.add(commit_of(0, 2));
  tail.add(commit_of(2, 5));
  tail.add(commit_of(7, 8));
  auto both = tail.read(offset{0}, offset{5}, any_size).value();
  CHECK(as_text(both.data) == bytes_of(commit_of(0, 5)));
  CHECK(both.next == offset{5});
  CHECK(both.append_time == timestamp{4});
  CHECK(as_text(tail.read(offset{0}, offset{2}, any_size).value().data) == bytes_of(commit_of(0, 2)));
  CHECK_FALSE(tail.read(offset{0}, offset{5}, both.data.size() - 1));
  CHECK_FALSE(tail.read(offset{0}, offset{4}, any_size)); // offset 4 is not committed
  CHECK_FALSE(tail.read(offset{1}, offset{5}, any_size));
  CHECK_FALSE(tail.read(offset{2}, offset{8}, any_size)); // a commit is missing

  tail.drop_below(offset{4});
  CHECK_FALSE(tail.read(offset{0}, offset{2}, any_size));
  CHECK(tail.read(offset{2}, offset{5}, any_size));
  tail.clear();
  CHECK_FALSE(tail.read(offset{7}, offset{8}, any_size));
}

TEST_CASE("tail cache: all leaders share one bound, and a leader that ends frees its part", "[tail_cache]") {
  auto frames = commit_of(0, 500);
  std::deque<tail_cache> tails;
  auto another_fits = [&] {
    tails.emplace_back().add(frames);
    return tails.back().read(offset{0}, offset{500}, any_size).has_value();
  };
  for (auto left = tail_cache::total_bytes_max / bytes_of(frames).size(); left > 0; --left)
    REQUIRE(another_fits());
  CHECK_FALSE(another_fits());
  tails.pop_front();
  CHECK(another_fits());
}
