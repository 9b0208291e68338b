#include "services/connect/runtime/source_runner.hpp"

#include "client/scan.hpp"
#include "client/worker/state_proof.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/id_headers.hpp"
#include "services/connect/runtime/doubts.hpp"
#include "services/connect/runtime/obstructed_source.hpp"
#include "services/connect/runtime/reading_source.hpp"
#include "services/connect/runtime/restored_topics.hpp"
#include "services/connect/runtime/setup.hpp"
#include "services/connect/runtime/source_session.hpp"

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

// It adds to `checked_topics`, and to the batch's positions.
result<uint64_t> select_batch(const definition& of, bool has_tables, std::set<std::string>& checked_topics,
                              topic_descriptions& changed, source_batch& batch, int64_t now_ms) {
  PESSOA_CHECK(of.selection->open_outputs(batch, has_tables, changed));
  std::set<std::string> topics;
  for (const auto& each : batch.records)
    topics.insert(each.topic);
  const auto filtered = transform_batch(of, batch, now_ms);
  for (const auto& topic : topics) {
    PESSOA_TRY(const bool is_checked, of.selection->check_names(topic, checked_topics.contains(topic)));
    if (is_checked && checked_topics.insert(topic).second)
      batch.positions[joined(checked_select_prefix, topic)] = select_checksum(of);
  }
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

} // namespace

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
      // With -e the worker ends at a blocked task, so that first reads all that it can.
      const bool shows_doubts = caught_up || at.obstacle || !options.ends_when_caught_up;
      note_obstacle(at, got->obstacle || !shows_doubts ? got->obstacle
                                                       : first_doubt(context_.of().name, at.doubts));
      if (const auto& step = got->batch.sweep; step && step->does != sweep_step::action::mark)
        PESSOA_AWAIT_CHECK(start_sweep(at, *step));
      if (const auto& step = got->batch.index) PESSOA_AWAIT_CHECK(replace_index(at, *step));
    }
    if (at.index) PESSOA_AWAIT_CHECK(advance_index(at));
    if (at.sweep) PESSOA_AWAIT_CHECK(advance_sweep(at));
    PESSOA_CO_TRY(bool is_requested, at.own_positions ? read_own_positions(at) : false);
    is_requested = is_requested || at.has_own_request();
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
    attempts_.status.caught_up =
        at.doubts.empty() && (caught_up || (attempts_.status.caught_up && options.ends_when_caught_up));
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

// True: there is a request. The source learns of a settled doubt as of any position that is stored.
result<bool> source_runner::read_own_positions(session& at) {
  for (bool has_request = false;;) {
    PESSOA_TRY(const auto slice, at.own_positions->read());
    if (slice.records.empty()) return has_request;
    for (const auto& record : slice.records) {
      const std::string key{position_key_of(record)};
      has_request = has_request || (record.value && key.starts_with(request_prefix));
      if (!key.starts_with(doubt_prefix)) continue;
      if (record.value)
        at.doubts[key] = *record.value;
      else if (at.doubts.erase(key) > 0)
        confirm(at, {{key, std::nullopt}});
    }
  }
}

void source_runner::note_doubts(session& at, const position_changes& changes) {
  for (const auto& [key, value] : changes) {
    if (!key.starts_with(doubt_prefix)) continue;
    if (!value) at.doubts.erase(key);
    if (!value || !at.doubts.insert_or_assign(key, *value).second) continue;
    context_.options.log("in doubt: " + decode_doubt(context_.of().name, *value).message);
    follow_own_positions(at, at.end->load());
  }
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
                                    checked_topics = at.checked_topics,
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
      PESSOA_TRY(out.filtered, select_batch(*of, (*from)->takes_snapshots(), *checked_topics,
                                            out.descriptions, out.batch, now.value()));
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
  note_doubts(at, batch.positions);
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
  PESSOA_ASSERT(!at.commit_due, step.topic);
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
  PESSOA_ASSERT(!at.commit_due, step.topic);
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
    captured_rows earlier;
    const auto& writers = earlier.writers;
    PESSOA_AWAIT_CHECK(survey_rows(context_, found.topic, earlier));
    if (!is_owner) PESSOA_AWAIT_CHECK(check_sole_source(context_, name, info.id, writers));
    if (!at.had_positions && !writers.empty()) {
      at.positions[joined(refill_prefix, name)] = earlier_rows_request;
      at.tables->expect_key_form(name, earlier.key_form, at.positions);
      context_.options.log(
          joined("topic ", name,
                 " has rows from before the reset, so the snapshot's rows get the header again "
                 "or maybe-again, and those that the table lacks are deleted"));
    }
  }
  const bool is_refilled = at.tables && info.restore_source == 0 && !at.written_ids[name].empty()
                           && at.written_ids[name] != info.id;
  if (is_refilled) at.tables->expect_key_form(name, "", at.positions);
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
    PESSOA_CO_TRY(const auto doubt, check_written_topic(context_.of().name, history, info));
    if (!at.tables && info.restore_source == 0 && !history.written_id.empty())
      context_.options.log("topic " + name
                           + " is new, and gets only the records behind the stored positions");
    at.written_ids[name] = info.id;
    at.has_new_ids = true;
    // A snapshot compares its rows with those that the topic has.
    if (doubt && !at.tables) {
      if (std::exchange(at.commit_due, std::nullopt)) PESSOA_AWAIT_CHECK(at.writer.abort());
      PESSOA_AWAIT_CHECK(stop_in_doubt(at, *doubt));
    }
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
    if (at.tables) PESSOA_CO_CHECK(at.tables->check_key_form(context_.of().name, record, at.positions));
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
  if (at.renews_proof && !records.empty()) {
    PESSOA_AWAIT_CHECK(at.writer.flush());
    const client::topic_partition own{context_.state_topic.info.name, number_};
    PESSOA_AWAIT_CHECK(client::check_former_write(context_.cluster, own, at.proven_write, *at.state_write));
    at.proven_write = *at.state_write;
    at.state_proof.clear();
    client::note_state_writes(at.state_proof, {{context_.state_topic.info.id, *at.state_write}});
  }
  auto offsets = ownership(*at.end);
  offsets.positions.front().metadata = at.state_proof;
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
  std::erase_if(stored, [](const auto& each) { return each.first.starts_with(checked_select_prefix); });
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
