#include "streams/core/task_context.hpp"

#include "streams/core/remedies.hpp"

#include <algorithm>

namespace pessoa::streams {

namespace {

constexpr size_t reason_bytes_max = 300;

// A decoder's message may quote the record.
std::string printable(std::string text) {
  if (text.size() > reason_bytes_max) text.replace(reason_bytes_max, text.npos, "...");
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

} // namespace

void record_counts::add_to(metrics& totals) const {
  ++totals.commits;
  totals.records_read += read;
  totals.records_written += written;
  totals.late_records += late.count;
  totals.null_records += nulls.count;
  totals.bad_records += bad.count;
}

std::string task_context::describe(origin record) const {
  auto text = joined("topic ", stage().inputs[record.input].topic, ", partition ", options.partition);
  return record.offset < 0 ? text : joined(text, ", offset ", record.offset);
}

void task_context::reject(ec code, std::string reason, const std::string& remedy) {
  reason = printable(std::move(reason));
  if (options.on_bad_record == bad_record_policy::stop || original == nullptr)
    throw task_failure{with_remedy(code, describe(present) + ": " + reason,
                                   remedy + ", or " + remedy_text(remedy_code::tolerate_bad_records))};
  // Several operators may refuse one record.
  if (counts.bad.count > 0 && counts.bad.last.input == present.input
      && counts.bad.last.offset == present.offset)
    return;
  count(counts.bad);
  counts.last_bad_reason = reason;
  if (options.on_bad_record == bad_record_policy::skip) return;
  const auto partition = std::to_string(options.partition), offset = std::to_string(present.offset),
             time = std::to_string(original->timestamp_ms);
  auto headers = original->headers;
  headers.insert(headers.end(), {{"pessoa.topic", stage().inputs[present.input].topic},
                                 {"pessoa.partition", partition},
                                 {"pessoa.offset", offset},
                                 {"pessoa.timestamp", time},
                                 {"pessoa.reason", reason}});
  out.add({.topic = &options.of->dead_letter_topic, .cause = present}, original->key, original->value,
          headers);
}

bool task_context::admits(const std::optional<std::string_view>& key, const void* value) {
  if (!key || value == nullptr)
    count(counts.nulls);
  else if (key->size() > key_bytes_max)
    reject(ec::message_too_large,
           joined("its key has ", key->size(), " bytes, and a key with state at most ", key_bytes_max),
           "filter such records out or shorten their keys");
  else
    return true;
  return false;
}

} // namespace pessoa::streams
