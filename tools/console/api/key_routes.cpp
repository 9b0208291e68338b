// topics/T/keys/K and its history. An entity tag is "TOPIC_ID:OFFSET", so one of a deleted topic matches nothing.
#include "tools/console/api/key_routes.hpp"

#include "pessoa/keyed_topic.hpp"
#include "schema/base/joined.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "services/schemas/text_encoder.hpp"
#include "tools/console/api/decoded_record.hpp"
#include "tools/console/api/record_output.hpp"

namespace pessoa::console {

namespace {

std::string entity_tag(const client::keyed_topic& topic, int64_t offset) {
  return joined('"', topic.id(), ':', offset, '"');
}

client::result<std::string> stored_key_of(const call& c) {
  PESSOA_TRY(const bool encodes, flag_parameter(c.http, "encodeKeys"));
  if (!encodes) return c.names[1];
  PESSOA_TRY(const auto encoders, schemas::make_encoders({.keys = "", .wording = remedy_wording::console},
                                                         *c.schema_source(), c.name()));
  std::string bytes;
  PESSOA_CHECK(schemas::encode_key(*encoders.keys, c.names[1], bytes));
  return bytes;
}

client::result<request_decoder> decoder_of(const call& c) {
  PESSOA_TRY(const auto parts, parse_decode_choice(text_parameter(c.http, "decode").value_or("false")));
  return request_decoder{parts, parts.any() ? c.schema_source() : nullptr};
}

// Without its line end.
std::string keyed_record_as_json(const call& c, const std::string& key, const client::keyed_record& found,
                                 request_decoder& decoder) {
  client::received record{c.name(), found.partition, found.offset, found.timestamp_ms, key, found.value, {}};
  for (const auto& header : found.headers)
    record.headers.push_back({header.key, header.value});
  const auto decoded = decoder.decode(record);
  std::string out;
  append_record_line(out, {decoded.readable, record.value.value_or("").size(), decoded.schema_members()},
                     std::nullopt);
  out.pop_back();
  return out;
}

reply get_key(const call& c) {
  PESSOA_TRY(auto decoder, decoder_of(c));
  PESSOA_TRY(const auto topic, c.caller->keyed_topic(c.name()));
  PESSOA_TRY(const auto key, stored_key_of(c));
  PESSOA_TRY(const auto found, topic.get(key));
  if (!found)
    return error_response(
        404, ec::not_found,
        joined("topic ", c.name(), " has no record with the key ", pessoa::quoted(c.names[1])),
        "compare it with the keys of the topic's records");
  return response{.body = keyed_record_as_json(c, key, *found, decoder) + '\n',
                  .headers = {{"ETag", entity_tag(topic, found->offset)}}};
}

reply get_history(const call& c) {
  constexpr int64_t limit_default = 100;
  PESSOA_TRY(const auto from, integer_parameter(c.http, "from", 0, INT64_MAX));
  PESSOA_TRY(const auto limit, integer_parameter(c.http, "limit", 1, history_records_max));
  PESSOA_TRY(auto decoder, decoder_of(c));
  PESSOA_TRY(const auto topic, c.caller->keyed_topic(c.name()));
  PESSOA_TRY(const auto key, stored_key_of(c));
  PESSOA_TRY(const auto page,
             topic.history(key, from.value_or(0), static_cast<size_t>(limit.value_or(limit_default))));
  std::vector<std::string> records;
  for (const auto& record : page.records)
    records.push_back(keyed_record_as_json(c, key, record, decoder));
  response out{.body = program::print(program::json{
                   {"next", page.next}, {"more", page.has_more}, {"mayLackRecords", page.may_lack_records}})};
  out.body.back() = ',';
  out.body += "\"records\":[" + program::join(records, ",") + "]}\n";
  return out;
}

// None: the tag is of another topic.
client::result<std::optional<int64_t>> offset_in_tag(std::string_view tag, const client::keyed_topic& topic) {
  const auto colon = tag.find(':');
  const bool is_tag = tag.starts_with('"') && tag.ends_with('"') && colon != std::string_view::npos;
  const auto offset = program::parse_integer(is_tag ? tag.substr(colon + 1, tag.size() - colon - 2) : "", 0,
                                             INT64_MAX, "an offset");
  if (!offset) return {ec::invalid_argument, "If-Match must be one ETag of this key, with its quotes"};
  return tag.substr(1, colon - 1) == topic.id() ? std::optional{*offset} : std::nullopt;
}

} // namespace

reply append_to_key(const call& c, const std::string& key, std::vector<client::record> records,
                    const std::vector<std::string>& warnings) {
  const auto tag = c.http.header("if-match"), none = c.http.header("if-none-match");
  if (tag.empty() == none.empty() || (!none.empty() && none != "*"))
    return error_response(
        428, ec::invalid_argument, "a conditional append needs one of the headers If-Match and If-None-Match",
        "send the key's ETag as If-Match, or If-None-Match: * for a key that must be absent");
  PESSOA_TRY(const auto topic, c.caller->keyed_topic(c.name()));
  std::optional<int64_t> expected;
  if (!tag.empty()) {
    PESSOA_TRY(expected, offset_in_tag(tag, topic));
    if (!expected)
      return {ec::condition_failed, "the ETag is of another topic, or of an earlier one with this name"};
  }
  const auto count = records.size();
  const auto stored = topic.append_if(key, expected, std::move(records));
  auto out = stored ? json_response({{"acknowledged", count},
                                     {"partition", stored->partition},
                                     {"offset", stored->offset},
                                     {"warnings", warnings}})
                    : error_response(stored.error());
  if (const auto newest = stored ? stored->offset : stored.error().present_offset)
    out.headers["ETag"] = entity_tag(topic, *newest);
  return out;
}

void add_key_routes(route_table& routes) {
  routes.push_back({"GET", "topics/{topic}/keys/{key}", get_key, {"decode", "encodeKeys"}});
  routes.push_back(
      {"GET", "topics/{topic}/keys/{key}/history", get_history, {"from", "limit", "decode", "encodeKeys"}});
}

} // namespace pessoa::console
