// pessoa topic copy FROM TO. docs/internals/protocols/key-placement.md
#include "client/backup_access.hpp"
#include "client/core/due_header.hpp"
#include "client/scan.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/batch/compression.hpp"
#include "schema/partitioners.hpp"
#include "schema/topic_config.hpp"
#include "services/program/values.hpp"
#include "tools/cli/topic/copy_order.hpp"
#include "tools/cli/topic/copy_target.hpp"
#include "tools/cli/topic/copy_writer.hpp"
#include "tools/cli/topic/topic.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

using steady = std::chrono::steady_clock;

// Of records that wait for older ones of other partitions.
constexpr size_t merge_bytes_max = 64U << 20U;
constexpr std::chrono::milliseconds poll_time{50};
constexpr int64_t newest_offsets_sampled = 100;

struct copy_options : copy_request {
  program::connection_options connection;
};

std::string setting_of(const client::topic_info& topic, std::string_view name) {
  const auto found = topic.config.find(std::string{name});
  return found == topic.config.end() ? "" : found->second;
}

// The committed records from these offsets on, by partition, up to the present ends. It waits for open transactions.
client::result<client::scan> read_from(const client::cluster& cluster, const client::topic_info& topic,
                                       const std::vector<int64_t>& offsets, client::scan_options options) {
  options.settings["isolation.level"] = "read_committed";
  PESSOA_TRY(auto reader, client::scan::open(cluster, std::move(options)));
  std::vector<client::topic_partition> all;
  client::partition_ranges begun;
  for (const auto& each : topic.partitions) {
    all.push_back({topic.name, each.index});
    if (const auto index = static_cast<size_t>(each.index); index < offsets.size())
      begun[all.back()] = {offsets[index], offsets[index]};
  }
  PESSOA_CHECK(reader.add(begun));
  PESSOA_CHECK(reader.add_to_end(all, client::on_open_transaction::wait));
  return reader;
}

client::result<bool> has_records_from(const client::cluster& cluster, const client::topic_info& topic,
                                      const std::vector<int64_t>& offsets, client::on_deleted deleted) {
  PESSOA_TRY(auto reader, read_from(cluster, topic, offsets, {deleted}));
  PESSOA_TRY(const auto first, reader.next());
  return !first.empty();
}

// That of the client's settings, or else of the first compressed batch that a sample of each partition has.
client::result<std::string> find_codec_for(const client::cluster& cluster, const client::topic_info& topic) {
  auto given = cluster.settings().get("compression.type").value();
  if (given != compression_name(compression::none)) return given;
  const client::backup_access logs{cluster};
  std::vector<client::partition_ref> all;
  all.reserve(topic.partitions.size());
  for (const auto& each : topic.partitions)
    all.push_back({&topic, each.index});
  PESSOA_TRY(const auto starts, logs.offsets(all, client::log_bound::start));
  PESSOA_TRY(const auto ends, logs.offsets(all, client::log_bound::last_stable));
  for (size_t i = 0; i < all.size(); ++i) {
    if (starts[i] >= ends[i]) continue;
    for (const auto from : {starts[i], ends[i] - std::min(ends[i] - starts[i], newest_offsets_sampled)}) {
      const auto sample = logs.read(topic, all[i].index, from, key_sample_bytes_max);
      if (!sample && sample.error().code == ec::offset_out_of_range) continue; // retention has passed it
      PESSOA_CHECK(sample);
      for (byte_view rest = sample->data; !rest.empty();) {
        PESSOA_TRY(const auto header, parse_batch_header(rest));
        if (header.codec() != compression::none) return std::string{compression_name(header.codec())};
        rest = rest.subspan(header.size());
      }
    }
  }
  return given;
}

struct key_study {
  partitioner_set fitting = partitioner_set::all();
  bool has_empty_key = false; // it fits any partition
};

// By up to so many records of each partition.
client::result<key_study> find_fitting(const client::cluster& cluster, const client::topic_info& topic,
                                       uint64_t records_max) {
  key_study found;
  auto& fitting = found.fitting;
  const auto count = static_cast<int32_t>(topic.partitions.size());
  if (count == 1) return found;
  std::vector<uint64_t> seen(topic.partitions.size());
  PESSOA_TRY(auto reader, read_from(cluster, topic, {}, {client::on_deleted::skip}));
  PESSOA_CHECK(reader.visit(
      [&](const client::topic_partition& at, const client::received& record) -> client::result<bool> {
        if (record.key) fitting = fitting.fitting(as_bytes(*record.key), partition_id{at.partition}, count);
        if (record.key && record.key->empty()) found.has_empty_key = true;
        return !fitting.empty() && ++seen[static_cast<size_t>(at.partition)] < records_max;
      }));
  return found;
}

class copy_run {
public:
  copy_run(program::console& term, const copy_request& request, client::cluster cluster,
           client::topic_description source, client::topic_description target, copy_writer writer)
      : term_(term), request_(request), cluster_(std::move(cluster)), source_(std::move(source)),
        target_(std::move(target)), writer_(std::move(writer)) {}

  client::result<void> run() {
    PESSOA_CHECK(find_start());
    PESSOA_TRY(target_.topic,
               copy_settings(cluster_, request_, source_, target_, copy_stage::before_records));
    PESSOA_CHECK(with_way_on(study_keys()));
    PESSOA_CHECK(settle_doubts());
    PESSOA_CHECK(with_way_on(copy_records()));
    tell_of_records();
    PESSOA_CHECK(with_way_on(check_source_has_not_grown()));
    PESSOA_TRY(target_, client::admin{cluster_}.describe_topic(request_.to));
    PESSOA_CHECK(copy_settings(cluster_, request_, source_, target_, copy_stage::after_records));
    for (const auto guard : {value_guard_setting, key_guard_setting})
      if (!setting_of(source_.topic, guard).empty())
        term_.say(joined("  ", guard, " belongs to the schemas of ", request_.from,
                         "; 'pessoa schema require' gives ", request_.to, " its own"));
    return writer_.forget_progress();
  }

private:
  [[nodiscard]] std::string start_again() const {
    return joined("begin again after ", cited(command_for("topic delete", request_.to)));
  }

  [[nodiscard]] client::result<void> with_way_on(const client::result<void>& step) const {
    if (step) return step;
    auto why = step.error();
    if (why.code == ec::offset_out_of_range)
      why.hint = start_again();
    else
      why.hint +=
          joined(why.hint.empty() ? "" : "\n  then: ", "run this command again, which copies the rest");
    return why;
  }

  client::result<void> find_start() {
    PESSOA_TRY(const auto earlier, writer_.find_progress());
    auto written = earlier ? earlier->written : std::vector<int64_t>{};
    PESSOA_TRY(const bool has_others,
               has_records_from(cluster_, target_.topic, written, client::on_deleted::skip));
    if (has_others || (earlier && written.size() != target_.partitions.size()))
      return client::with_remedy(ec::topic_exists,
                                 joined("topic ", pessoa::quoted(request_.to),
                                        " has records that are not of an unfinished copy of ",
                                        pessoa::quoted(request_.from)),
                                 "name a new topic, or " + start_again());
    written.resize(target_.partitions.size());
    writer_.start(std::move(written));
    is_resumed_ = earlier.has_value();
    if (earlier) {
      read_ = earlier->read;
      return check_no_tombstone_is_gone();
    }
    if (setting_of(target_.topic, "message.timestamp.type") == "LogAppendTime")
      return client::with_remedy(
          ec::invalid_config,
          joined("topic ", pessoa::quoted(request_.to), " would replace the records' times"),
          "name a new topic, with -c message.timestamp.type=LogAppendTime for its later records");
    return writer_.forget_progress(); // of a copy into a former topic of this name
  }

  // Tombstones wait for the copy's group, unless the topic has a limit of its own.
  [[nodiscard]] client::result<void> check_no_tombstone_is_gone() const {
    if (!source_.chosen_config || !source_.chosen_config->contains("delete.retention.ms")) return {};
    for (size_t i = 0; i < std::min(read_.size(), source_.partitions.size()); ++i)
      if (source_.partitions[i].tombstones_end > read_[i])
        return client::with_remedy(ec::offset_out_of_range,
                                   joined("compaction has removed tombstones of ", request_.from, '-', i,
                                          " that the copy has not read, so it could keep deleted keys"),
                                   start_again());
    return {};
  }

  client::result<void> study_keys() {
    const bool is_table = client::is_compacted(source_.topic);
    PESSOA_TRY(const auto of_source,
               find_fitting(cluster_, source_.topic, is_table ? UINT64_MAX : key_sample_records_max));
    PESSOA_CHECK(choose_partitioner(of_source.fitting));
    if (!is_table || (!of_source.fitting.empty() && !of_source.has_empty_key)) return {};
    PESSOA_TRY(auto reader, read_from(cluster_, source_.topic, {}, {client::on_deleted::skip}));
    PESSOA_CHECK(reader.for_each([&](const client::received& record) {
      auto noted = record;
      if (!of_source.fitting.empty() && record.key && !record.key->empty())
        noted.key.reset(); // it cannot be split
      split_.note(noted);
      return client::result<void>{};
    }));
    split_count_ = split_.drop_whole_keys();
    return {};
  }

  client::result<void> settle_doubts() {
    const auto doubts = split_.settle_doubts(request_.keeps_doubtful_rows.value_or(false));
    doubtful_count_ = doubts.count;
    if (doubts.count == 0 || request_.keeps_doubtful_rows) return {};
    return client::with_remedy(
        ec::invalid_record,
        joined(
            "topic ", pessoa::quoted(request_.from), " does not tell the newest version of ",
            program::format_count(doubts.count), doubts.count == 1 ? " key, " : " keys, such as ",
            pessoa::quoted(doubts.example),
            ": a row has a later tombstone in another partition, which has deleted it or only moved it, or "
            "another value of the same time"),
        "give --in-doubt keep if such rows were moved, or --in-doubt delete if they were deleted; of two "
        "values, "
        "either keeps that of the higher partition\n  or: write each such row again, or a tombstone to its "
        "partition");
  }

  // The source's, so that its producers can go on with the copy.
  client::result<void> choose_partitioner(partitioner_set of_source) {
    auto allowed = partitioner_set::all();
    if (is_resumed_) {
      PESSOA_TRY(const auto of_target, find_fitting(cluster_, target_.topic, UINT64_MAX));
      allowed = of_target.fitting;
    }
    auto demanded = request_.partitioner;
    if (!demanded) demanded = partitioner_named(cluster_.settings().get("partitioner").value());
    if (!demanded && setting_of(target_.topic, index_keys_setting) == "true")
      demanded = key_partitioner::murmur2;
    if (allowed.empty() || (demanded && !allowed.contains(*demanded)))
      return client::with_remedy(
          ec::invalid_config,
          joined("the keys that ", pessoa::quoted(request_.to), " has so far fit another partitioner"),
          start_again());
    const auto both = allowed & of_source;
    partitioner_ = demanded.value_or((both.empty() ? allowed : both).preferred());
    return {};
  }

  client::result<void> copy_records() {
    PESSOA_TRY(auto reader, read_from(cluster_, source_.topic, read_,
                                      {client::on_deleted::fail, client::on_compaction::read_past}));
    partition_merge merge{positions_of(reader)};
    const std::chrono::milliseconds patience{
        std::stoll(cluster_.settings().get("default.api.timeout.ms").value())};
    auto moved_at = steady::now();
    for (auto progress = reader.progress().read; !reader.is_done();) {
      PESSOA_TRY(const auto batch, reader.poll(poll_time));
      for (const auto& record : batch)
        merge.add(record);
      for (const auto& [at, range] : reader.ranges())
        merge.expect(at.partition, !reader.is_done(at));
      PESSOA_CHECK(write_merged(merge));
      for (const auto& [at, range] : reader.ranges())
        reader.pause(at, merge.waiting_bytes(at.partition) > merge_bytes_max / reader.ranges().size());
      if (const auto now = reader.progress().read; std::exchange(progress, now) != now)
        moved_at = steady::now();
      if (steady::now() - moved_at > patience) return stalled(reader);
    }
    read_ = positions_of(reader);
    return writer_.commit(read_);
  }

  static std::vector<int64_t> positions_of(const client::scan& reader) {
    std::vector<int64_t> out;
    for (const auto& [at, range] : reader.ranges())
      out.push_back(reader.position(at));
    return out;
  }

  [[nodiscard]] client::error stalled(const client::scan& reader) const {
    auto why = client::with_remedy(
        ec::timed_out, joined("topic ", pessoa::quoted(request_.from), " cannot be read to its end"),
        "look for an open transaction with 'pessoa txn list', and at 'pessoa cluster health'");
    why.last_causes = reader.source().troubles();
    return why;
  }

  client::result<void> write_merged(partition_merge& merge) {
    const auto count = static_cast<int32_t>(target_.partitions.size());
    const bool has_due_times = client::has_setting(target_.topic, index_due_setting);
    for (;;) {
      if (writer_.is_commit_due()) PESSOA_CHECK(writer_.commit(merge.positions()));
      auto taken = merge.take();
      if (!taken) return {};
      if (split_.is_outdated(*taken, merge.positions())) {
        ++outdated_;
        continue;
      }
      auto& record = taken->record;
      record.partition = record.key ? partition_of_key(partitioner_, as_bytes(*record.key), count).value()
                                    : taken->partition % count;
      adapt_due_headers(record.headers, has_due_times);
      if (const auto sent = writer_.write(record); !sent) {
        auto why = sent.error();
        why.message = joined("at offset ", taken->offset, " of ", request_.from, '-', taken->partition, ": ",
                             why.message);
        return why;
      }
      ++copied_;
    }
  }

  void tell_of_records() const {
    term_.say(joined("copied ", program::format_count(copied_), is_resumed_ ? " more" : "",
                     copied_ == 1 ? " record from " : " records from ", request_.from, " to ", request_.to));
    if (split_count_ > 0)
      term_.say(
          joined("  keys that were in several partitions: ", program::format_count(split_count_),
                 "; each ends with its newest version, and older ones that would follow it are left out: ",
                 program::format_count(outdated_)));
    if (doubtful_count_ > 0)
      term_.say("  keys that --in-doubt has decided: " + program::format_count(doubtful_count_));
    if (target_.partitions.size() > 1)
      term_.say(joined("  keys are placed by ", name_of(partitioner_), ", which Kafka's producers to ",
                       request_.to, " must use too"));
  }

  [[nodiscard]] client::result<void> check_source_has_not_grown() const {
    PESSOA_TRY(const auto now, cluster_.topic(request_.from));
    if (now.id != source_.topic.id)
      return {ec::offset_out_of_range,
              joined("topic ", pessoa::quoted(request_.from), " was deleted and created again")};
    PESSOA_TRY(const bool has_grown, has_records_from(cluster_, now, read_, client::on_deleted::fail));
    if (!has_grown) return {};
    return client::with_remedy(
        ec::invalid_argument,
        joined("topic ", pessoa::quoted(request_.from), " has got further records during the copy"),
        "stop its producers");
  }

  program::console& term_;
  const copy_request& request_;
  client::cluster cluster_;
  client::topic_description source_, target_;
  copy_writer writer_;
  std::vector<int64_t> read_; // by partition of the source; one that is missing begins at its start
  bool is_resumed_ = false;
  key_partitioner partitioner_ = key_partitioner::murmur2;
  newest_versions split_;
  uint64_t copied_ = 0, outdated_ = 0, split_count_ = 0, doubtful_count_ = 0;
};

client::result<void> copy_topic(program::console& term, const client::cluster& cluster,
                                const copy_request& request) {
  PESSOA_TRY(auto source, client::admin{cluster}.describe_topic(request.from));
  PESSOA_CHECK(client::check_right_to_read(cluster, {{request.from, 0}}));
  PESSOA_TRY(const auto codec, find_codec_for(cluster, source.topic));
  PESSOA_TRY(auto writer, copy_writer::open(cluster, request.from, request.to, codec));
  PESSOA_TRY(auto target, open_copy_target(term, cluster, request, source));
  return copy_run{term, request, cluster, std::move(source), std::move(target), std::move(writer)}.run();
}

int run_copy(program::console& term, const copy_options& o) {
  if (o.from == o.to) return term.usage("a topic cannot be copied into itself", "pessoa topic copy");
  const auto cluster = program::connect(o.connection, term);
  if (!cluster) return program::fail(term, cluster.error());
  program::announce(term, *cluster);
  const auto copied = copy_topic(term, *cluster, o);
  return copied ? program::exit_ok : program::fail_at_runtime(term, copied.error());
}

} // namespace

void add_topic_copy(program::command topic, program::invocation& inv) {
  auto app = topic.add_subcommand("copy", "Copy a topic into a new one, by key and in order");
  auto o = std::make_shared<copy_options>();
  app.footer("The copy gets the committed records, the settings and the description of the columns.\n"
             "After an interruption, or if FROM has grown meanwhile, the same command copies the rest.\n"
             "Example: pessoa topic copy customers customers2 --partitions 12");
  const auto name = [](const std::string& text) -> result<std::string> {
    PESSOA_CHECK(check_topic_name(text));
    return text;
  };
  app.add_parsed("FROM", o->from, name, "The topic to copy").required();
  app.add_parsed("TO", o->to, name, "A new or empty topic").required();
  app.add_parsed(
      "-p,--partitions", o->partitions,
      [](const std::string& text) {
        return program::parse_integer(text, 1, 10'000, "a number of partitions");
      },
      "The partitions of the copy (as many as FROM has)");
  add_partitioner(app, o->partitioner);
  app.add_parsed(
      "--in-doubt", o->keeps_doubtful_rows,
      [](const std::string& text) -> result<bool> {
        if (text == "keep" || text == "delete") return text == "keep";
        return error{ec::invalid_argument, pessoa::quoted(text) + " is not one of keep, delete"};
      },
      "keep or delete a row whose later tombstone in another partition may only have moved it");
  add_topic_config(app, o->config, true);
  program::add_connection(app, o->connection);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_copy(term, *o); }; });
}

} // namespace pessoa::cli
