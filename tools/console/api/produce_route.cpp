// POST topics/T/records and topics/T/keys/K. The whole body is checked before the first record is sent.
#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/json_io.hpp"
#include "schema/base/text.hpp"
#include "schema/due_time.hpp"
#include "schema/seams/seams_posix.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/input_option_table.hpp"
#include "services/load/record_loader.hpp"
#include "services/program/values.hpp"
#include "services/reports/mirror_status.hpp"
#include "services/schemas/schema_options.hpp"
#include "tools/console/api/key_routes.hpp"
#include "tools/console/api/request_receipt.hpp"
#include "tools/console/http/preconditions.hpp"

#include <atomic>
#include <latch>
#include <ranges>

namespace pessoa::console {

namespace {

// Bounds the answer, which has an entry for each.
constexpr uint64_t posted_records_max = 100'000;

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

using warning_list = std::vector<std::string>;

// None: off. Empty: the topic's own subject.
std::optional<std::string> subject_parameter(const request& from, const std::string& name) {
  const auto text = text_parameter(from, name).value_or("false");
  return text == "false" ? std::nullopt : std::optional{text == "true" ? "" : text};
}

result<formats::input_options> parse_input_options(const request& from) {
  formats::input_options options{.is_checked_whole = true,
                                 .is_typed_later = subject_parameter(from, "encode").has_value(),
                                 .wording = remedy_wording::console};
  for (const auto& option : formats::input_option_table()) {
    const std::string name{option.parameter};
    if (option.flag != nullptr) {
      PESSOA_TRY(options.*option.flag, flag_parameter(from, name));
      continue;
    }
    for (auto [each, end] = from.query.equal_range(name); each != end; ++each)
      PESSOA_CHECK(option.set(options, each->second));
  }
  return options;
}

bool has_input_option(const request& from) {
  return std::ranges::any_of(formats::input_option_table(), [&](const formats::input_option& each) {
    return from.query.contains(std::string{each.parameter});
  });
}

result<std::vector<std::pair<std::string, std::string>>> find_kept_headers(const request& from) {
  std::vector<std::pair<std::string, std::string>> out;
  for (auto [each, end] = from.query.equal_range("keepHeader"); each != end; ++each) {
    const auto name = lower_case(each->second);
    if (name == "authorization" || name == "proxy-authorization" || name == "cookie")
      return error{ec::invalid_argument, "keepHeader cannot name " + name + ", which would store a login"};
    if (from.headers.contains(name)) out.emplace_back(name, from.header(name));
  }
  return out;
}

// A record that has a trace of its own keeps that.
void add_trace(const request& from, const load::load_settings& settings, formats::input_record& to) {
  auto& headers = to.record.headers;
  if (std::ranges::contains(headers, "traceparent", &header_view::key)
      || !from.headers.contains("traceparent"))
    return;
  for (const auto* name : {"traceparent", "tracestate"})
    if (const auto given = from.headers.find(name);
        given != from.headers.end() && !std::ranges::contains(settings.headers | std::views::keys, name))
      headers.push_back({given->first, as_bytes(given->second)});
}

result<load::load_settings> parse_load_settings(const request& from) {
  auto name = text_parameter(from, "format").value_or(from.media_type() == "text/csv" ? "csv" : "json");
  PESSOA_CHECK(check_name(name, {"json", "jsonl", "csv", "raw"}, "format"));
  if (name == "raw" && has_input_option(from))
    return error{ec::invalid_argument, "format=raw stores the body as it is, and takes no options of a file"};
  if (name == "raw") name = "json";
  PESSOA_TRY(auto options, parse_input_options(from));
  PESSOA_TRY(auto format, formats::input_format::choose(formats::input_format::parse(name).value(), options));
  load::load_settings out{std::move(format), std::move(options), text_parameter(from, "key")};
  PESSOA_TRY(out.headers, find_kept_headers(from));
  PESSOA_TRY(const auto partitions, partition_parameters(from));
  if (partitions.size() > 1) return error{ec::invalid_argument, "the parameter partition is given twice"};
  if (!partitions.empty()) out.partition = static_cast<int32_t>(partitions.front());
  PESSOA_TRY(out.has_literal_times, flag_parameter(from, "literalTimes"));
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

// The body is the value of one record.
bool has_raw_body(const request& from) {
  return text_parameter(from, "format") == "raw"
         || (from.media_type() == "application/octet-stream" && !from.query.contains("format")
             && !has_input_option(from));
}

client::result<schemas::topic_encoders> find_encoders(const call& c) {
  PESSOA_TRY(const bool has_literal_times, flag_parameter(c.http, "literalTimes"));
  const schemas::encode_options options{
      subject_parameter(c.http, "encode"), subject_parameter(c.http, "encodeKeys"),
      text_parameter(c.http, "message").value_or(""), has_literal_times, remedy_wording::console};
  if (!options.values && !options.message.empty()) return {ec::invalid_argument, "message needs encode"};
  if (!options.any()) return schemas::topic_encoders{};
  auto made = schemas::make_encoders(options, *c.schema_source(), c.name());
  if (!made) return made;
  PESSOA_CHECK(schemas::prepare_writing(*made, *c.schema_source(), c.name()));
  return made;
}

// `take` may change the record; its error gets the record's position.
using record_sink = std::function<client::result<void>(formats::input_record&)>;

client::result<warning_list> for_each_posted_record(const request& from, const load::load_settings& settings,
                                                    const record_sink& take) {
  if (has_raw_body(from)) {
    formats::input_record raw;
    raw.record.value = as_bytes(from.body);
    raw.has_string_value = true;
    add_trace(from, settings, raw);
    PESSOA_CHECK(take(raw));
    return warning_list{};
  }
  body_source source{from.body};
  formats::record_input input{settings.format, source, settings.input};
  for (;;) {
    PESSOA_TRY(auto next, input.next());
    if (!next) return input.take_warnings();
    if (input.count() > posted_records_max)
      return client::with_remedy(ec::message_too_large, "the body has more than 100,000 records",
                                 "send several requests");
    add_trace(from, settings, *next);
    if (const auto taken = take(*next); !taken) {
      auto why = taken.error();
      why.message = input.position() + ": " + why.message;
      return why;
    }
  }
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

  // Returns the first error.
  const std::optional<client::error>& wait() {
    open_.wait();
    return first_error_;
  }

  // Requires: wait() has returned.
  [[nodiscard]] response to_response(const warning_list& warnings) const {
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

// Coordinators keep each transactional id for days, so writes take turns with a bounded set. All attempts of a request with an
// Idempotency-Key have the same id in every console, so a later one fences an earlier one.
class write_lane {
public:
  explicit write_lane(const std::optional<request_receipt>& receipt) {
    static std::array<std::mutex, 4096> turns;
    static const auto process = make_system_random()->next();
    static std::atomic<size_t> unkeyed{0};
    constexpr size_t unkeyed_lanes = 64, hex_digits = 3;
    const size_t number =
        receipt ? std::stoul(receipt->key().substr(0, hex_digits), nullptr, 16) : unkeyed++ % unkeyed_lanes;
    id_ = receipt ? joined("pessoa-produce-", number) : joined("pessoa-produce-", process, '-', number);
    turn_ = std::unique_lock{turns.at(number)};
  }

  [[nodiscard]] const std::string& transactional_id() const { return id_; }

private:
  std::string id_;
  std::unique_lock<std::mutex> turn_;
};

// A producer of its own, in an open transaction.
client::result<client::producer> begin_atomic_write(const client::cluster& cluster, const write_lane& lane) {
  auto settings = cluster.settings();
  settings.set("transactional.id", lane.transactional_id()).value();
  auto producer = client::producer::create(cluster, settings);
  if (!producer && producer.error().code == ec::denied) {
    auto why = producer.error();
    why.hint = "ask for the right to write with the transactional ids pessoa-produce-*, or write without "
               "atomic and Idempotency-Key";
    return why;
  }
  if (producer) PESSOA_CHECK(producer->begin_transaction());
  return producer;
}

client::result<void> end_atomic_write(client::producer& producer,
                                      const std::optional<client::error>& failure) {
  const auto committed = failure ? client::result<void>{*failure} : producer.commit_transaction();
  if (committed) return {};
  auto why = committed.error();
  if (why.code == ec::producer_fenced) {
    why = client::with_remedy(ec::overloaded, "a request in another console has overtaken this one",
                              "repeat it");
  } else if (!failure && why.in_doubt()) {
    why.hint = "all records are stored or none; without an Idempotency-Key, look for them before you send "
               "them again";
  } else {
    why.message += "; no record was stored";
    (void)producer.abort_transaction(); // or else its timeout does that
  }
  return why;
}

reply produce_records(const call& c) {
  PESSOA_TRY(const auto settings, parse_load_settings(c.http));
  PESSOA_TRY(const bool is_atomic, flag_parameter(c.http, "atomic"));
  PESSOA_TRY(const auto encoders, find_encoders(c));
  PESSOA_TRY(const auto topic,
             c.caller->cluster.topic(c.name())); // a slip in the URL must not create a topic
  // The producer would wait for a promotion until its timeout, and might store the records long after the request.
  if (reports::is_unpromoted_mirror(topic))
    return error_response(409, ec::topic_restoring,
                          joined("topic ", pessoa::quoted(topic.name), " is a mirror, and takes no records"),
                          "write to its source, or make it writable with 'pessoa mirror promote'");
  load::record_loader loader{settings, c.caller->cluster, topic, encoders};
  size_t count = 0;
  const auto check = [&](const formats::input_record& record) -> client::result<void> {
    PESSOA_CHECK(loader.admit(record));
    ++count;
    return {};
  };
  PESSOA_TRY(const auto warnings, for_each_posted_record(c.http, settings, check));
  if (count == 0)
    return {ec::invalid_argument, R"(the body has no record, such as {"key":"42","value":"paid"})"};

  PESSOA_TRY(const auto receipt, request_receipt::of(c, topic));
  std::optional<write_lane> lane;
  if (is_atomic || receipt) lane.emplace(receipt);
  PESSOA_TRY(auto producer, lane ? begin_atomic_write(c.caller->cluster, *lane) : c.caller->producer());
  if (receipt) {
    PESSOA_TRY(auto earlier, receipt->find_answer());
    if (earlier) return std::move(*earlier);
  }
  const auto report = std::make_shared<delivery_report>(count);
  load::record_loader sender{settings, c.caller->cluster, topic, encoders};
  size_t next = 0;
  bool stalled = false; // each further record would wait as long
  const auto send = [&](const formats::input_record& record) -> client::result<void> {
    PESSOA_TRY(const auto loaded, sender.admit(record));
    const auto index = next++;
    const auto accepted =
        stalled ? client::result<void>{ec::overloaded, "not sent, because an earlier record has timed out"}
                : producer.send(c.name(), loaded->encoded,
                                [report, index](const auto& outcome) { report->set(index, outcome); });
    if (accepted) return {};
    report->set(index, accepted.error());
    stalled = http_status_of(accepted.error().code) >= 500;
    return {};
  };
  PESSOA_CHECK(for_each_posted_record(c.http, settings, send));
  auto failure = report->wait();
  auto answer = report->to_response(warnings);
  if (receipt && !failure)
    if (const auto stored = receipt->store(producer, answer, count); !stored) failure = stored.error();
  if (lane) PESSOA_CHECK(end_atomic_write(producer, failure));
  return answer;
}

reply append_records(const call& c) {
  PESSOA_TRY(auto settings, parse_load_settings(c.http));
  settings.key = c.names[1];
  PESSOA_TRY(const auto encoders, find_encoders(c));
  PESSOA_TRY(const auto topic, c.caller->cluster.topic(c.name()));
  load::record_loader loader{settings, c.caller->cluster, topic, encoders};
  std::vector<client::record> records;
  const auto collect = [&](formats::input_record& record) -> client::result<void> {
    record.partition.reset();
    PESSOA_TRY(const auto loaded, loader.admit(record));
    records.push_back(client::to_record(loaded->encoded));
    return {};
  };
  PESSOA_TRY(const auto warnings, for_each_posted_record(c.http, settings, collect));
  auto key = c.names[1];
  if (encoders.keys) PESSOA_CHECK(schemas::encode_key(*encoders.keys, c.names[1], key));
  return append_to_key(c, key, records, warnings);
}

} // namespace

void add_produce_route(route_table& routes) {
  name_list parameters{"encode", "encodeKeys", "message", "literalTimes", "delay", "at"};
  routes.push_back({.method = "POST",
                    .path = "topics/{topic}/keys/{key}",
                    .handle = append_records,
                    .parameters = parameters,
                    .evaluates_preconditions = true});
  parameters.insert(parameters.end(), {"key", "partition", "format", "atomic", "keepHeader"});
  route records{"POST", "topics/{topic}/records", produce_records, parameters};
  records.repeatable.emplace_back("keepHeader");
  for (const auto& option : formats::input_option_table()) {
    records.parameters.emplace_back(option.parameter);
    if (option.takes == formats::input_option::values::many)
      records.repeatable.emplace_back(option.parameter);
  }
  routes.push_back(std::move(records));
}

} // namespace pessoa::console
