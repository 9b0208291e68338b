// Stores and reports to the queue's coordinator. One of each is in flight.
#include "protocol/queue/dispatcher.hpp"
#include "schema/probes.hpp"

#include <algorithm>

namespace pessoa::protocol {

namespace {

constexpr size_t store_bytes = 1U << 20U;     // exceeded by the last partition only
constexpr size_t stored_partition_bytes = 64; // beside its progress and the queue's name
constexpr int64_t store_bytes_per_second = 4 << 20;
constexpr duration store_burst = std::chrono::milliseconds{100};
constexpr duration coordinator_retry_pause = std::chrono::milliseconds{25};

} // namespace

void dispatcher::store() {
  if (store_task_ != 0 || context_.now < store_at_) return;
  peer::store_progress out;
  size_t bytes = 0;
  for (; !unsent_.empty() && bytes < store_bytes; unsent_.pop_front()) {
    const auto key = unsent_.front();
    is_unsent_.erase(key);
    const auto* partition = serving(key);
    if (partition == nullptr) continue;
    out.partitions.push_back({key, partition->claim(), encode(partition->progress())});
    storing_.push_back({key, partition->claim(), partition->version()});
    sent_versions_[key] = partition->version();
    bytes += out.partitions.back().progress.size() + stored_partition_bytes + context_.group.size();
  }
  if (out.partitions.empty()) return;
  out.sequence = ++sequence_;
  store_at_ = std::max(store_at_, context_.now - store_burst)
              + duration{std::chrono::seconds{1}} * static_cast<int64_t>(bytes) / store_bytes_per_second;
  store_task_ = context_.start_task(std::nullopt, call_node{std::move(out)});
}

void dispatcher::finish_store(const task_outcome& outcome) {
  store_task_ = 0;
  const auto* checked = answer_in<peer::claims_checked>(outcome);
  if (checked != nullptr) {
    end_claims(checked->ended);
    apply(checked->settings, checked->chooser);
  } else {
    store_at_ = std::max(store_at_, context_.now + coordinator_retry_pause);
  }
  for (const auto& [key, claim, version] : std::exchange(storing_, {})) {
    auto* partition = serving(key);
    if (partition == nullptr || partition->claim() != claim) continue;
    if (checked != nullptr)
      partition->stored(version);
    else
      sent_versions_[key] = partition->stored_version();
    const auto open_before = partition->records().all().size();
    changed(key, false);
    if (partition->records().all().size() != open_before)
      available_.insert(key); // dying records have made room
  }
  answer_confirmed();
}

void dispatcher::report() {
  if (report_task_ != 0 || context_.now < report_at_) return;
  report_at_ = context_.now + report_interval;
  // The coordinator forgets a node's workers by itself, so an idle dispatcher soon falls silent.
  if (!is_idle()) active_at_ = context_.now;
  if (context_.now > active_at_ + 3 * report_interval) return;
  peer::report_workers out{self_, static_cast<int32_t>(sessions_.size()), {}};
  for (const auto& [key, partition] : partitions_)
    if (partition.claim() != 0) out.partitions.push_back({key, partition.claim()});
  report_task_ = context_.start_task(std::nullopt, call_node{std::move(out)});
}

void dispatcher::finish_report(const task_outcome& outcome) {
  const auto task = std::exchange(report_task_, 0);
  const auto* checked = answer_in<peer::claims_checked>(outcome);
  if (checked == nullptr) {
    if (reports_from_ != 0) report_at_ = context_.now + coordinator_retry_pause;
    return;
  }
  if (task >= reports_from_) reports_from_ = 0;
  end_claims(checked->ended);
  apply(checked->settings, checked->chooser);
}

void dispatcher::apply(const share_settings& settings, const letter_chooser& chooser) {
  if (settings == settings_ && chooser == context_.chooser) return;
  auto config = queue_config::parse(settings);
  if (!config) return; // a newer release's, which its feature level keeps away from this node
  const bool reads_differently = config->read_committed != context_.config.read_committed;
  settings_ = settings;
  context_.chooser = chooser;
  context_.config = std::move(*config);
  for (auto& [key, partition] : partitions_) {
    if (reads_differently) partition.forget_batches();
    changed(key);
  }
}

void dispatcher::end_claims(const std::vector<int64_t>& ended) {
  if (ended.empty()) return;
  const std::set<int64_t> claims{ended.begin(), ended.end()};
  std::vector<std::pair<partition_key, queue_cluster::leadership>> lost;
  for (const auto& [key, partition] : partitions_)
    if (claims.contains(partition.claim())) lost.emplace_back(key, partition.leadership());
  for (const auto& [key, led] : lost) {
    PESSOA_PROBE("queue_claim_ended");
    drop(key);
    if (is_wanted(key)) add_partition(key, led);
  }
}

bool dispatcher::is_idle() const {
  return sessions_.empty() && requests_.empty()
         && std::ranges::all_of(partitions_, [](const auto& entry) { return entry.second.is_at_rest(); });
}

bool dispatcher::is_finished() const {
  const duration idle_max = partitions_.empty() ? duration{5 * report_interval} : std::chrono::minutes{5};
  return context_.now >= active_at_ + idle_max && is_idle();
}

} // namespace pessoa::protocol
