#include "tools/cli/records/conditional_write.hpp"

#include "schema/batch/record_batch.hpp"
#include "schema/limits.hpp"
#include "services/program/values.hpp"

namespace pessoa::cli {

void add_condition_options(program::command app, condition_options& target) {
  app.add_parsed(
      "--if-offset", target.offset,
      [](const std::string& text) { return program::parse_integer(text, 0, INT64_MAX, "an offset"); },
      "Write all records, of one key, only if its newest record has this offset; else exit with 6");
  app.add_flag("--if-absent", target.absent, "The same, only if the key has no record or is deleted");
}

client::result<void> conditional_write::add(const client::record_ref& record,
                                            client::delivery_callback done) {
  if (!record.key || (!records_.empty() && records_.front().key != record.key)) {
    client::error why{ec::invalid_argument,
                      record.key ? "it has another key than the first record" : "it has no key"};
    why.hint = "a conditional write is for one key: name it with -k";
    return why;
  }
  constexpr size_t framing_bytes = 32; // as keyed_topic counts them
  bytes_ += framing_bytes + record.key->size() + record.value.value_or("").size();
  for (const auto& header : record.headers)
    bytes_ += framing_bytes + header.key.size() + header.value.value_or("").size();
  if (bytes_ > message_bytes_max || std::ssize(records_) == batch_builder::records_max)
    return {ec::message_too_large, "the records of a conditional write must fit into one batch"};
  records_.emplace_back(client::to_record(record)).partition.reset();
  callbacks_.push_back(std::move(done));
  return {};
}

client::result<int64_t> conditional_write::append() {
  const auto key = records_.empty() ? "" : *records_.front().key;
  PESSOA_TRY(const auto last, topic_.append_if(key, expected_, records_));
  auto next = last.offset + 1 - std::ssize(records_);
  for (size_t i = 0; i < records_.size(); ++i)
    if (callbacks_[i])
      callbacks_[i](
          client::delivery{last.partition, next++, records_[i].timestamp_ms.value_or(last.timestamp_ms)});
  return last.offset;
}

} // namespace pessoa::cli
