// POST topics/T/records and topics/T/keys/K. The whole body is checked before the first record is sent.
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/due_time.hpp"
#include "schema/id_headers.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/record_input.hpp"
#include "services/program/replay_placement.hpp"
#include "services/program/values.hpp"
#include "services/reports/mirror_status.hpp"
#include "services/schemas/schema_options.hpp"
#include "services/schemas/text_encoder.hpp"
#include "tools/console/api/key_routes.hpp"
#include "tools/console/api/routes.hpp"

#include <latch>

namespace pessoa::console {

namespace {

// Bounds the answer, which has an entry for each.
constexpr uint64_t posted_records_max = 100'000;
constexpr std::array format_parameters{"format", "keyField", "delimiter", "headerLine", "numbers", "totals"};

class body_source final : public formats::byte_source {
public:
  explicit body_source(std::string_view body) : rest_(body) {}
  result<size_t> read(char* into, size_t size) override {
    const auto count = rest_.copy(into, size);
    rest_.remove_prefix(count);
    return count;
  }

private:
  std::string_view rest_;
};

struct posted_record : client::record_ref {
  bool has_string_key = false;                     // the JSON had a string there
  bool has_json_value = false;                     // and other JSON here
  std::optional<int32_t> exported_partitions = {}; // as in formats::json_record
};
using record_sink = std::function<void(const posted_record&)>;

std::optional<std::string_view> text_of(const std::optional<byte_view>& bytes) {
  return bytes ? std::optional{as_text(*bytes)} : std::nullopt;
}

using warning_list = std::vector<std::string>;

// None: off. Empty: the topic's own subject.
std::optional<std::string> subject_parameter(const request& from, const std::string& name) {
  const auto text = text_parameter(from, name).value_or("false");
  return text == "false" ? std::nullopt : std::optional{text == "true" ? "" : text};
}

std::string format_name(const request& from) {
  return text_parameter(from, "format").value_or(from.media_type() == "text/csv" ? "csv" : "json");
}

result<formats::input_options> parse_input_options(const request& from) {
  formats::input_options options{.key_field = text_parameter(from, "keyField"),
                                 .wording = remedy_wording::console};
  if (const auto text = text_parameter(from, "delimiter")) {
    PESSOA_TRY(options.delimiter, formats::parse_delimiter(*text));
  }
  PESSOA_TRY(options.header_line, integer_parameter(from, "headerLine", 1, INT32_MAX));
  PESSOA_TRY(options.numbers, flag_parameter(from, "numbers"));
  if (const auto text = text_parameter(from, "totals")) {
    PESSOA_TRY(options.totals, formats::parse_totals_policy(*text));
  }
  if (options.totals && format_name(from) != "csv")
    return error{ec::invalid_argument, "totals needs the format csv"};
  options.is_typed_later = subject_parameter(from, "encode").has_value();
  return options;
}

result<warning_list> for_each_parsed_record(const request& from, const record_sink& take) {
  const auto name = format_name(from);
  PESSOA_CHECK(check_name(name, {"json", "jsonl", "csv"}, "format"));
  PESSOA_TRY(const auto options, parse_input_options(from));
  PESSOA_TRY(const auto format,
             formats::input_format::choose(formats::input_format::parse(name).value(), options));
  body_source source{from.body};
  formats::record_input input{format, source, options};
  for (;;) {
    PESSOA_TRY(const auto next, input.next());
    if (!next) return input.take_warnings();
    if (input.count() > posted_records_max)
      return error{ec::message_too_large, "the body has more than 100,000 records: send several requests"};
    std::vector<client::header_ref> headers;
    for (const auto& header : next->record.headers)
      headers.push_back({header.key, text_of(header.value)});
    posted_record record;
    record.has_string_key = next->has_string_key;
    record.has_json_value = !next->has_string_value;
    record.key = text_of(next->record.key);
    record.value = text_of(next->record.value);
    record.headers = headers;
    record.partition = next->partition;
    if (next->partition) record.exported_partitions = next->exported_partitions;
    if (next->record.time != no_timestamp) record.timestamp_ms = next->record.time.value();
    take(record);
  }
}

// The parameters `delay` and `at`, as the fields of a record.
result<client::record_ref> timing_parameters(const request& from) {
  client::record_ref out;
  if (const auto text = text_parameter(from, "delay")) {
    PESSOA_TRY(out.delay, program::parse_duration(*text));
  }
  if (const auto text = text_parameter(from, "at")) {
    const auto time = parse_due_time(*text);
    if (!time || out.delay)
      return error{ec::invalid_argument, time ? "give one of delay and at" : "at " + time.error().message};
    out.due_ms = time->value();
  }
  return out;
}

// The parameters `key` and `partition` apply to records that have none.
result<warning_list> for_each_posted_record(const request& from, const record_sink& take) {
  const auto key = text_parameter(from, "key");
  PESSOA_TRY(const auto partitions, partition_parameters(from));
  if (partitions.size() > 1) return error{ec::invalid_argument, "the parameter partition is given twice"};
  PESSOA_TRY(const auto timing, timing_parameters(from));
  const auto take_with_defaults = [&](posted_record record) {
    record.delay = timing.delay;
    record.due_ms = timing.due_ms;
    if (!record.key && key) record.key = *key;
    if (!record.partition && !partitions.empty()) record.partition = static_cast<int32_t>(partitions.front());
    take(record);
  };
  const bool has_format =
      std::ranges::any_of(format_parameters, [&](const char* name) { return from.query.contains(name); });
  if (has_format || from.media_type() != "application/octet-stream")
    return for_each_parsed_record(from, take_with_defaults);
  posted_record raw;
  raw.value = from.body;
  take_with_defaults(raw);
  return warning_list{};
}

client::result<schemas::topic_encoders> find_encoders(const call& c, warning_list& warnings) {
  PESSOA_TRY(const bool has_literal_times, flag_parameter(c.http, "literalTimes"));
  const schemas::encode_options options{
      subject_parameter(c.http, "encode"), subject_parameter(c.http, "encodeKeys"),
      text_parameter(c.http, "message").value_or(""), has_literal_times, remedy_wording::console};
  if (!options.values && !options.message.empty()) return {ec::invalid_argument, "message needs encode"};
  if (!options.any()) return schemas::topic_encoders{};
  auto made = schemas::make_encoders(options, *c.schema_source(), c.name());
  if (!made) return made;
  PESSOA_CHECK(schemas::prepare_writing(*made, *c.schema_source(), c.name(),
                                        [&](const std::string& text) { warnings.push_back(text); }));
  return made;
}

// `take` gets no record after one that cannot be encoded.
result<warning_list> for_each_encoded_record(const request& from, const schemas::topic_encoders& by,
                                             const record_sink& take) {
  const bool has_rows = format_name(from) == "csv";
  schemas::csv_row_encoder rows;
  std::string key, value;
  size_t number = 0;
  std::optional<error> failure;
  const auto refuse = [&](std::string_view part, const client::error& why) {
    failure =
        error{why.code, joined("the ", part, " of record ", number, " cannot be encoded: ", why.message),
              why.reason};
  };
  const bool has_key_field = text_parameter(from, "keyField").has_value();
  bool has_lost_null = false;
  const auto encode_json_string = [&has_lost_null](const registry::record_encoder& encoder,
                                                   std::string_view content, std::string& bytes) {
    has_lost_null = has_lost_null || schemas::loses_null_string(encoder, content);
    return schemas::encode_string(encoder, content, bytes);
  };
  auto warnings = for_each_posted_record(from, [&](posted_record record) {
    if (failure) return;
    ++number;
    if (by.keys && record.key) {
      const auto done = !record.has_string_key ? schemas::encode_key(*by.keys, *record.key, key)
                        : has_key_field        ? schemas::encode_field_key(*by.keys, *record.key, key)
                                               : encode_json_string(*by.keys, *record.key, key);
      if (!done) return refuse("key", done.error());
      record.key = key;
    }
    if (by.values && record.value) {
      const auto done = has_rows                ? rows.encode(*by.values, *record.value, value)
                        : record.has_json_value ? by.values->encode(*record.value, value)
                                                : encode_json_string(*by.values, *record.value, value);
      if (!done) return refuse("value", done.error());
      record.value = value;
    }
    std::vector<client::header_ref> headers{record.headers.begin(), record.headers.end()};
    if (by.keys) drop_id_header(headers, true);
    if (by.values) drop_id_header(headers, false);
    record.headers = headers;
    take(record);
  });
  if (failure) return *failure;
  if (warnings && has_lost_null) warnings->emplace_back(schemas::null_string_warning);
  return warnings;
}

// The outcomes of one request's records, which arrive on the client's thread.
class delivery_report {
public:
  explicit delivery_report(size_t count) : outcomes_(count), open_(static_cast<ptrdiff_t>(count)) {}

  void set(size_t index, const client::result<client::delivery>& outcome) {
    if (outcome) {
      outcomes_[index].stored = *outcome;
    } else {
      outcomes_[index].failure = outcome.error().code;
      std::call_once(failed_, [&] { first_error_ = outcome.error(); });
    }
    open_.count_down();
  }

  response wait(const warning_list& warnings) {
    open_.wait();
    response out;
    auto fields = program::json::object();
    if (first_error_) {
      out = error_response(*first_error_);
      fields = json_io::parse<program::json>(out.body);
    }
    fields["acknowledged"] = std::ranges::count(outcomes_, ec::none, &record_outcome::failure);
    for (const auto& each : warnings)
      fields["warnings"].push_back(each);
    // As text, because a tree of 100,000 objects takes ten times the memory.
    out.body = program::print(fields);
    out.body.back() = ',';
    out.body += "\"records\":[";
    for (const auto& [stored, failure] : outcomes_)
      out.body += failure == ec::none
                      ? joined("{\"partition\":", stored.partition, ",\"offset\":", stored.offset, "},")
                      : joined("{\"error\":\"", describe(failure).name, "\"},");
    out.body.back() = ']';
    out.body += "}\n";
    return out;
  }

private:
  struct record_outcome {
    client::delivery stored;
    ec failure = ec::none;
  };
  std::vector<record_outcome> outcomes_;
  std::latch open_;
  std::once_flag failed_;
  std::optional<client::error> first_error_;
};

bool is_exported_with_key(const posted_record& record) {
  return record.partition && record.exported_partitions && record.key;
}

client::result<void> check_exported_keys(const call& c, const schemas::topic_encoders& encoders,
                                         program::replay_placement& replay) {
  client::result<void> checked;
  PESSOA_CHECK(for_each_encoded_record(c.http, encoders, [&](const posted_record& record) {
    if (checked && is_exported_with_key(record))
      checked = replay.check_key({*record.key, *record.partition, record.value.has_value()},
                                 *record.exported_partitions);
  }));
  return checked;
}

reply produce_records(const call& c) {
  size_t count = 0;
  warning_list of_schemas;
  PESSOA_TRY(const auto encoders, find_encoders(c, of_schemas));
  bool has_exported_keys = false;
  auto warnings = for_each_encoded_record(c.http, encoders, [&](const posted_record& record) {
    ++count;
    has_exported_keys = has_exported_keys || is_exported_with_key(record);
  });
  if (!warnings) return warnings.error();
  warnings->insert(warnings->end(), of_schemas.begin(), of_schemas.end());
  if (count == 0)
    return {ec::invalid_argument, R"(the body has no record, such as {"key":"42","value":"paid"})"};
  PESSOA_TRY(const auto topic,
             c.caller->cluster.topic(c.name())); // a slip in the URL must not create a topic
  // The producer would wait for a promotion until its timeout, and might store the records long after the request.
  if (reports::is_unpromoted_mirror(topic))
    return error_response(409, ec::topic_restoring,
                          joined("topic ", pessoa::quoted(topic.name), " is a mirror, and takes no records"),
                          "write to its source, or make it writable with 'pessoa mirror promote'");
  program::replay_placement replay{c.caller->cluster, topic};
  if (has_exported_keys) PESSOA_CHECK(check_exported_keys(c, encoders, replay));
  PESSOA_TRY(auto producer, c.caller->producer());
  const auto report = std::make_shared<delivery_report>(count);
  size_t next = 0;
  bool stalled = false; // each further record would wait as long
  PESSOA_CHECK(for_each_encoded_record(c.http, encoders, [&](posted_record record) {
    const auto index = next++;
    if (record.partition && record.exported_partitions)
      record.partition = replay.place(*record.partition, *record.exported_partitions, record.key.has_value());
    const auto accepted =
        stalled ? client::result<void>{ec::overloaded, "not sent, because an earlier record has timed out"}
                : producer.send(c.name(), record,
                                [report, index](const auto& outcome) { report->set(index, outcome); });
    if (accepted) return;
    report->set(index, accepted.error());
    stalled = http_status_of(accepted.error().code) >= 500;
  }));
  return report->wait(*warnings);
}

reply append_records(const call& c) {
  warning_list warnings;
  PESSOA_TRY(const auto encoders, find_encoders(c, warnings));
  auto keyed = c.http;
  keyed.query.emplace("key", c.names[1]);
  std::vector<client::record> records;
  PESSOA_TRY(const auto of_input,
             for_each_encoded_record(keyed, encoders, [&records](const client::record_ref& record) {
               auto& copy = records.emplace_back(client::to_record(record));
               copy.partition.reset();
             }));
  warnings.insert(warnings.end(), of_input.begin(), of_input.end());
  auto key = c.names[1];
  if (encoders.keys) PESSOA_CHECK(schemas::encode_key(*encoders.keys, c.names[1], key));
  return append_to_key(c, key, std::move(records), warnings);
}

} // namespace

void add_produce_route(route_table& routes) {
  name_list parameters{"encode", "encodeKeys", "message", "literalTimes", "delay", "at"};
  routes.push_back({"POST", "topics/{topic}/keys/{key}", append_records, parameters});
  parameters.insert(parameters.end(), {"key", "partition"});
  parameters.insert(parameters.end(), format_parameters.begin(), format_parameters.end());
  routes.push_back({"POST", "topics/{topic}/records", produce_records, parameters});
}

} // namespace pessoa::console
