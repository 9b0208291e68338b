#include "actors/archive/node_bucket.hpp"

namespace pessoa::actors {

node_bucket::node_bucket(std::unique_ptr<object_store> store, const clock& time, bucket_settings settings,
                         read_only_archive read_only)
    : settings_(settings), blocks_(settings.memory_bytes / 2, time), uploads_(settings.memory_bytes / 2),
      store_(std::move(store), counters_, time), guard_(store_, std::move(read_only)) {}

void node_bucket::close() {
  blocks_.close();
  uploads_.close();
  store_.close();
}

uint64_t node_bucket::memory_in_use() const { return blocks_.bytes_in_use() + uploads_.bytes_in_use(); }

bucket_access node_bucket::access() const {
  const std::lock_guard lock{mutex_};
  return access_;
}

void node_bucket::set_access(const bucket_access& access) {
  const std::lock_guard lock{mutex_};
  access_ = access;
}

std::map<partition_key, archive_report> node_bucket::reports() const {
  const std::lock_guard lock{mutex_};
  return reports_;
}

std::optional<archive_report> node_bucket::report_of(const partition_key& key) const {
  const std::lock_guard lock{mutex_};
  const auto found = reports_.find(key);
  return found == reports_.end() ? std::nullopt : std::optional{found->second};
}

void node_bucket::report(const partition_key& key, const archive_report& report) {
  const std::lock_guard lock{mutex_};
  if (auto& known = reports_[key]; known.epoch <= report.epoch) known = report;
}

void node_bucket::withdraw(const partition_key& key, leader_epoch epoch) {
  const std::lock_guard lock{mutex_};
  if (const auto found = reports_.find(key); found != reports_.end() && found->second.epoch == epoch)
    reports_.erase(found);
}

std::map<partition_key, kept_records> node_bucket::kept() const {
  const std::lock_guard lock{mutex_};
  return kept_;
}

void node_bucket::report_kept(const partition_key& key, std::optional<kept_records> records) {
  const std::lock_guard lock{mutex_};
  if (records)
    kept_.insert_or_assign(key, std::move(*records));
  else
    kept_.erase(key);
}

} // namespace pessoa::actors
