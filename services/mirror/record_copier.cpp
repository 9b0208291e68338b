#include "services/mirror/record_copier.hpp"

#include "services/mirror/broker_copier.hpp"
#include "services/mirror/partition_check.hpp"
#include "services/mirror/reporter.hpp"

namespace pessoa::mirror {

namespace {

constexpr size_t checking_threads = 8;

} // namespace

record_copier::record_copier(mirror_context& mirror) : mirror_(mirror) {
  threads_.emplace_back([&mirror] { keep_reporting(mirror); });
  // Checks that wait for a bucket have threads of their own, so that its outage holds up no other partition.
  for (const auto wait : {bucket_wait::none, bucket_wait::patient})
    for (size_t i = 0; i < checking_threads; ++i)
      threads_.emplace_back([this, wait] { keep_checking(wait); });
}

record_copier::~record_copier() { mirror_.stop(); }

void record_copier::keep_checking(bucket_wait wait) {
  constexpr std::chrono::milliseconds pause{100};
  std::unique_lock lock{mirror_.mutex};
  while (!mirror_.is_stopping) {
    const auto taken = wait == bucket_wait::none ? take_unchecked() : take_deferred();
    if (taken.empty()) {
      mirror_.changed.wait_for(lock, pause);
      continue;
    }
    lock.unlock();
    check_partitions(mirror_, taken, wait);
    lock.lock();
    for (const auto& copy : taken)
      if (const auto broker = copy->next.place.leader; broker >= 0 && !brokers_.contains(broker))
        brokers_.try_emplace(broker, [this, broker] { copy_from_broker(mirror_, broker); });
  }
}

// A share of those that are due: together they need fewer calls, but they wait for each other.
std::vector<partition_copy_ptr> record_copier::take_unchecked() {
  constexpr size_t taken_max = 64;
  const auto now = std::chrono::steady_clock::now();
  std::vector<partition_copy_ptr> due;
  for (const auto& [name, partitions] : mirror_.copies)
    std::ranges::copy_if(partitions, std::back_inserter(due), [&](const partition_copy_ptr& copy) {
      return copy->phase == copy_phase::unchecked && copy->is_active() && !copy->progress.awaits_report()
             && copy->check_at <= now;
    });
  const auto count = std::min((due.size() + checking_threads - 1) / checking_threads, taken_max);
  // The longest wait first, so that those which keep failing do not starve the others.
  std::ranges::stable_sort(due, {}, &partition_copy::check_at);
  due.resize(count);
  std::ranges::stable_sort(due, {},
                           [](const auto& copy) { return std::string_view{copy->topic->info.name}; });
  for (const auto& copy : due)
    copy->phase = copy_phase::checking;
  return due;
}

// The one that has waited longest, or none. It needs no pause, because only a check without a wait defers it again.
std::vector<partition_copy_ptr> record_copier::take_deferred() {
  partition_copy_ptr first;
  for (const auto& [name, partitions] : mirror_.copies)
    for (const auto& copy : partitions)
      if (copy->deferred_at && copy->phase == copy_phase::unchecked && copy->is_active()
          && !copy->progress.awaits_report() && (!first || copy->deferred_at < first->deferred_at))
        first = copy;
  if (!first) return {};
  first->deferred_at.reset();
  first->phase = copy_phase::checking;
  return {first};
}

} // namespace pessoa::mirror
