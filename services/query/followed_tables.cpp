#include "services/query/followed_tables.hpp"

#include "client/scan.hpp"
#include "client/worker/topic_access.hpp"
#include "schema/base/joined.hpp"
#include "services/program/values.hpp"
#include "services/query/part_decoder.hpp"
#include "services/reports/partition_choice.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::query {

namespace {

constexpr std::chrono::seconds idle_round_interval{1}, unmatched_report_interval{60};

// A left join with a test for NULL asks for the misses.
bool expects_misses(const sql::source_plan& table) {
  return table.is_left_join && std::ranges::any_of(table.fields, &sql::field::is_tested_for_null);
}

} // namespace

client::result<std::unique_ptr<followed_tables>>
followed_tables::start(const client::cluster& cluster, planned_query query, const options& given) {
  PESSOA_TRY(auto source, create_lone_consumer(cluster, {{"isolation.level", "read_committed"}}));
  std::unique_ptr<followed_tables> out{
      new followed_tables{cluster, std::move(query), std::move(source), given}};
  auto* self = out.get();
  auto reject = [self](const std::string& topic, sql::record_origin at, const std::string& reason) {
    self->reject(sql::describe(topic, at), reason);
  };
  const auto& topics = self->query_.topics;
  for (size_t i = 1; i < topics.size(); ++i) {
    PESSOA_TRY(auto reader, self->open_reader(i));
    auto rows = std::make_unique<sql::row_table>(*self->query_.plan, i, self->memory_, reject,
                                                 make_part_decoder(self->decoding_));
    self->tables_.push_back({std::move(reader), std::move(rows),
                             self->query_.plan->sources[i].awaits_sample ? given.on_first_record : nullptr});
  }
  self->thread_ = std::jthread{[self](const std::stop_token& stop) { self->follow(stop); }};
  return out;
}

followed_tables::followed_tables(client::cluster cluster, planned_query query, client::consumer source,
                                 const options& given)
    : cluster_(std::move(cluster)), query_(std::move(query)), source_(std::move(source)),
      skips_bad_records_(given.skips_bad_records), keeps_unmatched_(given.keeps_unmatched),
      row_wait_(given.row_wait), memory_(given.memory_bytes, "or raise --memory"),
      decoding_(query_.decoding, [this](const std::string& text) { note_warning(text); }) {}

client::result<topic_reader> followed_tables::open_reader(size_t source) {
  return topic_reader::open(cluster_, query_.topics[source], fetch_bytes_beside(memory_),
                            [this](const std::string& text) { note_warning(text); });
}

// -- for the worker ---

bool followed_tables::is_loaded() const {
  const auto held = lock();
  return is_loaded_ || failure_;
}

bool followed_tables::admits(const client::received& record) {
  const auto held = lock();
  if (failure_) return false;
  if (record.offset < admitted_[record.partition]) return true;
  wanted_[record.partition] = record.offset + 1;
  wake_.notify_one();
  return false;
}

bool followed_tables::may_wait(const client::received& record) const {
  const auto end = waited_.find(record.partition);
  return row_wait_.count() > 0 && (end == waited_.end() || record.offset >= end->second);
}

bool followed_tables::note_unmatched(size_t source, const client::received& record) {
  const bool is_expected = expects_misses(query_.plan->sources[source]);
  if (reported_unmatched_ > 0 && is_expected) return false;
  ++unmatched_;
  unmatched_source_ = source;
  last_unmatched_ = {record.partition, record.offset};
  return !is_expected;
}

std::vector<const sql::row_table*> followed_tables::tables() const {
  std::vector<const sql::row_table*> out;
  out.reserve(tables_.size());
  for (const auto& each : tables_)
    out.push_back(each.rows.get());
  return out;
}

std::vector<std::string> followed_tables::take_warnings() {
  const auto held = lock();
  // At each doubling, so that a table with many bad rows does not flood the log.
  if (bad_records_ > 2 * reported_bad_records_) {
    reported_bad_records_ = bad_records_;
    warnings_.push_back("bad rows left out of joined tables: " + program::format_count(bad_records_)
                        + " so far, the last in " + last_bad_record_);
  }
  if (const auto now = std::chrono::steady_clock::now();
      unmatched_ > reported_unmatched_ && now >= unmatched_report_due_) {
    reported_unmatched_ = unmatched_;
    unmatched_report_due_ = now + unmatched_report_interval;
    warnings_.push_back(
        joined("records without a matching row: ", program::format_count(unmatched_), " so far, the last in ",
               sql::describe(query_.topics.front().name, last_unmatched_), ", which found none in ",
               query_.topics[unmatched_source_].name, "; a later row does not change their results",
               row_wait_.count() > 0 ? "" : ", but --grace lets them wait for it",
               keeps_unmatched_ && !query_.plan->sources[unmatched_source_].is_left_join
                   ? "; they are kept as dead letters"
                   : ""));
  }
  return std::exchange(warnings_, {});
}

std::optional<client::error> followed_tables::failure() const {
  const auto held = lock();
  return failure_;
}

// -- the thread ---

void followed_tables::follow(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    const auto next_round = std::chrono::steady_clock::now() + idle_round_interval;
    client::result<void> ended;
    try {
      ended = run_round(stop);
    } catch (const sql::query_failure& failure) {
      const auto held = lock();
      failure_ = failure.why;
      return;
    }
    auto held = lock();
    if (!ended && !is_temporary(ended.error())) {
      failure_ = ended.error();
      return;
    }
    if (!ended && !is_retrying_)
      warnings_.push_back("the joined tables cannot be read, so the query waits: "
                          + client::to_string(ended.error()));
    is_retrying_ = !ended;
    wake_.wait_until(held, stop, next_round, [this] { return !is_retrying_ && !wanted_.empty(); });
  }
}

client::result<void> followed_tables::run_round(const std::stop_token& stop) {
  const auto began = std::chrono::steady_clock::now();
  // A record that the worker has seen is committed, whatever a node that is behind says of its partition.
  auto ends = [this] {
    const auto held = lock();
    return wanted_;
  }();
  auto partitions = reports::partitions_of({query_.topics.front()});
  for (auto index = static_cast<int32_t>(partitions.size()); !ends.empty() && index <= ends.rbegin()->first;
       ++index)
    partitions.push_back({partitions.front().topic, index});
  PESSOA_TRY(const auto ranges, source_.offsets_of(partitions));
  for (size_t i = 0; i < ranges.size(); ++i)
    ends[partitions[i].partition] = std::max(ends[partitions[i].partition], ranges[i].end);
  for (auto& each : tables_)
    PESSOA_CHECK(catch_up(each, stop));
  if (stop.stop_requested()) return {};
  const auto held = lock();
  for (const auto& [partition, end] : ends)
    admitted_[partition] = std::max(admitted_[partition], end);
  std::erase_if(wanted_, [this](const auto& each) { return each.second <= admitted_[each.first]; });
  advance_waits(began);
  is_loaded_ = true;
  return {};
}

client::result<void> followed_tables::catch_up(table& behind, const std::stop_token& stop) {
  auto& reader = behind.reader;
  auto apply = [this, &behind, &stop](const client::received& record) {
    if (stop.stop_requested() || !decoding_.await(record, [&stop] { return !stop.stop_requested(); })) return;
    if (behind.on_first_record && record.value) {
      behind.on_first_record();
      throw sql::query_failure{ec::invalid_config,
                               joined("the types in ", record.topic, " are not settled yet"), ""};
    }
    const auto held = lock();
    behind.rows->apply(record);
  };
  PESSOA_CHECK(reader.note_ends());
  while (!reader.is_done()) {
    if (stop.stop_requested()) return {};
    PESSOA_CHECK(reader.read(apply));
  }
  const auto partitions = reader.ranges() | std::views::keys | std::ranges::to<std::vector>();
  PESSOA_TRY(const auto ranges, source_.offsets_of(partitions));
  partition_ends starts;
  for (const auto& [at, range] : std::views::zip(partitions, ranges))
    starts[at.partition] = range.start;
  const auto held = lock();
  behind.rows->settle();
  behind.rows->drop_before(starts);
  for (auto& each : behind.rows->take_warnings(true))
    warnings_.push_back(std::move(each));
  return {};
}

// Requires: the lock. Rounds that end close together share an entry, so that a long wait needs no more memory.
void followed_tables::advance_waits(std::chrono::steady_clock::time_point round_began) {
  constexpr int entries_per_wait = 16;
  for (; !waiting_.empty() && waiting_.front().until <= round_began; waiting_.pop_front())
    waited_ = std::move(waiting_.front().ends);
  if (row_wait_.count() <= 0) return;
  const auto until = std::chrono::steady_clock::now() + row_wait_;
  if (waiting_.empty() || waiting_.back().until < until)
    waiting_.push_back({until + row_wait_ / entries_per_wait});
  waiting_.back().ends = admitted_;
}

void followed_tables::note_warning(const std::string& text) {
  const auto held = lock();
  warnings_.push_back(text);
}

// Requires: the lock.
void followed_tables::reject(const std::string& place, const std::string& reason) {
  if (!skips_bad_records_) throw fail_record(place, reason);
  ++bad_records_;
  last_bad_record_ = place + ": " + reason;
}

} // namespace pessoa::query
