#include "services/streams/worker/task_writer.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

error refused_result(const error& why, const std::string& cause, const std::string& topic) {
  return with_remedy(
      why.code, cause + ": its result cannot be written to topic " + topic + ": " + why.message,
      why.code == ec::message_too_large
          ? "make the result smaller, or raise max.request.size and the topic's max.message.bytes"
          : why.hint,
      why.reason);
}

} // namespace

result<size_t> task_writer::append(const commit_batch& batch, size_t from,
                                   const std::function<std::string(origin)>& describe) {
  const auto& begins = batch.changelog_begins;
  std::vector<client::header_ref> headers;
  for (; from < batch.records.size(); ++from) {
    const auto& to = batch.records.address_of(from);
    client::delivery_callback on_stored;
    if (const auto next = std::ranges::upper_bound(begins, from); next != begins.begin() && *next == from + 1)
      on_stored = [receipts = receipts_, store = static_cast<size_t>(next - begins.begin() - 1),
                   core = cluster_.core().get(), topic = *to.topic](const result<client::delivery>& stored) {
        if (stored) (*receipts)[store] = client::receipt_of(*core, topic, *stored);
      };
    const auto taken = writer_.append(*to.topic, batch.records.record(from, headers), std::move(on_stored));
    if (taken && *taken) continue;
    if (taken) break;
    const auto& why = taken.error();
    error_names_record_ = is_permanent(why);
    return error_names_record_ ? refused_result(why, describe(to.cause), *to.topic) : why;
  }
  return from;
}

void task_writer::prove_changelogs(const std::vector<std::string>& ids) {
  notes_writes_ = true;
  for (size_t store = 0; store < ids.size(); ++store)
    last_writes_.push_back({ids[store], receipt(store)});
}

routine<std::vector<int64_t>> task_writer::commit(const commit_batch& batch,
                                                  client::transaction_offsets offsets,
                                                  std::function<std::string(origin)> describe) {
  PESSOA_AWAIT_CHECK(writer_.begin());
  receipts_ = std::make_shared<std::vector<client::write_receipt>>(batch.changelog_begins.size() - 1);
  for (size_t next = 0; next < batch.records.size();) {
    const auto appended = append(batch, next, describe);
    if (!appended) {
      // Readers of the records that were sent need not wait for the transaction's timeout.
      PESSOA_AWAIT([[maybe_unused]] const auto aborted, writer_.abort());
      co_return appended.error();
    }
    next = *appended;
    if (next < batch.records.size()) PESSOA_AWAIT_CHECK(cluster_.yield(client::buffer_pause));
  }
  if (!last_writes_.empty() && batch.changelog_begins.back() > batch.changelog_begins.front())
    PESSOA_AWAIT_CHECK(writer_.flush());
  for (size_t store = 0; store < last_writes_.size(); ++store) {
    if (receipt(store).offset < 0) continue;
    const auto& to = batch.records.address_of(batch.changelog_begins[store]);
    const client::topic_partition changelog{*to.topic, *to.partition};
    auto& last = last_writes_[store].receipt;
    PESSOA_AWAIT_CHECK(client::check_former_write(cluster_, changelog, last, receipt(store)));
    last = receipt(store);
  }
  for (auto& position : offsets.positions)
    if (notes_writes_) client::note_state_writes(position.metadata, last_writes_);
  PESSOA_AWAIT_CHECK(writer_.commit(offsets));
  std::vector<int64_t> ends;
  ends.reserve(receipts_->size());
  for (const auto& each : *receipts_)
    ends.push_back(each.offset < 0 ? -1 : each.offset + 1);
  co_return ends;
}

} // namespace pessoa::streams
