// pessoa produce TOPIC: records from stdin or files. Exit status 0 means that every record was acknowledged.
#include "schema/base/text.hpp"
#include "schema/due_time.hpp"
#include "schema/id_headers.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/document_sniffer.hpp"
#include "services/formats/input_source.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/json.hpp"
#include "services/program/replay_placement.hpp"
#include "services/program/values.hpp"
#include "services/schemas/record_schemas.hpp"
#include "services/schemas/text_encoder.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/records/atomic_write.hpp"
#include "tools/cli/records/conditional_write.hpp"
#include "tools/cli/records/delivery_log.hpp"
#include "tools/cli/records/keyless_spread.hpp"
#include "tools/cli/records/load_description.hpp"
#include "tools/cli/records/produce_topic.hpp"
#include "tools/cli/topic/topic.hpp"

#include <fmt/format.h>

#include <csignal>
#include <filesystem>

namespace pessoa::cli {

namespace {

using steady = std::chrono::steady_clock;

struct produce_options {
  program::connection_options connection;
  std::string topic;
  std::optional<formats::input_format> format;
  std::optional<std::string> key;
  std::vector<std::pair<std::string, std::string>> headers;
  formats::input_options input;
  int64_t skip = 0;
  std::optional<int64_t> partition;
  std::optional<key_partitioner> partitioner;
  std::string acks = "all";
  std::string codec; // empty: that of the client settings
  bool create = false;
  atomic_options atomic;
  condition_options condition;
  std::optional<std::chrono::milliseconds> delay;
  std::optional<timestamp> due;
  schemas::schema_flags schemas;
  std::optional<double> rate;
  std::optional<formats::record_printer> report;
  std::optional<std::chrono::milliseconds> delivery_timeout;
  std::vector<std::string> files;
  bool as_json = false;
  bool doubts_lines = false; // no format was given, and no file's name has drawn a warning
};

// Without -f every line is a record, which is hardly meant for a table or a JSON document.
void warn_of_lines(program::console& term, const produce_options& o, const std::string& name,
                   formats::document_kind kind) {
  term.warn(fmt::format("each line of {} is {}{}; -f '%v\\n' says that lines are meant", name,
                        o.schemas.encode.values ? "encoded as one record" : "stored as it is",
                        kind == formats::document_kind::json
                            ? "; -f jsonl stores each JSON object"
                            : ", its header too; -f csv reads it as a table"));
}

// One run: reads, sends, and knows how far it came.
class produce_run {
public:
  produce_run(program::console& term, const produce_options& o, const client::cluster& cluster,
              client::producer producer, const client::topic_info& topic, schemas::topic_encoders encoders)
      : term_(term), o_(o), producer_(std::move(producer)), partitions_(topic.partitions.size()),
        replay_(cluster, topic), spread_(topic), log_(term, o.topic, o.report),
        encoders_(std::move(encoders)), description_(term, cluster, topic, o.input.declared) {}

  // Sends everything. The error: of the input; failures of records are in log().
  result<void> send_all(const program::interrupts& signals) {
    for (auto& file : o_.files) {
      if (signals.raised() || log_.stopped()) return {};
      if (file == "-") {
        PESSOA_CHECK(send_from(term_.input(), "standard input", signals));
        continue;
      }
      const auto opened = formats::open_file::open(file);
      if (!opened && (o_.schemas.encode.values == "" || o_.schemas.encode.keys == ""))
        return error{opened.error().code, opened.error().message + "; a subject is named as --encode=SUBJECT",
                     opened.error().reason};
      if (!opened) return opened.error();
      PESSOA_CHECK(send_from(opened->descriptor(), file, signals));
    }
    read_to_the_end_ = !signals.raised() && !log_.stopped();
    return {};
  }
  delivery_log& log() { return log_; }
  std::optional<conditional_write>& conditional() { return conditional_; }
  client::producer& producer() { return producer_; }
  [[nodiscard]] uint64_t records() const { return records_; }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }
  [[nodiscard]] bool read_to_the_end() const { return read_to_the_end_; }
  [[nodiscard]] int64_t skipped() const { return skipped_; }
  // Every record that the producer accepted was acknowledged, so the written records are the first of the input.
  [[nodiscard]] bool wrote_prefix() const {
    return !has_split_key_ && log_.acknowledged() + (last_record_refused_ ? 1 : 0) == records_;
  }

private:
  result<void> send_from(int descriptor, const std::string& name, const program::interrupts& signals) {
    auto source = formats::make_source(descriptor, name, {signals.descriptor(), log_.stop_descriptor()});
    formats::record_input input{*o_.format, *source, o_.input};
    formats::document_sniffer sniffer;
    while (!signals.raised() && !log_.stopped()) {
      auto next = input.next();
      if (!warned_of_bytes_ && input.keeps_unusual_bytes()) warn_of_kept_bytes(name, input);
      for (auto& warning : input.take_warnings())
        term_.warn(name + ": " + warning);
      if (!next && next.error().code == ec::timed_out) return {};
      if (!next) return error{next.error().code, name + ": " + next.error().message, next.error().reason};
      if (!*next) return {};
      if (o_.doubts_lines) sniff(name, sniffer, **next);
      if (input.count() == 1 && o_.format->is(formats::input_format::syntax::csv)) begin_table(name, input);
      if (is_blank_line(**next)) continue;
      if (const auto checked = check_exported_key(**next); !checked) {
        refuse(name, input, checked.error());
        return {};
      }
      if (skipped_ < o_.skip) {
        ++skipped_;
        continue;
      }
      if (o_.rate && !await_turn(signals)) return {};
      check_timestamp_unit(name, input, (*next)->record.time);
      if (auto sent = send(**next); !sent) {
        refuse(name, input, sent.error());
        last_record_refused_ = true;
      }
    }
    return {};
  }

  void refuse(const std::string& name, const formats::record_input& input, client::error why) {
    why.message = fmt::format("{}: {}: {}", name, input.position(), why.message);
    log_.refused(why);
  }

  client::result<void> check_exported_key(const formats::input_record& from) {
    if (!from.partition || !from.exported_partitions || !from.record.key) return {};
    auto checked =
        replay_.check_key({as_text(*from.record.key), *from.partition, from.record.value.has_value()},
                          *from.exported_partitions, o_.partition.has_value());
    has_split_key_ = !checked;
    return checked;
  }

  void begin_table(const std::string& name, const formats::record_input& input) {
    if (term_.error_is_terminal())
      term_.say(fmt::format("{} has the columns {}", name,
                            pessoa::quoted(program::join(input.column_names(), ", "), 400)));
    if (!encoders_.values) description_.add_file(input.column_names());
  }

  void sniff(const std::string& name, formats::document_sniffer& sniffer, const formats::input_record& line) {
    if (warned_of_lines_ || !line.record.value) return;
    const auto kind = sniffer.add_line(as_text(*line.record.value));
    warned_of_lines_ = kind.has_value();
    if (kind) warn_of_lines(term_, o_, name, *kind);
  }

  // Between lines of JSON it is no record.
  [[nodiscard]] bool is_blank_line(const formats::input_record& line) const {
    const auto& value = line.record.value;
    return encoders_.values && o_.format->is(formats::input_format::syntax::text) && !o_.format->reads('k')
           && value && as_text(*value).find_first_not_of(" \t\r") == std::string_view::npos;
  }

  // Timestamps are stored as they are given, so one in another unit gets a warning: once.
  void check_timestamp_unit(const std::string& name, const formats::record_input& input, timestamp time) {
    // As seconds, the first range is 1973 to 5138; as milliseconds, the second begins in 5138.
    bool like_seconds = time.value() >= 100'000'000 && time.value() < 100'000'000'000;
    bool too_fine = time.value() >= 100'000'000'000'000;
    if (!(like_seconds || too_fine) || std::exchange(warned_of_timestamp_, true)) return;
    term_.warn(fmt::format("{}: {}: timestamp {} looks like {}, but is stored as milliseconds since 1970{}",
                           name, input.position(), time.value(),
                           like_seconds ? "seconds" : "microseconds or nanoseconds",
                           like_seconds ? " (" + program::format_time(time) + "); multiply it by 1000" : ""));
  }

  // A text format keeps every byte, so people hear of those that they may not have meant: once, of the first such input.
  void warn_of_kept_bytes(const std::string& name, const formats::record_input& input) {
    using line_end = formats::record_input::line_end;
    auto mark = input.kept_mark();
    auto lines = input.kept_line_end();
    warned_of_bytes_ = true;
    if (mark == "UTF-8")
      term_.warn(name + " begins with a byte-order mark, which is now part of its first record");
    else if (!mark.empty())
      term_.warn(
          fmt::format("{0} begins as {1} does (PowerShell's > writes that), and its bytes are kept as they "
                      "are: 'iconv -f {1} -t UTF-8' makes it text",
                      name, mark));
    else if (lines.everywhere)
      term_.warn(fmt::format("{0} has no {1}, and is one record; its lines end in {2}: -f '%v{2}' makes a "
                             "record of each",
                             name, formats::show_literal(input.told_end()), formats::show(lines.is)));
    else if (lines.is == line_end::windows)
      term_.warn(fmt::format("{} has lines that end in \\r\\n, and their records keep the {}: end the format "
                             "with \\r\\n (-f '%v\\r\\n') to leave it out",
                             name, input.told_end() == "\r" ? "\\n" : "\\r"));
    else
      term_.warn(
          name
          + " has records with \\n inside: if those are lines that end without \\r, \"sed 's/\\r$//'\" "
            "makes all lines alike, for -f '%v\\n'");
  }

  // Keeps the rate. False when a signal came instead.
  bool await_turn(const program::interrupts& signals) {
    if (records_ == 0) first_ = steady::now();
    auto due = first_
               + std::chrono::duration_cast<steady::duration>(
                   std::chrono::duration<double>(static_cast<double>(records_) / *o_.rate));
    return signals.wait_for(due - steady::now());
  }

  client::result<void> send(const formats::input_record& from) {
    client::record_ref out;
    auto text = [](const std::optional<byte_view>& v) {
      return v ? std::optional{as_text(*v)} : std::nullopt;
    };
    out.key = text(from.record.key);
    if (!out.key && o_.key) out.key = *o_.key;
    out.value = text(from.record.value);
    headers_.clear();
    for (auto& h : from.record.headers)
      headers_.push_back({h.key, text(h.value)});
    for (auto& h : o_.headers)
      headers_.push_back({h.first, h.second});
    if (encoders_.keys) drop_id_header(headers_, true);
    if (encoders_.values) drop_id_header(headers_, false);
    out.headers = headers_;
    if (from.record.time != no_timestamp) out.timestamp_ms = from.record.time.value();
    out.delay = o_.delay;
    if (o_.due) out.due_ms = o_.due->value();
    if (o_.partition)
      out.partition = static_cast<int32_t>(*o_.partition);
    else if (from.partition && from.exported_partitions)
      out.partition = replay_.place(*from.partition, *from.exported_partitions, out.key.has_value());
    else if (from.partition)
      out.partition = place(*from.partition);
    ++records_;
    const auto as_given = out;
    PESSOA_CHECK(encode(from, out));
    if (!out.partition && !out.key) out.partition = spread_.next_partition(out.value.value_or("").size());
    bytes_ += (out.key ? out.key->size() : 0) + (out.value ? out.value->size() : 0);
    if (conditional_) return conditional_->add(out, log_.expect(as_given));
    return producer_.send(o_.topic, out, log_.expect(as_given));
  }

  client::result<void> encode_json_string(const registry::record_encoder& by, std::string_view content,
                                          std::string& bytes) {
    if (!warned_of_null_ && schemas::loses_null_string(by, content)) {
      warned_of_null_ = true;
      term_.warn(schemas::null_string_warning);
    }
    return schemas::encode_string(by, content, bytes);
  }

  // Nulls stay null.
  client::result<void> encode(const formats::input_record& from, client::record_ref& record) {
    const auto naming = [](const char* part, client::result<void> encoded) -> client::result<void> {
      if (encoded) return encoded;
      auto why = encoded.error();
      why.message = fmt::format("the {} cannot be encoded: {}", part, why.message);
      return why;
    };
    if (const auto& by = encoders_.keys; by && record.key) {
      PESSOA_CHECK(naming("key", !from.has_string_key ? schemas::encode_key(*by, *record.key, key_)
                                 : o_.input.key_field ? schemas::encode_field_key(*by, *record.key, key_)
                                                      : encode_json_string(*by, *record.key, key_)));
      record.key = key_;
    }
    if (const auto& by = encoders_.values; by && record.value) {
      PESSOA_CHECK(naming("value", o_.format->is(formats::input_format::syntax::csv)
                                       ? rows_.encode(*by, *record.value, value_)
                                   : from.has_string_value ? encode_json_string(*by, *record.value, value_)
                                                           : by->encode(*record.value, value_)));
      record.value = value_;
    }
    return {};
  }

  // A record of JSON gets its partition where the topic has that one; a partition that %p names must be there.
  std::optional<int32_t> place(int32_t wanted) {
    if (!o_.format->is(formats::input_format::syntax::json) || static_cast<size_t>(wanted) < partitions_)
      return wanted;
    if (!std::exchange(told_of_partitions_, true))
      term_.warn(fmt::format("{} has {} partitions: records for other partitions are placed by their key",
                             o_.topic, partitions_));
    return std::nullopt;
  }

  program::console& term_;
  const produce_options& o_;
  client::producer producer_;
  size_t partitions_;
  program::replay_placement replay_;
  keyless_spread spread_;
  delivery_log log_;
  std::optional<conditional_write> conditional_;
  schemas::topic_encoders encoders_;
  load_description description_;
  schemas::csv_row_encoder rows_;
  bool warned_of_null_ = false;
  std::vector<client::header_ref> headers_; // of the record at hand
  std::string key_, value_;                 // likewise, if they are encoded
  uint64_t records_ = 0;
  int64_t skipped_ = 0;
  uint64_t bytes_ = 0;
  steady::time_point first_;
  bool told_of_partitions_ = false;
  bool warned_of_bytes_ = false;
  bool warned_of_lines_ = false;
  bool warned_of_timestamp_ = false;
  bool last_record_refused_ = false;
  bool has_split_key_ = false; // another run would stop there too
  bool read_to_the_end_ = false;
};

struct summary {
  uint64_t records = 0;
  uint64_t acknowledged = 0;
  uint64_t bytes = 0;
  double seconds = 0;
  bool wrote_prefix = false;
  std::optional<int64_t> key_offset; // of the key's newest record, after a conditional write
};

// Tells how it went and returns the exit status.
int conclude(program::console& term, const produce_options& o, const summary& s,
             const std::optional<client::error>& e, int status) {
  if (o.as_json) {
    program::json out{
        {"records", s.records}, {"acknowledged", s.acknowledged}, {"bytes", s.bytes}, {"seconds", s.seconds}};
    out["error"] = e ? program::json(client::to_string(*e)) : program::json{};
    out["errorReason"] = e ? program::json(e->reason_name()) : program::json{};
    if (o.condition.is_given()) out["offset"] = s.key_offset ? program::json(*s.key_offset) : program::json{};
    term.data_line(program::print(out));
    term.flush();
  }
  if (e) {
    (void)program::fail(term, *e);
    if (s.records > 0)
      term.say(fmt::format("  {} of {} records read were acknowledged", program::format_count(s.acknowledged),
                           program::format_count(s.records)));
    auto done = static_cast<uint64_t>(o.skip) + s.acknowledged;
    if (s.wrote_prefix && s.acknowledged == 0)
      term.say("  no record was written");
    else if (s.wrote_prefix)
      term.say(fmt::format("  the input is written up to its record {0}; the same command with --skip {0} "
                           "continues from there",
                           done));
  } else if (term.error_is_terminal()) {
    term.say(fmt::format("{} records, {} in {:.2f} s{}", program::format_count(s.acknowledged),
                         format_bytes(static_cast<double>(s.bytes)), s.seconds,
                         s.key_offset ? fmt::format("; the key is at offset {}", *s.key_offset) : ""));
  }
  return status;
}

// False if no name has drawn a warning.
bool warn_of_file_types(program::console& term, const produce_options& o) {
  for (const auto& file : o.files) {
    std::error_code unknown;
    const auto path =
        file == "-" ? std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(term.input()), unknown)
                    : std::filesystem::path{file};
    const auto extension = lower_case(path.extension().string());
    if (extension != ".csv" && extension != ".tsv" && extension != ".json") continue;
    warn_of_lines(term, o, path.filename().string(),
                  extension == ".json" ? formats::document_kind::json : formats::document_kind::table);
    return true;
  }
  return false;
}

// The rest of --delivery-timeout. It bounds all of the command, so every step gets what the ones before it
// have not used.
class time_left {
public:
  explicit time_left(const produce_options& o) : given_(o.delivery_timeout) {}
  [[nodiscard]] bool limited() const { return given_.has_value(); }
  [[nodiscard]] std::chrono::milliseconds now() const {
    auto used = std::chrono::duration_cast<std::chrono::milliseconds>(steady::now() - begun_);
    return std::max(given_.value_or(std::chrono::seconds{120}) - (given_ ? used : used.zero()),
                    std::chrono::milliseconds{1});
  }

private:
  std::optional<std::chrono::milliseconds> given_;
  steady::time_point begun_ = steady::now();
};

client::settings settings_within(client::settings settings, const produce_options& o, const time_left& left) {
  auto patience = std::to_string(left.now().count());
  for (const char* name : {"delivery.timeout.ms", "max.block.ms"})
    if (left.limited() || !settings.changed().contains(name)) settings.set(name, patience).value();
  if (left.limited()) {
    settings.set("default.api.timeout.ms", patience).value();
    // With a timeout, the command also waits for a cluster that is not up yet.
    settings.set("bootstrap.wait.ms", patience).value();
  }
  settings.set("acks", o.acks).value();
  o.atomic.apply(settings);
  if (o.partitioner) settings.set("partitioner", name_of(*o.partitioner)).value();
  if (!o.codec.empty()) settings.set("compression.type", o.codec).value();
  // The topic says how large a record may be, and a record of that size needs a place to wait in.
  settings.set("max.request.size", std::to_string(message_bytes_max)).value();
  settings.set("buffer.memory", std::to_string(message_bytes_max + (32u << 20))).value();
  return settings;
}

client::result<client::cluster> connect_within(const program::target& to, const produce_options& o,
                                               const time_left& left) {
  auto begun = left.now();
  auto cluster = client::cluster::connect(settings_within(program::settings_for(to), o, left));
  // One that was long in coming would answer everything else too late.
  if (cluster && left.limited() && left.now() < begun - begun / 10)
    cluster = client::cluster::connect(settings_within(program::settings_for(to), o, left));
  return cluster;
}

client::error terminated(ec code, std::string_view awaited) {
  client::error why{code, fmt::format("ended by SIGTERM before the cluster had acknowledged {}", awaited)};
  why.hint = "look for the records with 'pessoa consume' before writing them again";
  return why;
}

std::optional<std::string_view> find_index_contradiction(const produce_options& o) {
  if (o.delay && o.due) return "--delay and --at both say when the records are due: give one of them";
  if (o.condition.offset && o.condition.absent) return "--if-offset and --if-absent contradict each other";
  if (o.condition.is_given() && (o.atomic.enabled || o.partition || o.acks != "all" || o.skip > 0))
    return "a conditional write is atomic, synced and in its key's partition: leave out --atomic, --acks, -p "
           "and --skip";
  return std::nullopt;
}

std::map<std::string, std::string> settings_needed_by(const produce_options& o) {
  std::map<std::string, std::string> out;
  if (o.delay || o.due) out.emplace(index_due_setting, "true");
  if (o.condition.is_given()) out.insert({{std::string{index_keys_setting}, "true"}, {"retention.ms", "-1"}});
  return out;
}

// The records are stored only if the whole input was read.
void end_conditional_write(produce_run& run, bool is_complete, summary& s) {
  if (!run.conditional() || !is_complete || run.log().first_error()) return;
  const auto appended = run.conditional()->append();
  s.key_offset = appended ? *appended : appended.error().present_offset;
  if (!appended) run.log().refused(appended.error());
}

int produce(program::console& term, produce_options& o) {
  if (o.files.empty()) o.files.emplace_back("-");
  o.input.is_typed_later = o.schemas.encode.values.has_value();
  auto format = formats::input_format::choose(o.format, o.input);
  if (!format) return term.usage(format.error().message, "pessoa produce");
  o.doubts_lines =
      !o.format && format->is(formats::input_format::syntax::text) && !warn_of_file_types(term, o);
  o.format = *format;
  if (o.key
      && (o.format->is(formats::input_format::syntax::json) || o.format->reads('k') || o.input.key_field))
    return term.usage("-k gives every record one key, but the format reads keys from the input",
                      "pessoa produce");
  if (o.partition && o.format->reads('p'))
    return term.usage("-p names one partition, but the format reads partitions from the input",
                      "pessoa produce");
  if (const auto why = o.schemas.find_contradiction()) return term.usage(*why, "pessoa produce");
  if (o.schemas.encode.keys && !o.key && !o.input.key_field
      && !o.format->is(formats::input_format::syntax::json) && !o.format->reads('k'))
    return term.usage("--encode-keys needs keys: give --key-field, -k, or a format with %k",
                      "pessoa produce");
  if (const auto why = find_index_contradiction(o)) return term.usage(*why, "pessoa produce");
  if (auto usable = o.atomic.complete(o.acks); !usable)
    return term.usage(usable.error().message, "pessoa produce");
  auto begun = steady::now();
  time_left left{o};
  summary s;
  auto ended = [&](const client::error& e, int status) {
    s.seconds = std::chrono::duration<double>(steady::now() - begun).count();
    return conclude(term, o, s, e, status);
  };

  auto to = program::resolve(o.connection, term);
  if (!to) return ended(to.error(), program::status_of(to.error().code));
  if (const auto acks = program::settings_for(*to).get("acks").value();
      o.acks == "all" && (acks == "0" || acks == "1"))
    term.warn("the acks of the client settings is ignored; give --acks " + acks + " to wait for less");
  auto cluster = connect_within(*to, o, left);
  if (!cluster)
    return ended(cluster.error(), o.delivery_timeout && cluster.error().code == ec::disconnected
                                      ? static_cast<int>(program::exit_unhealthy)
                                      : program::status_of(cluster.error().code));
  program::announce(term, *cluster);
  auto schemas = schemas::open_record_schemas(o.schemas, *cluster, term, o.topic);
  if (!schemas) return ended(schemas.error(), program::status_of(schemas.error().code));
  auto create = [&] {
    return client::producer::create(*cluster, settings_within(cluster->settings(), o, left));
  };
  auto producer = create();
  if (!producer) return ended(producer.error(), program::status_of(producer.error().code));
  auto topic = find_topic_to_write(term, *cluster, *producer, o.topic, o.create, settings_needed_by(o));
  if (!topic) return ended(topic.error(), program::status_of(topic.error().code));
  if (const auto writable = check_not_mirror(*topic); !writable && !left.limited())
    return ended(writable.error(), program::exit_unhealthy);
  if (topic->restoring)
    term.warn(fmt::format("topic {} is {}, so the records wait for 'pessoa {}'", o.topic,
                          topic->mirror ? "a mirror" : "being restored",
                          topic->mirror ? "mirror promote" : "restore"));
  if (left.limited()) producer = create(); // its records have what is left now
  if (!producer) return ended(producer.error(), program::status_of(producer.error().code));
  if (term.input_is_terminal() && o.files.front() == "-" && term.error_is_terminal())
    term.say("reading records from the terminal, one per line; Ctrl-D ends");

  if (auto open = o.atomic.enabled ? producer->begin_transaction() : client::result<void>{}; !open)
    return ended(open.error(), program::status_of(open.error().code));

  program::interrupts signals;
  produce_run run{term, o, *cluster, *producer, *topic, std::move(schemas->encoders)};
  if (o.condition.is_given()) {
    auto keyed = client::keyed_topic::open(*cluster, o.topic);
    if (!keyed) return ended(keyed.error(), program::status_of(keyed.error().code));
    run.conditional().emplace(std::move(*keyed), o.condition.offset);
  }
  std::optional<program::termination_watch> watch;
  watch.emplace(signals, [&producer] { producer->close(std::chrono::milliseconds{0}); });
  auto read = run.send_all(signals);
  end_conditional_write(run, read && run.read_to_the_end(), s);
  // Every record accepted is answered by its delivery timeout; the flush waits a little longer than that.
  const std::chrono::milliseconds record_time{
      std::stoll(cluster->settings().get("delivery.timeout.ms").value())};
  auto flushed = producer->flush(record_time + std::chrono::seconds{5});
  const bool has_given_up = watch->finish();
  const bool complete = !has_given_up && read && flushed && run.read_to_the_end() && !run.log().first_error();
  client::result<void> committed;
  if (o.atomic.enabled && has_given_up) {
    committed = client::error{ec::transaction_aborted, "ended by SIGTERM before the commit"};
  } else if (o.atomic.enabled) {
    watch.emplace(signals, [&cluster] { cluster->close(); });
    committed = end_atomic_write(*producer, complete);
    if (watch->finish() && complete && !committed) committed = terminated(ec::unknown_result, "the commit");
  }
  producer->close(std::chrono::milliseconds{0});
  s.seconds = std::chrono::duration<double>(steady::now() - begun).count();
  run.log().finish();
  s.records = run.records();
  s.acknowledged = run.log().acknowledged();
  s.bytes = run.bytes();
  s.wrote_prefix = run.wrote_prefix();
  if (!committed) {
    s.acknowledged = 0;
    s.wrote_prefix = !committed.error().in_doubt();
  }

  if (const auto failed = run.log().first_error();
      has_given_up && failed && (failed->code == ec::shutting_down || failed->in_doubt()))
    return conclude(term, o, s, terminated(failed->code, "all records"), program::exit_failed);
  if (auto failed = run.log().first_error())
    return conclude(term, o, s, failed, program::status_of(failed->code));
  if (!flushed) return conclude(term, o, s, flushed.error(), program::status_of(flushed.error().code));
  // An input that cannot be read, or is not what the format says, is a failure but no usage error.
  if (!read) {
    client::error why{read.error()};
    if (why.code == ec::invalid_argument) why.hint = "correct the input there, or give its format with -f";
    return conclude(term, o, s, why, program::exit_failed);
  }
  if (!committed)
    return conclude(term, o, s, committed.error(),
                    committed.error().in_doubt() ? program::exit_unhealthy : program::exit_failed);
  if ((signals.signal() == SIGTERM || o.condition.is_given()) && !run.read_to_the_end())
    return conclude(
        term, o, s,
        client::error{ec::shutting_down, fmt::format("ended by {} before the input was read",
                                                     signals.signal() == SIGTERM ? "SIGTERM" : "a signal")},
        program::exit_failed);
  if (run.read_to_the_end() && run.skipped() < o.skip)
    term.warn(
        fmt::format("--skip {} leaves nothing to write: the input has {} records", o.skip, run.skipped()));
  return conclude(term, o, s, {}, program::exit_ok);
}

template <class... Words>
auto one_of(Words... words) {
  return [=](const std::string& text) -> result<std::string> {
    if (((text == words) || ...)) return text;
    std::string list;
    ((list += (list.empty() ? "" : ", ") + std::string{words}), ...);
    return error{ec::invalid_argument, "'" + text + "' is not one of " + list};
  };
}

} // namespace

void add_produce(program::command parent, program::invocation& inv) {
  auto app = parent.add_subcommand("produce", "Write records from stdin or files to a topic");
  app.footer(
      "Formats read records back from text: %k key, %v value, %h headers (k=v,k=v), %p partition, %d "
      "timestamp in\n"
      "milliseconds; \\n \\t \\r \\0 \\\\ and %% stand for themselves, everything else is a "
      "separator. A record ends at the\n"
      "last separator.\n"
      "json reads objects with key, value, headers and timestamp, as 'pessoa consume -f json' prints them.\n"
      "jsonl stores each JSON object as a value. Both also read an array of objects.\n"
      "csv stores each row of a table as a JSON object, with fields named by the header row. The delimiter "
      "and\n"
      "the header's line are detected. The flags for columns that look like dates or amounts are printed.\n"
      "Examples: pessoa produce orders -f '%k\\t%v\\n' < orders.tsv\n"
      "          pessoa produce orders --key-field customer orders.jsonl\n"
      "          pessoa produce orders -f csv --key-field customer orders.csv");
  auto o = std::make_shared<produce_options>();
  add_topic_name(app, o->topic);
  app.add_words("FILE", o->files, "Files to read, - for stdin (stdin)");
  app.add_parsed(
      "-f,--format", o->format, [](const std::string& t) { return formats::input_format::parse(t); },
      "How records are written in the input, or json, jsonl or csv ('%v\\n')");
  app.add_text("--key-field", o->input.key_field,
               "The JSON field or CSV column that is the key; the whole object or row is the value");
  app.add_parsed("--delimiter", o->input.delimiter, formats::parse_delimiter,
                 "The character between the cells of CSV, or tab (detected)");
  app.add_parsed(
      "--header-line", o->input.header_line,
      [](const std::string& t) { return program::parse_integer(t, 1, INT64_MAX, "a line number"); },
      "The line of the CSV header; lines above it are skipped (detected)");
  app.add_flag("--numbers", o->input.numbers,
               "Store CSV cells such as 7 and -21.50 as numbers; 007 stays a string");
  app.add_each_taken(
      "--number-column",
      [o](const std::string& name) -> result<void> {
        o->input.declared.push_back({name, formats::column_type::number});
        return {};
      },
      "Store this CSV column as numbers, and refuse other text in it; may be repeated");
  app.add_parsed("--decimal-mark", o->input.style.decimal_mark, formats::parse_decimal_mark,
                 "point or comma, in the numbers of CSV; the other mark then separates thousands");
  app.add_each_taken(
      "--currency",
      [o](const std::string& text) -> result<void> {
        PESSOA_TRY(auto sign, formats::parse_currency(text));
        o->input.style.currencies.push_back(std::move(sign));
        return {};
      },
      "Drop this sign or code from the numbers of CSV, such as '$' or EUR; may be repeated");
  app.add_each_taken(
      "--date-column",
      [o](const std::string& text) -> result<void> {
        PESSOA_TRY(auto column, formats::parse_date_column(text));
        o->input.declared.push_back(std::move(column));
        return {};
      },
      "NAME=FORMAT, such as 'day=DD.MM.YYYY HH24:MI': store this CSV column as dates or times; may be "
      "repeated");
  app.add_parsed("--columns", o->input.column_names, formats::parse_column_names,
                 "The names of the columns, such as id,name, for CSV without a header row");
  app.add_parsed("--totals", o->input.totals, formats::parse_totals_policy,
                 "keep, skip or refuse a row of CSV that looks like a row of totals");
  app.add_parsed(
      "--skip", o->skip,
      [](const std::string& t) { return program::parse_integer(t, 0, INT64_MAX, "a number of records"); },
      "Leave out this many records at the start, to continue after an error");
  app.add_text("-k,--key", o->key, "The key of every record");
  app.add_each_taken(
      "-H,--header",
      [o](const std::string& text) -> result<void> {
        PESSOA_TRY(auto pair, program::parse_pair(text, "a header"));
        o->headers.push_back(std::move(pair));
        return {};
      },
      "KEY=VALUE for every record; may be repeated");
  app.add_text("-Z,--null", o->input.null_text,
               "Keys, values and CSV cells that are exactly this text are null");
  app.add_parsed(
      "-p,--partition", o->partition,
      [](const std::string& t) { return program::parse_integer(t, 0, INT32_MAX, "a partition"); },
      "Write to this partition only");
  add_partitioner(app, o->partitioner);
  app.add_parsed("--acks", o->acks, one_of("all", "1", "0"),
                 "all: synced on all in-sync replicas; 1: the same, or on the leader with "
                 "leader.acks.enable; 0: no acknowledgement");
  app.add_parsed("-z,--compression", o->codec, one_of("none", "gzip", "snappy", "lz4", "zstd"),
                 "none, gzip, snappy, lz4 or zstd (none)");
  schemas::add_encode_options(app, o->schemas.encode);
  schemas::add_registry_options(app, o->schemas.registry);
  add_atomic_options(app, o->atomic);
  add_condition_options(app, o->condition);
  app.add_parsed("--delay", o->delay, program::parse_duration,
                 "Queues deliver the records only after this time, such as 90s; the topic needs index.due");
  app.add_parsed(
      "--at", o->due,
      [](const std::string& t) -> result<timestamp> {
        auto time = parse_due_time(t);
        return time ? time : error{ec::invalid_argument, pessoa::quoted(t) + ' ' + time.error().message};
      },
      "Or no earlier than this time, such as 2027-03-01T09:00:00Z");
  app.add_flag("--create", o->create, "Create the topic if it does not exist");
  app.add_parsed("--rate", o->rate, program::parse_rate, "At most this many records per second");
  app.add_parsed(
      "--report", o->report, [](const std::string& t) { return formats::record_printer::parse(t); },
      "Print a line per record when its acknowledgement arrives, such as '%t %p %o %k %v'");
  app.add_parsed(
      "--delivery-timeout", o->delivery_timeout,
      [](const std::string& t) -> result<std::chrono::milliseconds> {
        PESSOA_TRY(auto time, program::parse_duration(t));
        if (time.count() < 1 || time > std::chrono::hours{7 * 24})
          return error{ec::invalid_argument, "the delivery timeout must be between 1ms and 7d"};
        return time;
      },
      "Exit with 3 unless all records are acknowledged within this time (120s for each record)");
  program::add_output(app, o->as_json);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return produce(term, *o); }; });
}

} // namespace pessoa::cli
