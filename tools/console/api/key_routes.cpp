// topics/T/keys, one key, and its history. An entity tag is "TOPIC_ID:OFFSET", so one of a deleted topic matches nothing.
#include "tools/console/api/key_routes.hpp"

#include "pessoa/keyed_topic.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "services/schemas/text_encoder.hpp"
#include "services/types/json_parts.hpp"
#include "tools/console/api/decoded_record.hpp"
#include "tools/console/api/record_output.hpp"
#include "tools/console/http/preconditions.hpp"

#include <deque>
#include <ranges>

namespace pessoa::console {

namespace {

std::string entity_tag(const client::keyed_topic& topic, int64_t offset) {
  return joined('"', topic.id(), ':', offset, '"');
}

client::result<std::vector<std::string>> as_stored_keys(const call& c, std::vector<std::string> keys) {
  PESSOA_TRY(const bool encodes, flag_parameter(c.http, "encodeKeys"));
  if (!encodes) return keys;
  PESSOA_TRY(const auto encoders, schemas::make_encoders({.keys = "", .wording = remedy_wording::console},
                                                         *c.schema_source(), c.name()));
  for (auto& key : keys)
    PESSOA_CHECK(schemas::encode_key(*encoders.keys, std::exchange(key, {}), key));
  return keys;
}

client::result<std::string> stored_key_of(const call& c) {
  PESSOA_TRY(auto keys, as_stored_keys(c, {c.names[1]}));
  return std::move(keys.front());
}

client::result<request_decoder> decoder_of(const call& c) {
  PESSOA_TRY(const auto parts, parse_decode_choice(text_parameter(c.http, "decode").value_or("false")));
  return request_decoder{parts, parts.any() ? c.schema_source() : nullptr};
}

client::received as_received(const call& c, const std::string& key, const client::keyed_record& found) {
  client::received record{c.name(), found.partition, found.offset, found.timestamp_ms, key, found.value, {}};
  for (const auto& header : found.headers)
    record.headers.push_back({header.key, header.value});
  return record;
}

// Without its line end.
std::string keyed_record_as_json(const call& c, const std::string& key, const client::keyed_record& found,
                                 request_decoder& decoder) {
  const auto record = as_received(c, key, found);
  const auto decoded = decoder.decode(record);
  std::string out;
  append_record_line(out, {decoded.readable, record.value.value_or("").size(), decoded.schema_members()},
                     std::nullopt);
  out.pop_back();
  return out;
}

reply bare_value(const client::received& record, request_decoder& decoder) {
  const auto decoded = decoder.decode(record);
  if (decoded.value.failure) return *decoded.value.failure;
  const auto value = decoded.readable.value.value_or("");
  const bool is_json = !value.contains('\0') && types::is_json(value);
  return response{200, std::string{value}, is_json ? "application/json" : "application/octet-stream"};
}

response absent_key(const call& c) {
  return error_response(
      404, ec::not_found,
      joined("topic ", c.name(), " has no record with the key ", pessoa::quoted(c.names[1])),
      "compare it with the keys of the topic's records");
}

response with_tag(response reply, const std::optional<std::string>& tag) {
  if (tag) reply.headers["ETag"] = *tag;
  return reply;
}

response failed_precondition(const std::optional<client::keyed_record>& newest) {
  return error_response(
      {ec::condition_failed, newest ? joined("the key is at offset ", newest->offset) : "the key is absent"});
}

reply get_key(bool is_bare, const call& c) {
  PESSOA_TRY(auto decoder, decoder_of(c));
  PESSOA_TRY(const auto wanted, preconditions::parse(c.http));
  PESSOA_TRY(const auto topic, c.caller->keyed_topic(c.name()));
  PESSOA_TRY(const auto key, stored_key_of(c));
  PESSOA_TRY(const auto found, topic.get(key));
  if (!found) return absent_key(c);
  const auto tag = entity_tag(topic, found->offset);
  if (!wanted.passes_match(tag)) return with_tag(failed_precondition(found), tag);
  if (!wanted.passes_none_match(tag)) return with_tag({304}, tag);
  if (!is_bare) return with_tag({.body = keyed_record_as_json(c, key, *found, decoder) + '\n'}, tag);
  PESSOA_TRY(auto bare, bare_value(as_received(c, key, *found), decoder));
  return with_tag(std::move(bare), tag);
}

// The keys are asked in groups whose largest records would still fit into memory.
reply get_keys(const call& c) {
  constexpr size_t keys_max = 10'000, group_bytes_max = 64 << 20;
  PESSOA_TRY(auto decoder, decoder_of(c));
  PESSOA_TRY(const auto body, json_body::parse(c.http, {"keys"}));
  PESSOA_TRY(auto given, body.texts("keys"));
  if (given.size() > keys_max) return {ec::invalid_argument, joined("give at most ", keys_max, " keys")};
  PESSOA_TRY(const auto topic, c.caller->keyed_topic(c.name()));
  PESSOA_TRY(const auto info, c.caller->cluster.topic(c.name()));
  PESSOA_TRY(const auto keys, as_stored_keys(c, std::move(given)));
  const auto group_size =
      std::max<size_t>(group_bytes_max / std::stoull(info.config.at("max.message.bytes")), 1);
  response out{.body = "{\"records\":["};
  for (const auto group : keys | std::views::chunk(static_cast<ptrdiff_t>(group_size))) {
    PESSOA_TRY(const auto records, topic.get_many({group.begin(), group.end()}));
    for (const auto& [key, found] : std::views::zip(group, records)) {
      out.body += (found ? keyed_record_as_json(c, key, *found, decoder) : "null") + ',';
      if (out.body.size() > body_bytes_max)
        return error_response(413, ec::message_too_large, "the records of these keys exceed 16 MiB",
                              "ask for fewer at a time");
    }
  }
  if (!keys.empty()) out.body.pop_back();
  out.body += "]}\n";
  return out;
}

// The records up to the offset `last`, newest first. A history can only be read forwards, so it reads ever wider windows.
client::result<client::history_page> read_backwards(const call& c, const client::keyed_topic& topic,
                                                    const std::string& key, int64_t last, size_t limit) {
  constexpr size_t page_bytes_max = 8U << 20U;
  PESSOA_TRY(const auto found, c.admin().describe_topic(c.name()));
  int64_t end = 0;
  for (const auto& each : found.partitions)
    end = std::max(end, each.error ? INT64_MAX : each.high_watermark);
  if (last < end) end = last + 1;
  client::history_page out;
  std::deque<client::keyed_record> kept;
  size_t bytes = 0;
  for (auto width = static_cast<int64_t>(limit) + 1; end > 0 && !out.has_more;
       width = std::min(width, INT64_MAX / 4) * 4) {
    const auto start = std::max<int64_t>(0, end - width);
    ptrdiff_t older = 0; // how many of `kept` are of this window
    for (client::history_page page{.next = start, .has_more = true}; page.has_more && page.next < end;) {
      if (*c.http.cancelled) return {ec::shutting_down, "the caller has gone"};
      PESSOA_TRY(page, topic.history(key, page.next, limit + 1));
      out.may_lack_records = out.may_lack_records || page.may_lack_records;
      for (auto& record : page.records) {
        if (record.offset >= end) break;
        bytes += record.value.value_or("").size();
        kept.insert(kept.begin() + older++, std::move(record));
        for (; older > 0 && (kept.size() > limit || (kept.size() > 1 && bytes > page_bytes_max)); --older) {
          bytes -= kept.front().value.value_or("").size();
          kept.pop_front();
          out.has_more = true;
        }
      }
    }
    end = start;
  }
  out.records.assign(std::make_move_iterator(kept.rbegin()), std::make_move_iterator(kept.rend()));
  out.next = out.has_more ? out.records.back().offset - 1 : -1;
  return out;
}

reply get_history(const call& c) {
  constexpr int64_t limit_default = 100;
  PESSOA_TRY(const auto from, integer_parameter(c.http, "from", 0, INT64_MAX));
  PESSOA_TRY(const auto limit, integer_parameter(c.http, "limit", 1, history_records_max));
  PESSOA_TRY(auto decoder, decoder_of(c));
  PESSOA_TRY(const auto topic, c.caller->keyed_topic(c.name()));
  PESSOA_TRY(const auto key, stored_key_of(c));
  PESSOA_TRY(const bool is_newest_first, flag_parameter(c.http, "newestFirst"));
  const auto count = static_cast<size_t>(limit.value_or(limit_default));
  PESSOA_TRY(const auto page, is_newest_first ? read_backwards(c, topic, key, from.value_or(INT64_MAX), count)
                                              : topic.history(key, from.value_or(0), count));
  std::vector<std::string> records;
  for (const auto& record : page.records)
    records.push_back(keyed_record_as_json(c, key, record, decoder));
  response out{.body = program::print(program::json{
                   {"next", page.next}, {"more", page.has_more}, {"mayLackRecords", page.may_lack_records}})};
  out.body.back() = ',';
  out.body += "\"records\":[" + program::join(records, ",") + "]}\n";
  return out;
}

// The state that the preconditions ask for, if they name just one: the offset, or none for an absent key. It needs no lookup.
std::optional<std::optional<int64_t>> find_only_state(const preconditions& wanted,
                                                      const client::keyed_topic& topic) {
  if (!wanted.match && wanted.none_match && wanted.none_match->is_any) return std::optional<int64_t>{};
  if (!wanted.match || wanted.none_match || wanted.match->tags.size() != 1) return std::nullopt;
  const auto& tag = wanted.match->tags.front().text;
  const auto digits = tag.rfind(':') + 1;
  const auto offset =
      program::parse_integer(tag.substr(digits, tag.size() - digits - 1), 0, INT64_MAX, "an offset");
  if (!offset || !wanted.passes_match(entity_tag(topic, *offset))) return std::nullopt;
  return std::optional{*offset};
}

// `deletes`: the key must be there, and has no tag afterwards.
reply write_key(const call& c, const std::string& key, const std::vector<client::record>& records,
                const std::vector<std::string>& warnings, bool deletes) {
  constexpr int attempts_max = 20;
  const bool names_state = c.http.header("if-match").contains('"') || c.http.header("if-none-match") == "*";
  if (c.http.headers.contains("idempotency-key") && !names_state)
    return error_response(
        400, ec::invalid_argument, "this route keeps no Idempotency-Key",
        "add If-Match with the key's ETag, or If-None-Match: *; or post to topics/T/records?key=K");
  PESSOA_TRY(const auto wanted, preconditions::parse(c.http));
  PESSOA_TRY(const auto topic, c.caller->keyed_topic(c.name()));
  const auto tag_of = [&topic](std::optional<int64_t> offset) {
    return offset.transform(std::bind_front(entity_tag, topic));
  };
  const auto only_state = deletes ? std::nullopt : find_only_state(wanted, topic);
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    auto expected = only_state.value_or(std::nullopt);
    if (!only_state) {
      PESSOA_TRY(const auto newest, topic.get(key));
      if (deletes && !newest) return absent_key(c);
      if (newest) expected = newest->offset;
      if (const auto tag = tag_of(expected); !wanted.passes_match(tag) || !wanted.passes_none_match(tag))
        return with_tag(failed_precondition(newest), tag);
    }
    const auto stored = topic.append_if(key, expected, records);
    if (stored)
      return with_tag(json_response({{"acknowledged", records.size()},
                                     {"partition", stored->partition},
                                     {"offset", stored->offset},
                                     {"warnings", warnings}}),
                      tag_of(deletes ? std::nullopt : std::optional{stored->offset}));
    if (only_state || stored.error().code != ec::condition_failed)
      return with_tag(error_response(stored.error()), tag_of(stored.error().present_offset));
  }
  return error_response(503, ec::overloaded, "other writers keep changing the key, so nothing was written",
                        "try again");
}

reply delete_key(const call& c) {
  PESSOA_TRY(const auto key, stored_key_of(c));
  return write_key(c, key, std::vector<client::record>(1), {}, true);
}

} // namespace

reply append_to_key(const call& c, const std::string& key, const std::vector<client::record>& records,
                    const std::vector<std::string>& warnings) {
  if (!preconditions::are_in(c.http))
    return error_response(
        428, ec::invalid_argument, "a conditional append needs one of the headers If-Match and If-None-Match",
        "send the key's ETag as If-Match, or If-None-Match: * for a key that must be absent");
  return write_key(c, key, records, warnings, false);
}

void add_key_routes(route_table& routes) {
  const std::string path = "topics/{topic}/keys/{key}";
  for (const auto* method : {"GET", "HEAD"})
    for (const bool is_bare : {false, true})
      routes.push_back({.method = method,
                        .path = path + (is_bare ? "/value" : ""),
                        .handle = std::bind_front(get_key, is_bare),
                        .parameters = {"decode", "encodeKeys"},
                        .only_reads = true,
                        .evaluates_preconditions = true});
  routes.push_back({.method = "DELETE",
                    .path = path,
                    .handle = delete_key,
                    .parameters = {"encodeKeys"},
                    .evaluates_preconditions = true});
  routes.push_back(
      {"GET", path + "/history", get_history, {"from", "limit", "newestFirst", "decode", "encodeKeys"}});
  routes.push_back({.method = "POST",
                    .path = "topics/{topic}/keys",
                    .handle = get_keys,
                    .parameters = {"decode", "encodeKeys"},
                    .only_reads = true});
}

} // namespace pessoa::console
