#include "tools/console/api/record_stream.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "services/formats/json_members.hpp"

namespace pessoa::console {

namespace {

// Proxies close a silent stream.
constexpr std::chrono::seconds heartbeat_interval{15};

// A key that was decoded to a string has no quotes in its cell, as with `consume -f csv`.
void append_table_row(std::string& out, client::received record, bool has_decoded_key) {
  const bool is_string = has_decoded_key && record.key.value_or("").starts_with('"');
  const auto key = is_string ? formats::json_text(*record.key) : "";
  if (is_string) record.key = key;
  append_csv_row(out, record);
}

// An object among the records of a stream.
std::string notice_line(const read_options& options, std::string_view event, const std::string& line) {
  return options.format == "csv"      ? ""
         : options.format == "events" ? joined("event: ", event, "\ndata: ", line, '\n')
                                      : line;
}

} // namespace

client::result<verdict> judge_record(read_options& options, const decoded_record& record) {
  const auto matches = options.filter.matches(record);
  if (matches && !*matches) return verdict{};
  const bool stops = options.on_bad_record == "stop";
  for (const auto* part : {&record.key, &record.value}) {
    if (!part->failure) continue;
    const auto& why = *part->failure;
    if (stops && registry::is_bad_record(why))
      return client::with_remedy(
          why.code, record.as_bad_record(*part).message,
          "add onBadRecord=report or skip to get its bytes, or decode only keys or values");
    if (stops || (options.on_bad_record == "skip" && registry::is_outage(why))) return why;
  }
  if (matches) return verdict{true};
  auto why_bad = matches.error().message;
  if (stops)
    return client::with_remedy(matches.error().code, why_bad,
                               "change the condition, or add onBadRecord=skip");
  return verdict{false, std::move(why_bad)};
}

shown_record to_shown(const decoded_record& record, const read_options& options) {
  return {options.keeps_bytes ? record.stored : record.readable, record.stored.value.value_or("").size(),
          options.keeps_bytes ? "" : record.schema_members(), options.partitions};
}

size_t size_of(const client::received& record) {
  size_t bytes = record.key.value_or("").size() + record.value.value_or("").size();
  for (const auto& header : record.headers)
    bytes += header.key.size() + header.value.value_or("").size();
  return bytes;
}

program::json deleted_as_json(const client::omission& deleted) {
  return {{"partition", deleted.at.partition},
          {"startOffset", deleted.missing.start},
          {"endOffset", deleted.missing.end},
          {"message", omission_message(deleted)}};
}

client::result<bool> append_streamed(std::string& out, const client::received& record, read_options& options,
                                     const topic_cursor& behind, const body_writer& write) {
  const auto decoded = options.decoder.decode(record);
  PESSOA_TRY(const auto judged, judge_record(options, decoded));
  if (judged.why_bad && options.on_bad_record == "report")
    out += notice_line(options, "badRecord", program::print({{"badRecord", *judged.why_bad}}) + '\n');
  if (!judged.is_returned) return false;
  const auto shown = to_shown(decoded, options);
  if (options.format == "events") out += "id: " + behind.text() + "\ndata: ";
  if (options.format == "csv")
    append_table_row(out, shown.record, decoded.key.is_json() && !options.keeps_bytes);
  else if (!write || options.preview_bytes || shown.record.value.value_or("").size() <= chunk_bytes_max)
    append_record_line(out, shown, options.preview_bytes);
  else if (!write(std::exchange(out, {})) || !write_record_line(shown, write))
    return {ec::disconnected, "the caller has gone"};
  if (options.format == "events") out += '\n';
  return true;
}

std::string deleted_line(const read_options& options, const client::omission& deleted) {
  return notice_line(options, "deleted", program::print({{"deleted", deleted_as_json(deleted)}}) + '\n');
}

std::string failure_line(const read_options& options, const client::error& why) {
  return notice_line(options, "failure", error_response(why).body);
}

std::string stream_head(const read_options& options, const topic_cursor& at) {
  if (options.format == "csv") return std::string{csv_header};
  return options.format == "events" ? "id: " + at.text() + "\n\n" : "";
}

std::string heartbeat(const read_options& options, const topic_cursor& at,
                      std::chrono::steady_clock::duration silence) {
  return options.format == "events" && silence > heartbeat_interval ? stream_head(options, at) : "";
}

} // namespace pessoa::console
