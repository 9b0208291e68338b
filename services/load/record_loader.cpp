#include "services/load/record_loader.hpp"

#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/batch/record_batch.hpp"
#include "schema/id_headers.hpp"
#include "schema/remedies.hpp"
#include "services/formats/input_option_table.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

namespace pessoa::load {

namespace {

using syntax = formats::input_format::syntax;

std::optional<std::string_view> text_of(const std::optional<byte_view>& bytes) {
  return bytes ? std::optional{as_text(*bytes)} : std::nullopt;
}

std::optional<byte_view> bytes_of(const std::optional<std::string_view>& text) {
  return text ? std::optional{as_bytes(*text)} : std::nullopt;
}

size_t batch_limit_of(const client::topic_info& topic) {
  const auto setting = topic.config.find("max.message.bytes");
  return setting == topic.config.end() ? message_bytes_max : std::stoull(setting->second);
}

client::error unfit_record(std::string message) {
  client::error why{ec::invalid_record, std::move(message)};
  why.hint = "correct the input there";
  return why;
}

client::result<void> naming_part(const char* part, client::result<void> encoded) {
  if (encoded) return encoded;
  auto why = encoded.error();
  why.message = fmt::format("the {} cannot be encoded: {}", part, why.message);
  return why;
}

} // namespace

record_loader::record_loader(const load_settings& settings, const client::cluster& cluster,
                             const client::topic_info& topic, schemas::topic_encoders encoders)
    : settings_(settings), encoders_(std::move(encoders)), replay_(cluster, topic),
      partitions_(topic.partitions.size()), batch_bytes_max_(batch_limit_of(topic)),
      needs_keys_(client::is_compacted(topic)) {}

client::result<std::optional<loaded_record>> record_loader::admit(const formats::input_record& from) {
  if (is_blank_line(from)) return std::optional<loaded_record>{};
  PESSOA_CHECK(check_exported_key(from));
  if (skipped_ < settings_.skip) {
    ++skipped_;
    return std::optional<loaded_record>{};
  }
  PESSOA_CHECK(check_timestamp(from));
  const auto as_given = complete(from);
  loaded_record out{as_given, as_given};
  PESSOA_CHECK(encode(from, out.encoded));
  PESSOA_CHECK(check_fit(out.encoded));
  return std::optional{out};
}

bool record_loader::is_blank_line(const formats::input_record& from) const {
  const auto& value = from.record.value;
  return encoders_.values && settings_.format.is(syntax::text) && !settings_.format.reads('k') && value
         && as_text(*value).find_first_not_of(" \t\r") == std::string_view::npos;
}

client::result<void> record_loader::check_exported_key(const formats::input_record& from) {
  if (!from.partition || !from.exported_partitions || !from.record.key) return {};
  auto checked =
      replay_.check_key({as_text(*from.record.key), *from.partition, from.record.value.has_value()},
                        *from.exported_partitions, settings_.overrides_partitions);
  has_split_key_ = !checked;
  return checked;
}

// An export has the timestamps that its topic had, whatever they look like.
client::result<void> record_loader::check_timestamp(const formats::input_record& from) const {
  const auto time = from.record.time;
  // As seconds, the first range is 1973 to 5138; as milliseconds, the second begins in 5138.
  const bool is_like_seconds = time.value() >= 100'000'000 && time.value() < 100'000'000'000;
  const bool is_too_fine = time.value() >= 100'000'000'000'000;
  if (!(is_like_seconds || is_too_fine) || settings_.has_literal_times || from.exported_partitions) return {};
  return unfit_record(fmt::format(
      "timestamp {} looks like {}; convert it to milliseconds since 1970, or {} to store it as it is{}",
      time.value(), is_like_seconds ? "seconds" : "microseconds or nanoseconds",
      remedy_text(remedy_code::accept_literal_times, settings_.input.wording),
      is_like_seconds ? " (" + program::format_time(time) + ")" : ""));
}

client::record_ref record_loader::complete(const formats::input_record& from) {
  client::record_ref out;
  out.key = text_of(from.record.key);
  if (!out.key && settings_.key) out.key = *settings_.key;
  out.value = text_of(from.record.value);
  headers_.clear();
  for (const auto& header : from.record.headers)
    headers_.push_back({header.key, text_of(header.value)});
  for (const auto& [name, value] : settings_.headers)
    headers_.push_back({name, value});
  if (encoders_.keys) drop_id_header(headers_, true);
  if (encoders_.values) drop_id_header(headers_, false);
  out.headers = headers_;
  if (from.record.time != no_timestamp) out.timestamp_ms = from.record.time.value();
  out.delay = settings_.delay;
  out.due_ms = settings_.due_ms;
  if (!from.partition || settings_.overrides_partitions)
    out.partition = settings_.partition;
  else if (from.exported_partitions)
    out.partition = replay_.place(*from.partition, *from.exported_partitions, out.key.has_value());
  else
    out.partition = from.partition;
  return out;
}

// Nulls stay null.
client::result<void> record_loader::encode(const formats::input_record& from, client::record_ref& record) {
  if (const auto& by = encoders_.keys; by && record.key) {
    PESSOA_CHECK(naming_part("key", !from.has_string_key ? schemas::encode_key(*by, *record.key, key_)
                                    : settings_.input.key_field
                                        ? schemas::encode_field_key(*by, *record.key, key_)
                                        : schemas::encode_string(*by, *record.key, key_)));
    record.key = key_;
  }
  if (const auto& by = encoders_.values; by && record.value) {
    PESSOA_CHECK(
        naming_part("value", settings_.format.is(syntax::csv) ? rows_.encode(*by, *record.value, value_)
                             : from.has_string_value ? schemas::encode_string(*by, *record.value, value_)
                                                     : by->encode(*record.value, value_)));
    record.value = value_;
  }
  return {};
}

client::result<void> record_loader::check_fit(const client::record_ref& record) const {
  if (record.partition && std::cmp_greater_equal(*record.partition, partitions_))
    return {ec::unknown_partition,
            fmt::format("the topic has no partition {}, only {}; name another, or none", *record.partition,
                        partitions_ == 1 ? "0" : fmt::format("0 to {}", partitions_ - 1))};
  if (needs_keys_ && !record.key)
    return unfit_record("the record has no key, and the topic keeps the newest record of each key "
                        "(cleanup.policy): give it one, "
                        "such as by "
                        + formats::option_text("--key-field", settings_.input.wording));
  if (record.headers.size() > headers_per_record_max)
    return client::with_remedy(ec::message_too_large,
                               fmt::format("a record with {} headers", record.headers.size()),
                               fmt::format("give it at most {}", headers_per_record_max));
  record_view view{timestamp{0}, bytes_of(record.key), bytes_of(record.value), {}};
  for (const auto& header : record.headers)
    view.headers.push_back({header.key, bytes_of(header.value)});
  if (const auto bytes = batch_builder::upper_bound(view); batch_header_size + bytes > batch_bytes_max_)
    return {ec::message_too_large, fmt::format("a record of {} bytes does not fit into a batch of {} bytes",
                                               bytes, batch_bytes_max_)};
  return {};
}

} // namespace pessoa::load
