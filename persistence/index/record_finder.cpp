#include "persistence/index/record_finder.hpp"

#include <algorithm>

namespace pessoa::persistence {

result<std::shared_ptr<const partition_log>> hold_log(const indexed_log& log) {
  if (auto held = log.lock()) return held;
  return error{ec::not_leader, "the partition is changing its leader"};
}

bool is_aborted(const std::vector<aborted_range>& ranges, producer_id producer, offset at) {
  return std::ranges::any_of(ranges, [&](const aborted_range& range) {
    return range.producer == producer && range.first <= at && at < range.marker;
  });
}

result<std::optional<record_finder::found_record>> record_finder::find(offset at) {
  const std::optional<found_record> gone;
  if (at < batch_.first || at >= batch_.next) {
    PESSOA_TRY(const auto log, hold_log(log_));
    auto read = log->read_with_aborted(at, log->log_end(), 1);
    if (at < log->log_start()) return gone;
    PESSOA_CHECK(read);
    if (read->data.empty()) return error{ec::not_leader, "the log was truncated"};
    batch_ = std::move(*read);
    reader_.reset();
  }
  if (!reader_ || at < passed_) {
    PESSOA_TRY(reader_, batch_reader::open(batch_.data));
    PESSOA_TRY(entry_, reader_->next());
  }
  passed_ = at;
  while (entry_ && entry_->at < at) {
    PESSOA_TRY(entry_, reader_->next());
  }
  const auto& header = reader_->header();
  if (!entry_ || entry_->at != at || header.control()) return gone;
  const auto transaction = header.transactional() ? header.producer : no_producer;
  return std::optional{found_record{entry_->record, header.epoch, transaction,
                                    header.transactional() && is_aborted(batch_.aborted, transaction, at),
                                    batch_.append_time}};
}

} // namespace pessoa::persistence
