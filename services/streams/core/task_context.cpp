#include "services/streams/core/task_context.hpp"

#include "client/core/split_keys.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/utf8.hpp"
#include "schema/error_reasons.hpp"
#include "schema/topic_config.hpp"
#include "services/streams/core/remedies.hpp"
#include "services/streams/core/statement_tag.hpp"

#include <algorithm>
#include <chrono>
#include <set>

namespace pessoa::streams {

namespace {

constexpr size_t reason_bytes_max = 300;

} // namespace

std::string shown_reason(std::string_view text) { return abbreviated(printable(text), reason_bytes_max); }

namespace {

void add_source_topics(const plan& of, const stage_input& input, std::set<std::string>& topics) {
  if (!input.written_by) {
    topics.insert(input.topic);
    return;
  }
  for (const auto& upstream : of.stages[*input.written_by].inputs)
    add_source_topics(of, upstream, topics);
}

// "2026-03-02T03:42:30.000Z". Requires: it is not before 1970.
std::string utc_text(int64_t time_ms) {
  const std::chrono::year_month_day day{std::chrono::sys_days{std::chrono::days{time_ms / 86'400'000}}};
  const auto padded = [](int64_t number, size_t digits) {
    const auto text = std::to_string(number);
    return std::string(digits - std::min(digits, text.size()), '0') + text;
  };
  return joined(static_cast<int>(day.year()), '-', padded(static_cast<unsigned>(day.month()), 2), '-',
                padded(static_cast<unsigned>(day.day()), 2), 'T', padded(time_ms / 3'600'000 % 24, 2), ':',
                padded(time_ms / 60'000 % 60, 2), ':', padded(time_ms / 1000 % 60, 2), '.',
                padded(time_ms % 1000, 3), 'Z');
}

} // namespace

void record_counts::add_to(metrics& totals) const {
  ++totals.commits;
  totals.records_read += read;
  totals.records_written += written;
  totals.late_records += late.count;
  totals.unmatched_records += unmatched;
  totals.null_records += nulls.count;
  totals.bad_records += bad.count;
  totals.bad_rows += bad_rows;
}

task_context::task_context(task_options given) : options(std::move(given)) {
  if (!options.keys) return;
  for (const auto& input : stage().inputs)
    is_table_.push_back(options.keys->scope().tables.contains(input.topic));
}

std::string task_context::describe(origin record) const {
  auto text = joined("topic ", stage().inputs[record.input].topic, ", partition ", options.partition);
  return record.offset < 0 ? text : joined(text, ", offset ", record.offset);
}

void task_context::reject(ec code, std::string reason, error_reason cause) {
  reason = shown_reason(reason);
  if (options.on_bad_record == bad_record_policy::stop || original == nullptr)
    throw task_failure{application_error(code, describe(present) + ": " + reason, cause)};
  // Several operators may refuse one record.
  if (is_counted(counts.bad)) return;
  count(counts.bad);
  counts.last_bad_reason = reason;
  if (options.on_bad_record == bad_record_policy::dead_letter) keep_dropped(reason);
}

void task_context::keep_dropped(const std::string& reason) {
  if (const auto record = provenance_for_letters()) write_dead_letter(*record, reason);
}

// The decoders of SQL and of the command also evaluate expressions, and their messages are complete.
void task_context::reject_undecodable(const std::string& reason) {
  reject(ec::invalid_record,
         options.of->graph.tags.contains(statement_tag) ? reason : "it cannot be decoded: " + reason,
         error_reason::record_not_decodable);
}

void task_context::note_late(bool is_handled) {
  if (!is_handled && !is_counted(counts.late))
    keep_dropped("it is late: event time had moved on by more than the grace");
  count(counts.late);
  counts.last_late_place.clear();
  if (original == nullptr || !stage().inputs[present.input].written_by) return;
  counts.last_late_time = original->timestamp_ms;
  if (without_provenance(original->headers).size() == original->headers.size()) return;
  const auto source = provenance::carried_by(*original);
  counts.last_late_place =
      joined("topic ", source.topic, ", partition ", source.partition, ", offset ", source.offset);
}

std::string task_context::describe_late(const record_counts& of) const {
  const auto& input = stage().inputs[of.late.last.input];
  if (!input.written_by) return describe(of.late.last);
  if (!of.last_late_place.empty()) return shown_reason(of.last_late_place);
  std::set<std::string> topics;
  add_source_topics(*options.of, input, topics);
  std::string text;
  for (const auto& topic : topics)
    text += (text.empty() ? "topic " : " or ") + topic;
  return joined(text, ", with the event time ", utc_text(of.last_late_time));
}

std::optional<provenance> task_context::provenance_for_letters() const {
  if (original == nullptr) return std::nullopt;
  return stage().inputs[present.input].written_by ? provenance::carried_by(*original)
                                                  : provenance::of(*original);
}

void task_context::write_dead_letter(const provenance& record, const std::string& reason) {
  const auto whole_reason =
      record.has_content ? reason : reason + "; its key and value are left out for their size";
  std::vector<client::header_ref> headers{record.headers.begin(), record.headers.end()};
  record.append_place(headers);
  headers.push_back({"pessoa.reason", whole_reason});
  out.add({.topic = &options.of->dead_letter_topic, .cause = present}, record.key, record.value, headers);
}

void task_context::check_table_key() const {
  if (options.keys && is_table_[present.input]) check_key(std::nullopt);
}

void task_context::check_stream_key() const {
  if (!options.keys || original == nullptr || is_table_[present.input]) return;
  if (has_own_time) options.keys->distrust_times();
  check_key(original->timestamp_ms);
}

void task_context::check_key(std::optional<int64_t> stream_time_ms) const {
  if (original == nullptr || !original->key) return;
  const auto used =
      options.keys->use({*original->key, options.partition, original->value.has_value(), stream_time_ms});
  if (!used) throw task_failure{used.error()};
}

bool task_context::admits(const std::optional<std::string_view>& key, const void* value) {
  if (value != nullptr) check_stream_key();
  if (!key || value == nullptr)
    count(counts.nulls);
  else if (key->size() > key_bytes_max)
    reject(ec::message_too_large,
           joined("its key has ", key->size(), " bytes, and a key with state at most ", key_bytes_max),
           error_reason::state_key_too_large);
  else
    return true;
  return false;
}

} // namespace pessoa::streams
