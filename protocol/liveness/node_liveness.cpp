#include "protocol/liveness/node_liveness.hpp"

#include "schema/base/assert.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

std::string in_words(duration d) {
  auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(d).count();
  return ms % 1000 == 0 ? std::to_string(ms / 1000) + " s" : std::to_string(ms) + " ms";
}

} // namespace

std::vector<liveness_change> node_liveness::linked(const node_life& life, uint64_t generation) {
  PESSOA_ASSERT(generation > generation_, generation, generation_);
  std::vector<liveness_change> out;
  if (is_up() && life != life_)
    if (auto end = ended("another process has replaced it")) out.push_back(std::move(*end));
  state_ = state::up;
  life_ = life;
  generation_ = generation;
  whole_ = true;
  silence_ = incomplete_ = duration{0};
  out.push_back({life_, generation_, true, {}});
  return out;
}

std::optional<liveness_change> node_liveness::ended(std::string why) {
  whole_ = false;
  if (state_ == state::down) return std::nullopt;
  state_ = state::down;
  return liveness_change{life_, generation_, false, std::move(why)};
}

std::optional<liveness_change> node_liveness::look(instant now) {
  PESSOA_ASSERT(now >= looked_);
  // A late call means that this process was paused, so not all of the time counts as silence.
  auto passed = std::min<duration>(now - looked_, settings_.heartbeat * 3 / 2);
  looked_ = now;
  silence_ += passed;
  incomplete_ = whole_ ? duration{0} : incomplete_ + passed;
  if (state_ == state::down) return std::nullopt;
  if (silence_ >= settings_.lease) return ended("no heartbeat for " + in_words(settings_.lease));
  if (incomplete_ >= settings_.half_open)
    return ended("it answers, but for " + in_words(settings_.half_open)
                 + " there was no link in both directions: can it reach this node?");
  return std::nullopt;
}

} // namespace pessoa::protocol
