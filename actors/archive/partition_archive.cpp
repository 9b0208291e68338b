#include "actors/archive/partition_archive.hpp"

namespace pessoa::actors {

void partition_archive::advance() {
  uploads.advance();
  chain.advance();
  receipts.advance();
  damage.advance();
  trim();
  sweeper.advance();
  scrub.advance();
}

std::optional<instant> partition_archive::next_deadline() const {
  auto due = chain.next_deadline();
  for (const auto next :
       {uploads.next_deadline(), receipts.next_deadline(), eviction.next_deadline(), sweeper.next_deadline(),
        scrub.next_deadline(), objects.next_deadline(), damage.next_deadline()})
    due = earlier_of(due, next);
  return due;
}

void partition_archive::trim() {
  const auto& log = context.log;
  if (chain.head() == nullptr || !log.serves) return;
  retention.advance();
  if (log.config.evicts() && !chain.tip().is_forked() && chain.head()->start <= log.bounds.log_start
      && damage.has_taken_over() && context.may_evict())
    eviction.advance();
}

bool partition_archive::may_keep_records() const {
  if (!chain.is_current() || uploads.state() == archive_report::state::uploading) return true;
  const auto& newest = chain.newest();
  return newest != nullptr
         && (!newest->blocks.empty() || newest->first < newest->number || !newest->abandoned.empty()
             || !sweeper.has_swept(*newest));
}

void partition_archive::fill(archive_report& report) const {
  report.what = uploads.state();
  report.failure = chain.failure()      ? chain.failure()
                   : uploads.failure()  ? uploads.failure()
                   : receipts.failure() ? receipts.failure()
                   : damage.failure()   ? damage.failure()
                                        : sweeper.failure();
  if (report.failure && report.what != archive_report::state::stuck)
    report.what = archive_report::state::failing;
  report.damage = objects.damage();
  report.waiting_since = uploads.waiting_since();
  if (report.waiting_since) report.waiting_bytes = chain.backlog().bytes;
  const auto& head = chain.readable();
  using state = archive_report::state;
  const bool start_waits = (head != nullptr ? head->start : offset{0}) < context.log.bounds.log_start;
  if ((report.what == state::current && (start_waits || report.waiting_since))
      || (report.what == state::local_only && start_waits && head != nullptr && head->start < head->end))
    report.what = state::waiting;
  if (head == nullptr) return;
  report.uploaded_end = head->end;
  report.saved_start = head->start;
  report.objects = static_cast<uint64_t>(protocol::object_path{*head}.size());
  report.bucket_bytes = head->total_bytes - head->removed_bytes;
  for (const auto& range : head->abandoned)
    report.abandoned_objects += static_cast<uint64_t>(range.last - range.first + 1);
}

} // namespace pessoa::actors
