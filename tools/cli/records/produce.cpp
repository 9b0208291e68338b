// pessoa produce TOPIC: records from stdin or files. Exit status 0 means that every record was acknowledged.
#include "schema/due_time.hpp"
#include "schema/limits.hpp"
#include "schema/topic_config.hpp"
#include "services/formats/input_option_table.hpp"
#include "services/formats/input_source.hpp"
#include "services/formats/kept_input.hpp"
#include "services/load/record_loader.hpp"
#include "services/program/interrupt.hpp"
#include "services/program/json.hpp"
#include "services/program/values.hpp"
#include "services/schemas/record_schemas.hpp"
#include "tools/cli/command/command.hpp"
#include "tools/cli/records/atomic_write.hpp"
#include "tools/cli/records/conditional_write.hpp"
#include "tools/cli/records/delivery_log.hpp"
#include "tools/cli/records/keyless_spread.hpp"
#include "tools/cli/records/line_doubts.hpp"
#include "tools/cli/records/load_description.hpp"
#include "tools/cli/records/produce_topic.hpp"
#include "tools/cli/topic/topic.hpp"

#include <fmt/format.h>

#include <csignal>
#include <filesystem>
#include <unistd.h>

namespace pessoa::cli {

namespace {

using steady = std::chrono::steady_clock;

// The checked records of files wait in memory, up to so much. A file that does not fit is read again.
constexpr size_t kept_bytes_max = 128 << 20;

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
  bool doubts_lines = false; // no format was given
};

std::filesystem::path path_of_input(const program::console& term, const std::string& file) {
  return file == "-" ? "/proc/self/fd/" + std::to_string(term.input()) : file;
}

std::string name_of_input(const std::string& file) { return file == "-" ? "standard input" : file; }

// None for a pipe or a terminal, which can be read only once.
std::optional<uintmax_t> size_of_file(const program::console& term, const std::string& file) {
  std::error_code failure;
  const auto size = std::filesystem::file_size(path_of_input(term, file), failure);
  return failure ? std::nullopt : std::optional{size};
}

load::load_settings load_settings_of(const produce_options& o) {
  return {.format = *o.format,
          .input = o.input,
          .key = o.key,
          .headers = o.headers,
          .partition = o.partition ? std::optional{static_cast<int32_t>(*o.partition)} : std::nullopt,
          .overrides_partitions = o.partition.has_value(),
          .delay = o.delay,
          .due_ms = o.due ? std::optional{o.due->value()} : std::nullopt,
          .has_literal_times = o.schemas.encode.has_literal_times,
          .skip = o.skip};
}

// One run: reads, sends, and knows how far it came.
class produce_run {
public:
  produce_run(program::console& term, const produce_options& o, const client::cluster& cluster,
              client::producer producer, const client::topic_info& topic,
              const schemas::topic_encoders& encoders)
      : term_(term), o_(o), settings_(load_settings_of(o)), producer_(std::move(producer)),
        checker_(settings_, cluster, topic, encoders), loader_(settings_, cluster, topic, encoders),
        spread_(topic), log_(term, o.topic, o.report), description_(term, cluster, topic, o.input.declared) {}

  // Checks all files, and then sends everything. The error: of the input; failures of records are in log().
  result<void> send_all(const program::interrupts& signals) {
    std::vector<std::optional<formats::kept_input>> kept(o_.files.size());
    for (const auto current : {pass::check, pass::send})
      for (size_t i = 0; i < kept.size(); ++i) {
        if (signals.raised() || log_.stopped()) return {};
        if (kept[i])
          send_kept(name_of_input(o_.files[i]), *kept[i], signals);
        else
          PESSOA_CHECK(read_file(o_.files[i], current, signals));
        kept[i] = std::exchange(keeping_, std::nullopt);
        kept_bytes_ += kept[i] ? kept[i]->bytes() : 0;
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
  [[nodiscard]] int64_t skipped() const { return loader_.skipped(); }
  // Every record that the producer accepted was acknowledged, so the written records are the first of the input.
  [[nodiscard]] bool wrote_prefix() const {
    return !loader_.has_split_key() && log_.acknowledged() + (last_record_refused_ ? 1 : 0) == records_;
  }

private:
  enum class pass : uint8_t { check, send };

  result<void> read_file(const std::string& file, pass current, const program::interrupts& signals) {
    const auto size = size_of_file(term_, file);
    const bool is_file = size.has_value();
    std::error_code unknown;
    if (current == pass::check && !is_file && (file == "-" || std::filesystem::is_other(file, unknown)))
      return {};
    if (current == pass::check && !o_.format->is(formats::input_format::syntax::text)
        && kept_bytes_ + size.value_or(0) <= kept_bytes_max)
      keeping_.emplace();
    if (file == "-") {
      const auto start = ::lseek(term_.input(), 0, SEEK_CUR);
      auto read = read_input(term_.input(), file, is_file, current, signals);
      if (current == pass::check && !keeping_) ::lseek(term_.input(), start, SEEK_SET);
      return read;
    }
    const auto opened = formats::open_file::open(file);
    if (!opened && (o_.schemas.encode.values == "" || o_.schemas.encode.keys == ""))
      return error{opened.error().code, opened.error().message + "; a subject is named as --encode=SUBJECT",
                   opened.error().reason};
    if (!opened) return opened.error();
    return read_input(opened->descriptor(), file, is_file, current, signals);
  }

  result<void> read_input(int descriptor, const std::string& file, bool is_file, pass current,
                          const program::interrupts& signals) {
    const auto name = name_of_input(file);
    const auto named = [&name](const error& why) {
      return error{why.code, name + ": " + why.message, why.reason};
    };
    auto source = formats::make_source(descriptor, name, {signals.descriptor(), log_.stop_descriptor()});
    auto options = o_.input;
    options.is_checked_whole = is_file;
    formats::record_input input{*o_.format, *source, options};
    while (!signals.raised() && !log_.stopped()) {
      const auto next = input.next();
      if (next && *next && input.count() == 1 && o_.doubts_lines)
        if (const auto meant = check_lines(file, input, **next); !meant) return named(meant.error());
      if (current == pass::send || !next) show_warnings(name, input);
      if (!next && next.error().code == ec::timed_out) return {};
      if (!next) return named(next.error());
      if (!*next && keeping_) keeping_->finish(input);
      if (!*next) return {};
      if (current == pass::send)
        send(name, input, **next, signals);
      else
        check(name, input, **next);
    }
    return {};
  }

  void check(const std::string& name, formats::record_input& input, const formats::input_record& record) {
    if (const auto admitted = checker_.admit(record); !admitted) refuse(name, input, admitted.error());
    if (keeping_) keeping_->add(input);
    if (keeping_ && kept_bytes_ + keeping_->bytes() > kept_bytes_max) keeping_.reset();
  }

  void send_kept(const std::string& name, formats::kept_input& input, const program::interrupts& signals) {
    for (const auto& warning : input.warnings())
      term_.warn(name + ": " + warning);
    for (auto next = input.next(); next && !signals.raised() && !log_.stopped(); next = input.next())
      send(name, input, *next, signals);
  }

  [[nodiscard]] result<void> check_lines(const std::string& file, const formats::record_input& input,
                                         const formats::input_record& first) const {
    std::error_code unknown;
    const auto path = file == "-" ? std::filesystem::read_symlink(path_of_input(term_, file), unknown)
                                  : std::filesystem::path{file};
    return check_lines_are_meant(path, input, as_text(first.record.value.value_or(byte_view{})),
                                 !o_.schemas.encode.values);
  }

  void show_warnings(const std::string& name, formats::record_input& input) {
    if (input.keeps_unusual_bytes() && !std::exchange(warned_of_bytes_, true))
      term_.warn(describe_kept_bytes(name, input));
    for (const auto& warning : input.take_warnings())
      term_.warn(name + ": " + warning);
  }

  void refuse(const std::string& name, const auto& input, client::error why) {
    why.message = fmt::format("{}: {}: {}", name, input.position(), why.message);
    log_.refused(why);
  }

  void begin_table(const std::string& name, const auto& input) {
    if (term_.error_is_terminal())
      term_.say(fmt::format("{} has the columns {}", name,
                            pessoa::quoted(program::join(input.column_names(), ", "), 400)));
    if (!o_.schemas.encode.values) description_.add_file(input.column_names());
  }

  // Keeps the rate. False when a signal came instead.
  bool await_turn(const program::interrupts& signals) {
    if (records_ == 0) first_ = steady::now();
    auto due = first_
               + std::chrono::duration_cast<steady::duration>(
                   std::chrono::duration<double>(static_cast<double>(records_) / *o_.rate));
    return signals.wait_for(due - steady::now());
  }

  void send(const std::string& name, const auto& input, const formats::input_record& from,
            const program::interrupts& signals) {
    if (input.count() == 1 && o_.format->is(formats::input_format::syntax::csv)) begin_table(name, input);
    auto admitted = loader_.admit(from);
    if (admitted && (!*admitted || (o_.rate && !await_turn(signals)))) return;
    ++records_;
    const auto sent = admitted ? hand_over(**admitted) : admitted.error();
    if (sent) return;
    refuse(name, input, sent.error());
    last_record_refused_ = true;
  }

  client::result<void> hand_over(load::loaded_record& record) {
    auto& out = record.encoded;
    if (!out.partition && !out.key) out.partition = spread_.next_partition(out.value.value_or("").size());
    bytes_ += out.key.value_or("").size() + out.value.value_or("").size();
    if (conditional_) return conditional_->add(out, log_.expect(record.as_given));
    return producer_.send(o_.topic, out, log_.expect(record.as_given));
  }

  program::console& term_;
  const produce_options& o_;
  load::load_settings settings_;
  client::producer producer_;
  load::record_loader checker_, loader_;
  keyless_spread spread_;
  delivery_log log_;
  std::optional<conditional_write> conditional_;
  load_description description_;
  std::optional<formats::kept_input> keeping_; // of the file that is being checked
  size_t kept_bytes_ = 0;                      // of the files before it
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
  steady::time_point first_;
  bool warned_of_bytes_ = false;
  bool last_record_refused_ = false;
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

bool reads_only_files(const program::console& term, const produce_options& o) {
  return std::ranges::all_of(o.files,
                             [&](const std::string& file) { return size_of_file(term, file).has_value(); });
}

// Each batch costs the node a request and a sync. But a lookup reads a whole batch, so an indexed topic keeps small ones.
bool takes_large_batches(const program::console& term, const produce_options& o,
                         const client::topic_info& topic) {
  constexpr uintmax_t large_file_bytes = 4 << 20;
  const auto is_on = [&](std::string_view name) {
    const auto found = topic.config.find(std::string{name});
    return found != topic.config.end() && found->second == "true";
  };
  return !o.rate && !o.report && !is_on(index_keys_setting) && !is_on(index_due_setting)
         && reads_only_files(term, o) && std::ranges::any_of(o.files, [&](const std::string& file) {
              return size_of_file(term, file) >= large_file_bytes;
            });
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
  o.doubts_lines = !o.format && format->is(formats::input_format::syntax::text);
  o.format = *format;
  if (o.key
      && (o.format->is(formats::input_format::syntax::json) || o.format->reads('k') || o.input.key_field))
    return term.usage("-k gives every record one key, but the format reads keys from the input",
                      "pessoa produce");
  if (o.partition && o.format->reads('p'))
    return term.usage("-p names one partition, but the format reads partitions from the input",
                      "pessoa produce");
  auto for_schemas = o.schemas;
  for_schemas.encode.has_literal_times = false; // it also applies to timestamps
  if (const auto why = for_schemas.find_contradiction()) return term.usage(*why, "pessoa produce");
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
  bool has_large_batches = false;
  auto create = [&] {
    auto settings = settings_within(cluster->settings(), o, left);
    for (const auto& [name, value] : {std::pair{"batch.size", "524288"}, {"linger.ms", "200"}})
      if (has_large_batches && !settings.changed().contains(name)) settings.set(name, value).value();
    return client::producer::create(*cluster, settings);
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
  has_large_batches = !left.limited() && takes_large_batches(term, o, *topic);
  if (left.limited() || has_large_batches) producer = create(); // its records have what is left now
  if (!producer) return ended(producer.error(), program::status_of(producer.error().code));
  if (term.input_is_terminal() && o.files.front() == "-" && term.error_is_terminal())
    term.say("reading records from the terminal, one per line; Ctrl-D ends");

  if (auto open = o.atomic.enabled ? producer->begin_transaction() : client::result<void>{}; !open)
    return ended(open.error(), program::status_of(open.error().code));

  program::interrupts signals;
  produce_run run{term, o, *cluster, *producer, *topic, schemas->encoders};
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
  const bool has_file =
      std::ranges::any_of(o.files, [&](const auto& each) { return size_of_file(term, each).has_value(); });
  if ((signals.signal() == SIGTERM || o.condition.is_given() || has_file) && !run.read_to_the_end()) {
    client::error why{ec::shutting_down, fmt::format("ended by {} before the input was read",
                                                     signals.signal() == SIGTERM ? "SIGTERM" : "a signal")};
    why.hint = "run the command again, without the records that are written";
    return conclude(term, o, s, why, program::exit_failed);
  }
  if (run.read_to_the_end() && run.skipped() < o.skip)
    term.warn(
        fmt::format("--skip {} leaves nothing to write: the input has {} records", o.skip, run.skipped()));
  return conclude(term, o, s, {}, program::exit_ok);
}

void add_input_options(program::command app, formats::input_options& target) {
  using values = formats::input_option::values;
  for (const auto& option : formats::input_option_table()) {
    const std::string flags{option.flags}, help{option.help};
    const auto take = [&target, set = option.set](const std::string& text) { return set(target, text); };
    if (option.takes == values::none)
      app.add_flag(flags, target.*option.flag, help);
    else if (option.takes == values::one)
      app.add_taken(flags, take, help);
    else
      app.add_each_taken(flags, take, help);
  }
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
  add_input_options(app, o->input);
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
