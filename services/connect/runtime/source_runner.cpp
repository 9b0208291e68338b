#include "services/connect/runtime/source_runner.hpp"

#include "client/scan.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/id_headers.hpp"
#include "services/connect/runtime/description_publisher.hpp"
#include "services/connect/runtime/key_sweep.hpp"
#include "services/connect/runtime/obstructed_source.hpp"
#include "services/connect/runtime/output_claims.hpp"
#include "services/connect/runtime/output_watch.hpp"
#include "services/connect/runtime/reading_source.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/row_index.hpp"
#include "services/connect/runtime/setup.hpp"
#include "services/connect/runtime/table_topics.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr duration empty_read_pause = std::chrono::milliseconds{5};
constexpr duration output_check_interval = std::chrono::seconds{1};
constexpr duration publication_time_max = std::chrono::seconds{3};
constexpr size_t warnings_remembered = 1000;

void rewrite_part(client::record& record, bool is_key, std::optional<std::string> bytes) {
  auto& part = is_key ? record.key : record.value;
  if (!record.headers.empty() && bytes != part) drop_id_header(record.headers, is_key);
  part = std::move(bytes);
}

// Returns how many records were filtered out.
uint64_t transform_batch(const definition& of, source_batch& batch, int64_t now_ms) {
  std::vector<source_record> kept;
  uint64_t filtered = 0;
  for (auto& each : batch.records) {
    auto& record = each.record;
    if (each.refusal.empty()) {
      client::received input{each.topic, -1,           -1, record.timestamp_ms.value_or(now_ms),
                             record.key, record.value, {}};
      for (const auto& header : record.headers)
        input.headers.push_back({header.key, header.value});
      auto changed = of.transform(input);
      if (!changed) {
        auto deletion =
            of.selection && !each.only_marks ? of.selection->deletion_of_bad(input) : std::nullopt;
        // A copy that goes on without the record must not keep the row's earlier version.
        if (deletion) {
          kept.push_back(each);
          kept.back().refusal = changed.error().message;
          each.is_compared = false;
          rewrite_part(record, true, std::move(deletion->key));
          rewrite_part(record, false, std::nullopt);
        } else {
          each.refusal = changed.error().message;
        }
      } else if (auto& output = *changed; output && (output->value || !record.value || !each.only_marks)) {
        // A row that has become a tombstone neither survives a sweep nor repeats an earlier row.
        each.is_compared = each.is_compared && output->value;
        rewrite_part(record, true, std::move(output->key));
        rewrite_part(record, false, std::move(output->value));
      } else {
        filtered += each.only_marks ? 0 : 1;
        continue;
      }
    }
    kept.push_back(std::move(each));
  }
  batch.records = std::move(kept);
  return filtered;
}

result<uint64_t> select_batch(const definition& of, bool has_tables, topic_descriptions& changed,
                              source_batch& batch, int64_t now_ms) {
  PESSOA_CHECK(of.selection->open_outputs(batch, has_tables, changed));
  std::set<std::string> topics;
  for (const auto& each : batch.records)
    topics.insert(each.topic);
  const auto filtered = transform_batch(of, batch, now_ms);
  for (const auto& topic : topics)
    PESSOA_CHECK(of.selection->check_names(topic));
  return filtered;
}

// A bad record stays as it is, for its dead letter. A mark takes its place in a sweep, which compares encoded keys.
result<void> encode_batch(record_conversion& conversion, source_batch& batch) {
  std::vector<source_record> marks;
  for (auto& each : batch.records) {
    auto key = conversion.encode_key(each);
    if (!key && key.error().code != ec::invalid_record) return key.error();
    if (!key && each.refusal.empty()) each.refusal = key.error().message;
    if (!key) continue;
    if (each.refusal.empty() && !each.only_marks) {
      auto value = conversion.encode_value(each);
      if (value) rewrite_part(each.record, false, std::move(*value));
      if (!value) each.refusal = value.error().message;
    }
    if (each.refusal.empty())
      rewrite_part(each.record, true, std::move(*key));
    else
      marks.push_back({.topic = each.topic, .record = {.key = std::move(*key)}, .only_marks = true});
  }
  std::ranges::move(marks, std::back_inserter(batch.records));
  return {};
}

std::string transactional_id(const context& of, int32_t task) {
  return joined(of.state_topic.info.name, '.', task);
}

bool has_own_request(const position_changes& changes) {
  return std::ranges::any_of(
      changes, [](const auto& each) { return each.second && each.first.starts_with(refill_prefix); });
}

result<bool> has_new_request(client::partition_reader& own_positions) {
  for (;;) {
    PESSOA_TRY(const auto slice, own_positions.read());
    if (slice.records.empty()) return false;
    if (std::ranges::any_of(slice.records, is_request_record)) return true;
  }
}

} // namespace

// Everything that a failure drops.
struct source_runner::session {
  session(context& of, int32_t number)
      : shared(of), writer(of.cluster, transactional_id(of, number)), output(of, number),
        claims(of, transactional_id(of, number)), cuts(of.cluster), descriptions(of) {}
  session(const session&) = delete;
  session& operator=(const session&) = delete;
  ~session() { shared.release(std::move(from)); }

  context& shared;
  client::transaction_writer writer;
  output_watch output;
  output_claims claims;
  cut_writer cuts;
  description_publisher descriptions;
  instant output_checked_at{};
  std::shared_ptr<std::unique_ptr<source>> from = std::make_shared<std::unique_ptr<source>>();
  std::set<std::string> topics;                                                          // that exist
  std::shared_ptr<std::atomic<int64_t>> end = std::make_shared<std::atomic<int64_t>>(0); // of the positions
  std::map<std::string, std::string> written_ids;                                        // by name
  std::map<std::string, int32_t> key_ids;
  bool had_positions = false;
  bool had_no_ids = false; // beside its positions: release 0.3 stored none
  std::set<std::string> compacted_topics;
  std::set<std::string> wider_topics; // they have more partitions than the source has asked for
  std::optional<client::partition_reader> own_positions; // for requests
  std::optional<table_topics> tables;
  std::unique_ptr<key_sweep> sweep;
  std::unique_ptr<row_index> index;
  std::optional<error> obstacle;
  bool is_partial = true; // as the last batch has said
  // -- the open transaction ---
  bool has_new_ids = false;
  std::optional<instant> commit_due;
  position_changes positions;
  std::map<client::topic_partition, client::group_position> input_offsets;
  record_counts counts;
  size_t bytes = 0;

  // Whether the records so far show one commit.
  [[nodiscard]] bool is_whole() const {
    return !is_partial && !sweep && !index && !has_own_request(positions);
  }

  [[nodiscard]] client::delivery_callback note_end() const {
    return [end = end](const result<client::delivery>& stored) {
      if (stored) *end = stored->offset + 1;
    };
  }
};

routine<void> source_runner::serve() {
  for (bool is_requested = true; is_requested;) {
    is_open_ = false;
    PESSOA_AWAIT_TRY(is_requested, serve_session());
  }
  co_return result<void>{};
}

// The next read is under way while a batch is written. True: there is a request, which the next opening finds.
routine<bool> source_runner::serve_session() {
  auto& cluster = context_.cluster;
  const auto& options = context_.options;
  const auto commit_bytes = options.memory_bytes / 4 / static_cast<size_t>(context_.of().tasks);
  session at{context_, number_};
  PESSOA_AWAIT_CHECK(open(at));
  is_open_ = true;
  std::optional<pending<read_batch>> reading;
  bool caught_up = false;
  for (auto read_due = cluster.now();;) {
    if (!reading && cluster.now() >= read_due) {
      reading = read(at);
      read_due = cluster.now() + options.commit_interval;
    }
    if (reading && reading->poll()) {
      auto got = std::exchange(reading, std::nullopt)->take();
      if (!got) {
        PESSOA_AWAIT_CHECK(commit(at));
        co_return got.error();
      }
      caught_up = got->batch.caught_up;
      if (!caught_up && got->batch.bytes > 0) reading = read(at);
      if (!caught_up) read_due = cluster.now() + empty_read_pause;
      PESSOA_AWAIT_CHECK(take(at, *got));
      at.is_partial = got->batch.is_partial;
      note_obstacle(at, got->obstacle);
      if (const auto& step = got->batch.sweep; step && step->does != sweep_step::action::mark)
        PESSOA_AWAIT_CHECK(start_sweep(at, *step));
      if (const auto& step = got->batch.index) PESSOA_AWAIT_CHECK(replace_index(at, *step));
    }
    if (at.index) PESSOA_AWAIT_CHECK(advance_index(at));
    if (at.sweep) PESSOA_AWAIT_CHECK(advance_sweep(at));
    PESSOA_CO_TRY(bool is_requested, at.own_positions ? has_new_request(*at.own_positions) : false);
    is_requested = is_requested || has_own_request(at.positions);
    PESSOA_AWAIT_CHECK(follow_cuts(at));
    if (at.commit_due
        && (closing() || is_requested || caught_up || (at.is_whole() && at.cuts.is_overdue())
            || cluster.now() >= commit_time(at) || at.bytes >= commit_bytes))
      PESSOA_AWAIT_CHECK(commit(at));
    if (is_requested && !closing()) co_return true;
    if (!at.commit_due && !closing() && cluster.now() >= at.output_checked_at + output_check_interval)
      PESSOA_AWAIT_CHECK(check_output(at));
    if (!closing() && at.descriptions.is_refresh_due()) PESSOA_AWAIT_CHECK(at.descriptions.refresh());
    if (!at.commit_due && !at.sweep && !at.index && !closing() && at.claims.is_refresh_due())
      PESSOA_AWAIT_CHECK(at.claims.refresh());
    if (caught_up && !at.obstacle) attempts_.succeeded();
    attempts_.status.caught_up = caught_up || (attempts_.status.caught_up && options.ends_when_caught_up);
    if (closing() && !at.commit_due) co_return false;
    const auto read_at = !reading ? read_due : reading->poll() ? cluster.now() : instant::max();
    PESSOA_AWAIT_CHECK(cluster.yield(std::min(read_at, commit_time(at)) - cluster.now()));
  }
}

// The results of a view's step are one transaction, where they fit.
instant source_runner::commit_time(const session& at) const {
  if (!at.commit_due) return instant::max();
  const bool awaits_rest = context_.of().is_view() && at.is_partial && at.bytes > 0;
  return *at.commit_due + (awaits_rest ? publication_time_max : duration::zero());
}

void source_runner::note_obstacle(session& at, std::optional<error> found) {
  if (found && (!at.obstacle || at.obstacle->message != found->message)) attempts_.failed(*found);
  at.obstacle = std::move(found);
}

// -- opening ---

routine<void> source_runner::open(session& at) {
  const auto& name = context_.state_topic.info.name;
  PESSOA_AWAIT_TRY(const auto state_topic, find_topic(context_.cluster, name));
  if (state_topic.id != context_.state_topic.id)
    co_return blocked("topic " + name + " was deleted, with the connector's positions",
                      "restart the worker to begin anew");
  PESSOA_AWAIT_CHECK(at.writer.fence());
  PESSOA_AWAIT_TRY(const auto end, find_end(at));
  PESSOA_AWAIT_TRY(const auto committed, read_positions(at, end));
  const source_task which{number_, context_.of().tasks, context_.options.ends_when_caught_up};
  const std::function<result<bool>()> open_source = [from = at.from, of = context_.options.of, which,
                                                     committed]() -> result<bool> {
    *from = of->make_source();
    PESSOA_CHECK((*from)->open(which, committed));
    return (*from)->takes_snapshots();
  };
  PESSOA_AWAIT_TRY(const bool takes_requests, context_.call<bool>(open_source));
  if (takes_requests) at.tables.emplace(committed);
  if (takes_requests && number_ == 0)
    at.own_positions.emplace(context_.cluster, client::topic_partition{name, number_}, state_topic.id,
                             client::reader_position{.offset = at.end->load()});
  co_return result<void>{};
}

// A deposed leader could tell an old high watermark. The offset of a write cannot be old.
routine<int64_t> source_runner::find_end(session& at) {
  PESSOA_AWAIT_CHECK(begin(at));
  PESSOA_AWAIT_CHECK(commit(at));
  co_return at.end->load();
}

routine<positions> source_runner::read_positions(session& at, int64_t end) {
  stored_state stored;
  const client::record_visitor apply = [&stored](const auto& record) { return stored.apply(record); };
  PESSOA_AWAIT_CHECK(read_up_to(context_.cluster, context_.state_topic, number_, end, apply));
  at.had_positions = !stored.positions.empty();
  at.had_no_ids = at.had_positions && stored.written_ids.empty();
  if (!context_.of().is_view() && has_restored_ids(stored, context_.state_topic.info))
    for (const auto& written : stored.written_ids)
      PESSOA_AWAIT_CHECK(check_unchanged_topic(at, written.first, written.second));
  at.written_ids = std::move(stored.written_ids);
  PESSOA_AWAIT_CHECK(handle_losses(at, stored));
  co_return std::move(stored.positions);
}

// One with another id is checked before it is written.
routine<void> source_runner::check_unchanged_topic(session& at, std::string name, std::string written_id) {
  PESSOA_AWAIT(const auto found, find_topic(context_.cluster, name));
  if (!found && found.error().code != ec::unknown_topic) co_return found.error();
  if (!found || found->info.id != written_id) co_return result<void>{};
  const source_history history{context_.state_topic.info, written_id, at.had_positions};
  PESSOA_CO_TRY(const auto warning, check_written_topic(context_.of().name, history, found->info));
  if (warning) context_.options.log("warning: " + *warning);
  at.has_new_ids = true;
  co_return result<void>{};
}

// The positions are behind the lost records. A snapshot sends what the topic lacks; other sources cannot tell that.
routine<void> source_runner::handle_losses(session& at, stored_state& stored) {
  PESSOA_AWAIT_CHECK(at.output.load(stored));
  PESSOA_AWAIT_TRY(const auto losses, at.output.find_losses());
  if (losses.empty()) co_return result<void>{};
  for (const auto& each : losses) {
    PESSOA_AWAIT_TRY(const auto topic, find_topic(context_.cluster, each.at.topic));
    if (topic.info.owner == context_.of().as_owner())
      PESSOA_AWAIT_CHECK(add_to_cuts(at, each.at.topic, true));
    if (context_.of().is_view()) at.output.forget(each.at.topic);
  }
  if (context_.of().is_view()) {
    PESSOA_AWAIT_CHECK(find_end(at));
    co_return result<void>{};
  }
  using request = std::optional<std::string>;
  const std::function<result<request>()> make_request = [of = context_.options.of]() -> result<request> {
    const auto unopened = of->make_source();
    if (!unopened->takes_snapshots()) return request{};
    PESSOA_TRY(auto made, unopened->snapshot_request({}));
    return request{std::move(made)};
  };
  PESSOA_AWAIT_TRY(const auto snapshot, context_.call<request>(make_request));
  const auto& name = context_.of().name;
  if (!snapshot)
    co_return blocked(
        losses.front().describe(),
        joined("to go on without them: ", command_for("connect acknowledge FILE", name),
               "; or, to send all records again, stop the workers and run: ", reset_command(name)));
  for (const auto& each : losses) {
    context_.options.log("warning: " + each.describe() + "; a snapshot sends what it lacks");
    const auto key = joined(loss_prefix, each.at.topic);
    at.positions[key] = stored.positions[key] = *snapshot;
    at.output.forget(each.at.topic);
  }
  PESSOA_AWAIT_CHECK(find_end(at));
  co_return result<void>{};
}

// The next opening deals with a loss.
routine<void> source_runner::check_output(session& at) {
  at.output_checked_at = context_.cluster.now();
  PESSOA_AWAIT_CHECK(at.writer.flush());
  PESSOA_AWAIT_TRY(const auto losses, at.output.find_losses());
  if (!losses.empty()) co_return unavailable(losses.front().describe());
  co_return result<void>{};
}

// -- reading ---

pending<source_runner::read_batch> source_runner::read(const session& at) {
  const auto& options = context_.options;
  const auto bytes =
      std::min<size_t>(options.memory_bytes / 16 / static_cast<size_t>(options.of->tasks), 1 << 20);
  return context_.call<read_batch>([from = at.from, of = options.of, bytes, wait = options.commit_interval,
                                    now = context_.cluster.core()->wall()]() -> result<read_batch> {
    read_batch out;
    PESSOA_TRY(out.batch, (*from)->read(bytes, wait));
    if (out.batch.bytes == 0) out.batch.bytes = out.batch.records.size() * sizeof(source_record);
    if (auto* describing = dynamic_cast<describing_source*>(from->get()))
      out.descriptions = describing->take_descriptions();
    if (const auto* obstructed = dynamic_cast<obstructed_source*>(from->get()))
      out.obstacle = obstructed->obstacle();
    if (auto* reading = dynamic_cast<reading_source*>(from->get())) out.offsets = reading->take_offsets();
    if (of->selection) {
      PESSOA_TRY(out.filtered,
                 select_batch(*of, (*from)->takes_snapshots(), out.descriptions, out.batch, now.value()));
    } else if (of->transform) {
      out.filtered = transform_batch(*of, out.batch, now.value());
    }
    if (!of->conversion) return out;
    for (const auto& topic : out.batch.topics) {
      PESSOA_TRY(out.key_ids[topic.name], of->conversion->prepare_output(topic.name));
    }
    PESSOA_CHECK(encode_batch(*of->conversion, out.batch));
    return out;
  });
}

routine<void> source_runner::take(session& at, read_batch& read) {
  auto& batch = read.batch;
  if (warned_.size() > warnings_remembered) warned_.clear();
  for (const auto& warning : batch.warnings)
    if (warned_.insert(warning).second) context_.options.log("warning: " + warning);
  for (const auto& [name, value] : batch.gauges)
    attempts_.status.gauges[name] = value;
  at.key_ids.merge(read.key_ids);
  for (const auto& wanted : batch.topics)
    if (!at.topics.contains(wanted.name)) PESSOA_AWAIT_CHECK(ensure_topic_for(at, batch, wanted.name));
  for (const auto& each : read.descriptions)
    PESSOA_AWAIT_CHECK(at.descriptions.publish(each.first, each.second.is_published ? each.second.json : ""));
  if (batch.sweep && batch.sweep->does == sweep_step::action::mark)
    at.sweep = std::make_unique<key_sweep>(context_.cluster, batch.sweep->topic);
  for (size_t i = 0; at.sweep && i < batch.records.size(); ++i)
    at.sweep->mark(batch.records[i]);
  for (size_t i = 0; at.index && i < batch.records.size(); ++i)
    at.index->compare(batch.records[i]);
  std::erase_if(batch.records, [](const source_record& each) { return each.only_marks; });
  if (batch.records.empty() && batch.positions.empty() && at.positions.empty() && read.offsets.empty())
    co_return result<void>{};
  PESSOA_AWAIT_CHECK(begin(at));
  PESSOA_AWAIT(const auto appended, append_all(at, batch));
  if (!appended) {
    // Readers of the records that were sent need not wait for the transaction's timeout.
    PESSOA_AWAIT([[maybe_unused]] const auto aborted, at.writer.abort());
    co_return appended;
  }
  for (auto& [key, value] : batch.positions)
    at.positions.insert_or_assign(key, std::move(value));
  for (const auto& each : read.offsets)
    at.input_offsets.insert_or_assign(each.at, each);
  at.counts.filtered += read.filtered;
  at.bytes += batch.bytes;
  co_return result<void>{};
}

// A cut may be due without any record: at the start, after a claim, and at the end of a snapshot.
routine<void> source_runner::follow_cuts(session& at) {
  for (const auto& topic : at.topics)
    if (!at.cuts.has(topic) && at.claims.owns(topic)) PESSOA_AWAIT_CHECK(add_to_cuts(at, topic));
  if (at.cuts.has_changes(at.is_whole())) PESSOA_AWAIT_CHECK(begin(at));
  co_return result<void>{};
}

// Several tasks have no moment in common.
routine<void> source_runner::add_to_cuts(session& at, std::string topic, bool has_lost_records) {
  if (context_.of().tasks == 1) PESSOA_AWAIT_CHECK(at.cuts.add(topic, has_lost_records));
  co_return result<void>{};
}

routine<void> source_runner::begin(session& at) {
  if (at.commit_due) co_return result<void>{};
  PESSOA_AWAIT_CHECK(at.writer.begin());
  at.commit_due = context_.cluster.now() + context_.options.commit_interval;
  co_return result<void>{};
}

// -- indexing ---

routine<void> source_runner::replace_index(session& at, const index_step& step) {
  at.index.reset();
  if (step.topic.empty()) co_return result<void>{};
  // The sweep of an abandoned snapshot would delete rows that the index has.
  if (at.sweep && !at.sweep->is_marking(step.topic)) at.sweep.reset();
  PESSOA_AWAIT_CHECK(commit(at));
  at.index = std::make_unique<row_index>(context_.cluster, step, context_.of().changes_keys);
  co_return result<void>{};
}

routine<void> source_runner::advance_index(session& at) {
  PESSOA_CO_TRY(const bool has_ended, at.index->poll());
  if (!has_ended) co_return result<void>{};
  // Two sources that began together have not seen each other before.
  const auto& topic = at.index->topic();
  if (!at.claims.owns(topic))
    PESSOA_AWAIT_CHECK(check_sole_source(context_, topic, at.written_ids[topic], at.index->writers()));
  context_.call<void>([from = at.from] {
    (*from)->indexed();
    return result<void>{};
  });
  co_return result<void>{};
}

// -- sweeping ---

routine<void> source_runner::start_sweep(session& at, const sweep_step& step) {
  if (!at.sweep || !at.sweep->is_marking(step.topic))
    co_return unavailable("the connector has asked for a sweep of topic " + step.topic
                          + " without marking it");
  PESSOA_AWAIT_CHECK(commit(at));
  at.sweep->start(step);
  co_return result<void>{};
}

routine<void> source_runner::advance_sweep(session& at) {
  read_batch tombstones;
  const auto ended = at.sweep->poll(tombstones.batch);
  PESSOA_AWAIT_CHECK(take(at, tombstones));
  if (!ended) co_return result<void>{};
  // Retention may pass the reader, which is no reason to wait for a person.
  if (!*ended)
    co_return ended->error().code == ec::offset_out_of_range ? unavailable(ended->error().message)
                                                             : ended->error();
  at.sweep.reset();
  context_.call<void>([from = at.from, unmarked_keys = **ended] {
    (*from)->swept(unmarked_keys);
    return result<void>{};
  });
  co_return result<void>{};
}

// -- writing ---

routine<void> source_runner::ensure_topic_for(session& at, const source_batch& batch,
                                              const std::string& name) {
  const auto described = std::ranges::find(batch.topics, name, &client::new_topic::name);
  auto wanted = described == batch.topics.end() ? client::new_topic{name} : *described;
  const auto needed = wanted.partitions.value_or(1);
  if (!wanted.partitions) wanted.partitions = context_.of().partitions;
  wanted.replicas = context_.of().replicas;
  const auto unsplittable = batch.unsplittable.find(name);
  if (unsplittable != batch.unsplittable.end()) {
    PESSOA_AWAIT(const auto present, find_topic(context_.cluster, name));
    if (!present && present.error().code != ec::unknown_topic) co_return present.error();
    if (!present && wanted.partitions.value_or(1) > 1)
      co_return needs_one_partition(name, unsplittable->second, false);
    wanted.partitions = 1;
  }
  PESSOA_AWAIT_TRY(const auto found, ensure_topic(context_.cluster, wanted));
  const auto partitions = found.topic.info.partitions.size();
  if (found.created)
    context_.options.log(
        joined("created topic ", name, " with ", partitions, partitions == 1 ? " partition" : " partitions"));
  const auto& info = found.topic.info;
  if (info.mirror && info.restoring)
    co_return blocked("topic " + name + " is a mirror, and takes no records",
                      "choose another topic, or make it writable with 'pessoa mirror promote'");
  const bool was_written = at.had_no_ids || at.written_ids[name] == info.id
                           || (info.restore_source != 0 && !at.written_ids[name].empty());
  PESSOA_AWAIT_TRY(const bool is_owner,
                   at.claims.settle(found.topic, at.tables || context_.of().is_view(), was_written));
  if (at.tables && !found.created && at.written_ids[name] != info.id) {
    std::set<std::string> writers;
    PESSOA_AWAIT(const auto read, find_writers(context_, found.topic, writers));
    // Earlier releases needed no right to read, and their connectors go on without it.
    if (!read && read.error().code != ec::topic_denied) co_return read;
    if (!read && !is_owner)
      context_.options.log(joined("warning: this user may not read topic ", name,
                                  ", so another source that writes it can go unnoticed"));
    if (!is_owner) PESSOA_AWAIT_CHECK(check_sole_source(context_, name, info.id, writers));
    if (!at.had_positions && !writers.empty()) {
      at.positions[joined(refill_prefix, name)] = earlier_rows_request;
      context_.options.log(joined(
          "warning: topic ", name,
          " has rows from before the reset, so the snapshot's rows get the header again or maybe-again; "
          "the topic keeps the rows that were deleted meanwhile until you run: ",
          command_for("connect snapshot FILE", context_.of().name)));
    }
  }
  const bool is_refilled = at.tables && info.restore_source == 0 && !at.written_ids[name].empty()
                           && at.written_ids[name] != info.id;
  if (at.tables)
    PESSOA_CO_CHECK(at.tables->note_key_schema(name, at.key_ids[name],
                                               !is_refilled && !at.written_ids[name].empty(), at.positions));
  if (const auto warning = at.tables ? at.tables->note_topic(info, is_refilled, at.positions) : std::nullopt)
    context_.options.log("warning: " + *warning);
  if (unsplittable != batch.unsplittable.end()
      && (at.tables ? at.tables->partitions_used(name) > 1 : partitions > 1))
    co_return needs_one_partition(name, unsplittable->second, true);
  if (partitions > static_cast<size_t>(needed)) at.wider_topics.insert(name);
  if (context_.of().is_view()) at.written_ids[name] = info.id;
  if (at.written_ids[name] != info.id) {
    const source_history history{context_.state_topic.info, at.written_ids[name], at.had_positions};
    PESSOA_CO_TRY(const auto warning, check_written_topic(context_.of().name, history, info));
    if (warning && !is_refilled) context_.options.log("warning: " + *warning);
    at.written_ids[name] = info.id;
    at.has_new_ids = true;
  }
  if (partitions < static_cast<size_t>(needed) && !context_.of().is_view())
    co_return blocked(
        joined("topic ", name, " has fewer partitions than the source: ", partitions, " of ", needed),
        command_for("topic alter", name, "--partitions", needed));
  if (is_compacted(found.topic.info)) at.compacted_topics.insert(name);
  if (is_owner) PESSOA_AWAIT_CHECK(add_to_cuts(at, name));
  at.topics.insert(name);
  co_return result<void>{};
}

routine<void> source_runner::append_all(session& at, source_batch& batch) {
  const std::string* checked = nullptr;
  for (size_t next = 0; next < batch.records.size();) {
    auto& record = batch.records[next];
    if ((checked == nullptr || *checked != record.topic) && !at.topics.contains(record.topic))
      PESSOA_AWAIT_CHECK(ensure_topic_for(at, batch, record.topic));
    checked = &record.topic;
    if (record.is_replayed && record.record.key && at.wider_topics.contains(record.topic)) {
      // Partitions are restored one after another, so a key that was in two would end with either value.
      if (at.compacted_topics.contains(record.topic))
        co_return blocked(
            joined("compacted topic ", record.topic, " has more partitions than the archived one"),
            joined("delete it, let the source create it, and then run: ",
                   command_for("topic copy", record.topic), " NEW --partitions N"));
      record.record.partition.reset();
    }
    if (at.tables) at.tables->choose_partition(record);
    PESSOA_CO_TRY(const bool taken, append(at, batch, record));
    if (taken) ++next;
    if (!taken) PESSOA_AWAIT_CHECK(context_.cluster.yield(client::buffer_pause));
  }
  co_return result<void>{};
}

// False: there is no room yet.
result<bool> source_runner::append(session& at, const source_batch& batch, const source_record& next) {
  auto reason = next.refusal;
  if (reason.empty() && !next.record.key && at.compacted_topics.contains(next.topic))
    reason = joined(
        "it has no key, and topic ", next.topic, " is compacted",
        next.record.value ? "" : "; a key expression must not read the value, which a tombstone lacks");
  if (reason.empty()) {
    auto taken = at.writer.append(next.topic, borrow(next.record, headers_),
                                  at.output.track(next.topic, at.written_ids[next.topic]));
    at.counts.written += taken && *taken ? 1 : 0;
    if (taken || taken.error().code != ec::message_too_large) return taken;
    reason = "it is too large for topic " + next.topic + " (max.message.bytes): " + taken.error().message;
  }
  const auto origin = context_.of().is_view()
                          ? batch.origin
                          : joined(batch.origin.empty() ? "place" : batch.origin, ' ', next.place);
  const auto policy = context_.of().on_bad_record;
  stopped_at_bad_record_ = policy == bad_record_policy::stop;
  if (stopped_at_bad_record_) return context::stopped_at(origin, reason);
  if (policy == bad_record_policy::dead_letter) {
    const auto letter = context::dead_letter(next.record, origin, reason);
    PESSOA_TRY(const bool taken,
               at.writer.append(context_.of().dead_letter_topic(), borrow(letter, headers_)));
    if (!taken) return false;
  }
  ++at.counts.bad;
  at.counts.last_bad = origin + ": " + reason;
  return true;
}

routine<void> source_runner::commit(session& at) {
  if (!at.commit_due) co_return result<void>{};
  PESSOA_AWAIT(const auto checked, check_output(at));
  if (!checked) {
    // Readers of the records that were sent need not wait for the transaction's timeout.
    PESSOA_AWAIT([[maybe_unused]] const auto aborted, at.writer.abort());
    co_return checked;
  }
  std::vector<client::record> records;
  at.output.add_records(records, at.cuts);
  for (const auto& [key, value] : at.positions)
    records.push_back(position_record(number_, key, value));
  if (std::exchange(at.has_new_ids, false))
    records.push_back(written_record(number_, context_.of(), at.written_ids));
  if (!is_open_) records.push_back(opening_record(number_));
  for (size_t next = 0; next < records.size();) {
    PESSOA_CO_TRY(const bool taken, at.writer.append(context_.state_topic.info.name,
                                                     borrow(records[next], headers_), at.note_end()));
    if (taken) ++next;
    if (!taken) PESSOA_AWAIT_CHECK(context_.cluster.yield(client::buffer_pause));
  }
  auto offsets = ownership(*at.end);
  at.cuts.add_offsets(at.is_whole(), offsets.positions);
  for (auto& [partition, offset] : std::exchange(at.input_offsets, {}))
    offsets.positions.push_back(std::move(offset));
  PESSOA_AWAIT_CHECK(at.writer.commit(offsets));
  ++context_.totals.commits;
  // A cut alone is written also by a source that then fails again.
  if (is_open_ && !at.obstacle && (at.bytes > 0 || !at.positions.empty())) attempts_.succeeded();
  confirm(at, std::exchange(at.positions, {}));
  context_.count(std::exchange(at.counts, {}));
  at.commit_due.reset();
  at.bytes = 0;
  co_return result<void>{};
}

void source_runner::confirm(const session& at, position_changes stored) {
  if (stored.empty() || !is_open_) return;
  context_.call<void>([from = at.from, stored = std::move(stored)] {
    (*from)->committed(stored);
    return result<void>{};
  });
}

// The coordinator takes the offset only from the member that has the partition.
client::transaction_offsets source_runner::ownership(int64_t offset) const {
  const auto& topic = context_.state_topic;
  return {
      context_.of().group(), context_.group.member_id(), {{{topic.info.name, number_}, topic.id, offset}}};
}

} // namespace pessoa::connect
