#include "client/worker/cluster_access.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

constexpr duration step_interval_max = std::chrono::milliseconds{100};
constexpr duration trouble_check_interval = std::chrono::seconds{3};
constexpr size_t slice_records = 1000;

} // namespace

cluster_access::cluster_access(std::shared_ptr<engine> core, client_config config)
    : core_(std::move(core)), consumer_(core_, std::make_shared<consumer_engine>(core_, std::move(config))) {}

step_end cluster_access::yield(duration at_most) {
  step_within(at_most);
  return {};
}

routine<void> cluster_access::sleep(duration time) {
  for (const auto until = now() + time; now() < until;)
    PESSOA_AWAIT_CHECK(yield(until - now()));
  co_return result<void>{};
}

std::function<void()> cluster_access::waker() const {
  return [weak = std::weak_ptr{consumer_.shared()}] {
    if (const auto consumer = weak.lock()) consumer->changed();
  };
}

void cluster_access::begin_step() {
  seen_changes_ = consumer_->changes();
  wait_max_ = step_interval_max;
}

void cluster_access::wait() {
  if (wait_max_ > duration::zero()) consumer_->wait_for_change(seen_changes_, wait_max_);
}

std::optional<std::string> cluster_access::take_trouble() {
  if (!noted_troubles_.empty()) {
    auto first = std::move(noted_troubles_.front());
    noted_troubles_.erase(noted_troubles_.begin());
    return first;
  }
  if (now() < check_trouble_at_) return std::nullopt;
  check_trouble_at_ = now() + trouble_check_interval;
  const auto troubles = consumer_->troubles();
  const auto trouble = troubles.empty() || assigned_.empty() ? std::string{} : troubles.back();
  if (trouble.empty()) told_trouble_.clear();
  if (std::exchange(seen_trouble_, trouble) != trouble || trouble == told_trouble_) return std::nullopt;
  return told_trouble_ = trouble;
}

// -- reading ---

partition_reader::partition_reader(cluster_access& cluster, topic_partition at, topic_id topic,
                                   const reader_position& from)
    : cluster_(cluster), at_(std::move(at)), taken_end_(std::max<int64_t>(from.offset, 0)) {
  const bool is_new = cluster_.assigned_.emplace(at_, topic).second;
  PESSOA_ASSERT(is_new, to_string(at_));
  assign();
  (from.offset < 0 ? cluster_.consumer_->seek(at_, at_start{})
                   : cluster_.consumer_->seek(at_, from.offset, from.epoch, from.deletions))
      .value();
}

partition_reader::~partition_reader() {
  cluster_.assigned_.erase(at_);
  assign();
}

void partition_reader::assign() {
  cluster_.consumer_->assign({cluster_.assigned_.begin(), cluster_.assigned_.end()});
}

result<partition_reader::slice> partition_reader::read() {
  std::vector<received> entries;
  std::vector<std::shared_ptr<const void>> owners;
  bool has_met_compaction = false;
  // A report ends the call, so that no later error can hide it.
  while (entries.empty() && !fetched_.gap && !fetched_.missed) {
    if (!chunk_) {
      PESSOA_TRY(fetched_, cluster_.consumer_->take_from(at_));
      const auto next = fetched_.data ? fetched_.data->from : fetched_.position.value_or(taken_end_);
      has_met_compaction = has_met_compaction || next > taken_end_;
      taken_end_ = fetched_.position.value_or(taken_end_);
      if (!fetched_.data) break;
      chunk_.emplace(*std::exchange(fetched_.data, std::nullopt));
    }
    entries.reserve(slice_records);
    PESSOA_CHECK(chunk_->read(slice_records, entries, owners));
    has_met_compaction = chunk_->take_compaction() || has_met_compaction;
    if (chunk_->done()) chunk_.reset();
  }
  return slice{{std::move(entries), std::move(owners)},       chunk_ ? chunk_->position() : fetched_.position,
               chunk_ ? std::nullopt : fetched_.at_end_as_of, std::exchange(fetched_.gap, std::nullopt),
               std::exchange(fetched_.missed, std::nullopt),  has_met_compaction};
}

void partition_reader::pause(bool paused) {
  // It fails only after the cluster's end, which the next read reports.
  if (std::exchange(paused_, paused) != paused) static_cast<void>(cluster_.consumer_->pause(at_, paused));
}

bool is_permanent(const error& e) {
  constexpr ec permanent[] = {ec::invalid_topic_name,
                              ec::invalid_config,
                              ec::invalid_partitions,
                              ec::invalid_replication_factor,
                              ec::invalid_record,
                              ec::invalid_timestamp,
                              ec::message_too_large,
                              ec::unsupported_version,
                              ec::unsupported_compression,
                              ec::unknown_topic,
                              ec::unknown_topic_id,
                              ec::wrong_cluster,
                              ec::denied,
                              ec::topic_denied,
                              ec::topic_owned,
                              ec::group_denied,
                              ec::transactional_id_denied,
                              ec::invalid_transaction_timeout};
  return std::ranges::find(permanent, e.code) != std::end(permanent);
}

} // namespace pessoa::client
