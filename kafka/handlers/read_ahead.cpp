#include "kafka/handlers/read_ahead.hpp"

#include "schema/probes.hpp"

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

void read_ahead::begin(const std::vector<partition_read>& answered, size_t bytes_max) {
  if (reads_.size() * 2 > begun_) responses_to_skip_ = responses_skipped;
  reads_.clear();
  begun_ = 0;
  if (responses_to_skip_ > 0) return void(--responses_to_skip_);
  size_t bytes = 0;
  for (const auto& read : answered)
    bytes += read.got.batches.size();
  if (bytes < std::min(response_bytes_min, bytes_max) || !to_.has_spare_reply_memory()) return;
  auto room = bytes_max;
  for (const bool had_turn : {false, true}) {
    for (const auto& read : answered) {
      if (read.got.batches.empty() == had_turn || !read.has_data() || read.got.next >= read.end()) continue;
      const auto wanted = std::min(read.bytes_max, bytes_max);
      if (wanted > 0 && wanted <= room) begin_one(read, wanted);
      room -= std::min(room, wanted);
    }
  }
  begun_ = reads_.size();
  if (begun_ == 0) return;
  expiry_ = to_.after(lifetime)
                .then([this] {
                  if (!reads_.empty()) responses_to_skip_ = responses_skipped;
                  reads_.clear();
                })
                .eagerlyEvaluate(nullptr);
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

std::optional<kj::Promise<result<actors::fetched>>> read_ahead::take(const partition_read& wanted) {
  const auto found = reads_.find({wanted.topic, wanted.partition});
  if (found == reads_.end()) return std::nullopt;
  const auto& early = found->second;
  if (early.from != wanted.from || early.committed != wanted.committed || early.epoch != wanted.published_in)
    return std::nullopt;
  PESSOA_PROBE("read_ahead_used");
  return std::move(reads_.extract(found).mapped().outcome);
}

} // namespace pessoa::kafka
