#include "tools/cli/records/consume_printer.hpp"

#include "schema/topic_config.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

namespace pessoa::cli {

namespace {

std::optional<byte_view> bytes_or(const std::optional<std::string_view>& text,
                                  std::optional<byte_view> otherwise) {
  return text ? std::optional{as_bytes(*text)} : otherwise;
}

client::error locate(client::error why, const client::received& r) {
  if (!registry::is_bad_record(why)) return why;
  why.message =
      fmt::format("topic {}, partition {}, offset {}: {}", r.topic, r.partition, r.offset, why.message);
  why.hint +=
      fmt::format("{}-p {} -o {} reads on behind this record, and 'pessoa group seek' moves a group there",
                  why.hint.empty() ? "" : "\n  or: ", r.partition, r.offset + 1);
  return why;
}

} // namespace

result<output_format> output_format::parse(std::string_view spec) {
  PESSOA_CHECK(formats::check_not_bare_word(spec, {"json", "jsonl", "csv"}));
  if (spec == "jsonl") return output_format{syntax::jsonl};
  if (spec == "csv") return output_format{syntax::csv};
  PESSOA_TRY(auto printer, formats::record_printer::parse(spec));
  return output_format{syntax::records, std::move(printer)};
}

consume_printer::consume_printer(program::console& term, const print_options& o,
                                 const schemas::decoding_setup& decoding)
    : term_(term), o_(o), decoding_(decoding, [&term](const std::string& text) { term.warn(text); }),
      explain_tombstone_(term.error_is_terminal() && !o.null_text && o.format.printer.has_verb('v')),
      explain_frame_(!decoding_.parts().any()
                     && (term.error_is_terminal() || o.format.is == output_format::syntax::csv)) {
  if (o.format.is == output_format::syntax::csv)
    table_.emplace(o.columns, o.null_text,
                   o.exact_cells ? formats::csv_cells::exact : formats::csv_cells::guarded);
}

void consume_printer::note_topics(const std::vector<client::topic_info>& topics) {
  if (!o_.format.printer.json()) return;
  for (const auto& topic : topics)
    partitions_[topic.name] = static_cast<int32_t>(topic.partitions.size());
}

void consume_printer::add_sample(const client::received& record) {
  if (!table_ || !record.value) return;
  const auto text = decoding_.to_text(registry::record_part::of(record, false));
  table_->add_sample(text ? *text : *record.value);
}

client::result<void> consume_printer::decode(const client::received& record, record_view& view,
                                             formats::placed_record& placed) {
  const auto key = registry::record_part::of(record, true), value = registry::record_part::of(record, false);
  if (table_ && record.key) {
    PESSOA_TRY(const auto cell, decoding_.to_text(key));
    view.key = as_bytes(cell);
  } else {
    PESSOA_TRY(const auto decoded_key, decoding_.to_json(key));
    view.key = bytes_or(decoded_key, view.key);
    placed.has_decoded_key = decoded_key.has_value();
  }
  PESSOA_TRY(const auto decoded_value, decoding_.to_json(value));
  view.value = bytes_or(decoded_value, view.value);
  placed.has_decoded_value = decoded_value.has_value();
  // In a copy of the output, such a header would have the JSON decoded again.
  std::erase_if(view.headers, [&](const header_view& header) {
    return (placed.has_decoded_key && header.key == key.header_name())
           || (placed.has_decoded_value && header.key == value.header_name());
  });
  return {};
}

client::result<bool> consume_printer::append(std::string& out, const client::received& r) {
  if (!r.value && (table_ ? table_->shows_only_fields() : o_.format.is == output_format::syntax::jsonl)) {
    ++omitted_tombstones_;
    return false;
  }
  if (!r.value && std::exchange(explain_tombstone_, false))
    term_.say(fmt::format(
        "offset {} of {}-{} is a tombstone, which prints like an empty value; -Z NULL would mark it",
        r.offset, r.topic, r.partition));
  const auto null = o_.null_text && !table_ ? std::optional{as_bytes(*o_.null_text)} : std::nullopt;
  record_view view{timestamp{r.timestamp_ms}, bytes_or(r.key, null), bytes_or(r.value, null), {}};
  for (auto& h : r.headers)
    view.headers.push_back({h.key, bytes_or(h.value, std::nullopt)});
  formats::placed_record placed{r.topic, partition_id{r.partition}, offset{r.offset}, &view};
  if (const auto known = partitions_.find(r.topic); known != partitions_.end())
    placed.partitions = known->second;
  if (decoding_.parts().any())
    if (const auto decoded = decode(r, view, placed); !decoded) return locate(decoded.error(), r);
  const auto appended = append_view(out, placed);
  has_printed_ = true;
  if (appended && explain_frame_ && r.value && registry::framed_id(*r.value)) {
    explain_frame_ = false;
    term_.say(fmt::format(
        "the value at offset {} of {}-{} seems to begin with a schema id; --decode prints it as JSON",
        r.offset, r.topic, r.partition));
  }
  if (appended) return true;
  client::error why{ec::invalid_record,
                    fmt::format("offset {} of {}-{} cannot be printed as {}: {}", r.offset, r.topic,
                                r.partition, table_ ? "CSV" : "JSON Lines", appended.error().message)};
  why.hint = table_ ? "name the fields with --columns, or print whole values with --columns '%k,%v'"
                    : "-f json prints any record, and -f '%v\\n' any value";
  if (r.value && !placed.has_decoded_value && registry::framed_id(*r.value))
    why.hint = "the value begins with a schema id: give --decode";
  return why;
}

result<void> consume_printer::append_view(std::string& out, const formats::placed_record& placed) {
  if (table_) return table_->append_row(out, placed);
  if (o_.format.is == output_format::syntax::jsonl) {
    const auto text = as_text(placed.record->value.value_or(byte_view{}));
    if (!placed.has_decoded_value || !text.starts_with('{')) return formats::append_json_line(out, text);
    out.append(text).push_back('\n');
  } else {
    o_.format.printer.append(out, placed);
  }
  return {};
}

void consume_printer::warn_of_omissions() {
  if (omitted_tombstones_ > 0)
    term_.warn(
        fmt::format("tombstones have no value, and were left out: {}; -f json prints them, and --latest "
                    "leaves out the keys that they delete",
                    program::format_count(omitted_tombstones_)));
  if (!table_ || !has_printed_) return;
  for (const auto& name : table_->unseen_fields())
    term_.warn("no record has the field " + pessoa::quoted(name)
               + ", so its column is empty; check --columns");
}

} // namespace pessoa::cli
