#include "kafka/handlers/read_ahead.hpp"

#include "schema/probes.hpp"

#include <algorithm>
#include <utility>

namespace pessoa::kafka {

namespace {

// Smaller responses are read in less time than their round trip takes.
constexpr size_t response_bytes_min = 256u << 10;
// A consumer that takes longer gains nothing, and would hold the memory.
constexpr duration lifetime = std::chrono::seconds{1};
// After a wrong guess: some clients ask in another order.
constexpr int responses_skipped = 32;

} // namespace

read_ahead::~read_ahead() noexcept = default;

void read_ahead::begin(const std::vector<partition_read>& answered, const fetch_bounds& bounds) {
  if (reads_.size() * 2 > begun_) responses_to_skip_ = responses_skipped;
  reads_.clear();
  begun_ = 0;
  size_t bytes = 0;
  int64_t offsets = 0;
  was_cold_ = false;
  for (const auto& read : answered) {
    if (read.got.batches.empty()) continue;
    bytes += read.got.batches.size();
    offsets += read.got.next - read.from;
    was_cold_ = was_cold_ || read.got.cold;
  }
  if (offsets > 0) bytes_per_offset_ = static_cast<double>(bytes) / static_cast<double>(offsets);
  if (responses_to_skip_ > 0) return void(--responses_to_skip_);
  if (bytes < std::min(response_bytes_min, bounds.bytes_max) || !to_.has_spare_reply_memory()) return;
  auto room = bounds.bytes_max;
  size_t expected = 0;
  for (const bool had_turn : {false, true}) {
    for (const auto& read : answered) {
      if (room == 0 || expected >= bounds.bytes_enough) break;
      if (read.got.batches.empty() == had_turn || !read.has_data() || read.got.next >= read.end()) continue;
      const auto wanted = std::min(read.bytes_max, bounds.bytes_max);
      if (wanted > 0 && wanted <= room) begin_one(read, wanted);
      room -= std::min(room, wanted);
      expected += expected_bytes(read, read.got.next);
    }
  }
  begun_ = reads_.size();
  if (begun_ == 0) return;
  expires_ = to_.time().now() + lifetime;
  if (!std::exchange(expiry_pending_, true)) expiry_ = expire().eagerlyEvaluate(nullptr);
}

// One timer serves all responses of a second.
kj::Promise<void> read_ahead::expire() {
  return to_.after(expires_ - to_.time().now()).then([this, due = expires_]() -> kj::Promise<void> {
    if (expires_ > due) return expire();
    expiry_pending_ = false;
    if (!reads_.empty()) responses_to_skip_ = responses_skipped;
    reads_.clear();
    return kj::READY_NOW;
  });
}

size_t read_ahead::expected_bytes(const partition_read& read, offset from) const {
  if (bytes_per_offset_ == 0) return read.bytes_max;
  const auto there = static_cast<double>(read.end() - from) * bytes_per_offset_;
  return static_cast<size_t>(std::clamp(there, 0.0, static_cast<double>(read.bytes_max)));
}

void read_ahead::begin_one(const partition_read& answered, size_t bytes_max) {
  const partition_key key{answered.topic, answered.partition};
  const auto offsets = to_.readable_offsets(key);
  if (!offsets || reads_.contains(key)) return;
  auto command = answered.command(bytes_max, to_.time().now());
  const auto from = command->from = answered.got.next;
  command->known_epoch = offsets->epoch;
  auto outcome = to_.fetch(key.topic, key.index, std::move(command)).eagerlyEvaluate(nullptr);
  reads_.emplace(key, early_read{from, answered.committed, offsets->epoch, kj::mv(outcome)});
}

bool read_ahead::has_read(const partition_read& wanted) const {
  const auto found = reads_.find({wanted.topic, wanted.partition});
  if (found == reads_.end()) return false;
  const auto& early = found->second;
  return early.from == wanted.from && early.committed == wanted.committed
         && early.epoch == wanted.published_in;
}

std::optional<kj::Promise<result<actors::fetched>>> read_ahead::take(const partition_read& wanted) {
  if (!has_read(wanted)) return std::nullopt;
  PESSOA_PROBE("read_ahead_used");
  return std::move(reads_.extract(partition_key{wanted.topic, wanted.partition}).mapped().outcome);
}

} // namespace pessoa::kafka
