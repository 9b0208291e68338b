#include "services/connect/connectors/postgres/table_snapshot.hpp"

#include "schema/base/joined.hpp"
#include "services/program/values.hpp"

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;
using clock = pg_connection::clock;
using action = sweep_step::action;

constexpr auto attempt_pause = 250ms;
constexpr auto silent_wait_max = 10s;

// The transaction's commit makes the server flush its log that far.
constexpr const char* log_end_query = "SELECT pg_current_wal_insert_lsn(), txid_current()";

// A transaction gives up its locks only after it has become visible. Autovacuum's lock is left out.
constexpr const char* writers_query = R"(
  SELECT DISTINCT virtualtransaction FROM pg_locks
  WHERE granted AND relation = ANY ($1::oid[]) AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
    AND mode IN ('RowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock'))";

std::optional<action> choose_sweep(const snapshot_need& need, truncate_policy on_truncate) {
  if (need.is_requested) return action::remove;
  if (on_truncate == truncate_policy::skip || !(need.removed_rows || need.stale_keys)) return std::nullopt;
  return need.removed_rows && on_truncate == truncate_policy::block ? action::count : action::remove;
}

} // namespace

table_snapshot::table_snapshot(surroundings around, captured_table& table)
    : around_(std::move(around)), table_(table), version_(table.need_version),
      sweep_(choose_sweep(table.need, around_.on_truncate)) {}

result<bool> table_snapshot::advance(source_batch& batch, size_t bytes, pgoutput::lsn streamed) {
  if (table_.need_version != version_) return true;
  if (stage_ >= stage::asking_for_index && stage_ <= stage::reading)
    for (const auto& each : batch.records)
      if (each.topic == table_.topic) changed_keys_.insert(each.record.key.value_or(""));
  // A mark also covers the records of its own batch, and those must be later than the change.
  const bool has_passed = std::exchange(streamed_, streamed) >= awaited_;
  auto has_ended = has_passed && clock::now() >= next_attempt_ ? step(batch, bytes) : false;
  if (!reader_ || !reader_->has_given_way()) return has_ended;
  batch.warnings.push_back("the snapshot of " + table_.quoted_name() + " at "
                           + pgoutput::lsn_text(snapshot_end_)
                           + " has given way to a statement that needs the table, and starts again");
  return true;
}

result<bool> table_snapshot::step(source_batch& batch, size_t bytes) {
  const auto& need = table_.need;
  switch (stage_) {
  case stage::starting: {
    batch.index = index_step{}; // that of an abandoned snapshot
    if (!sweep_ && !need.all_rows && need.parts.empty()) return finish(batch);
    PESSOA_CHECK(await_log_end());
    stage_ = stage::passing_change;
    return false;
  }
  case stage::passing_change: {
    batch.warnings.push_back(joined("taking a new snapshot of ", table_.quoted_name(), " at ",
                                    pgoutput::lsn_text(awaited_), ": ", need.cause));
    if (need.all_rows && need.writes_equal_rows) {
      table_.description.superseded_before = awaited_;
      table_.is_unsaved = true;
    }
    if (sweep_) batch.sweep = sweep_step{action::mark, table_.topic};
    PESSOA_TRY(writers_, find_writers());
    waiting_since_ = clock::now();
    stage_ = stage::asking_for_index;
    return false;
  }
  case stage::asking_for_index:
    batch.index = index_step{table_.topic, need.writes_equal_rows, need.lacks_history,
                             need.lacks_changes || need.is_requested || need.lacks_values};
    stage_ = stage::indexing;
    return false;
  case stage::indexing:
    return false;
  case stage::awaiting_writers:
    PESSOA_CHECK(take_snapshot());
    if (!reader_ && clock::now() > waiting_since_ + silent_wait_max)
      batch.warnings.push_back("the snapshot of " + table_.quoted_name()
                               + " waits for a transaction that is changing the table");
    return false;
  case stage::passing_snapshot:
    stage_ = stage::reading;
    return false;
  case stage::reading: {
    const auto first = batch.records.size();
    const auto outcome = reader_->read(batch, bytes, changed_keys_);
    for (auto index = first; index < batch.records.size(); ++index)
      batch.records[index].is_compared = true;
    PESSOA_TRY(const bool has_ended, outcome);
    if (!has_ended) return false;
    reader_.reset();
    changed_keys_.clear();
    batch.index = index_step{};
    if (!sweep_) return finish(batch);
    batch.sweep = sweep_step{sweep_.value_or(action::count),
                             table_.topic,
                             {{"op", "delete"}, {"lsn", pgoutput::lsn_text(snapshot_end_)}}};
    stage_ = stage::sweeping;
    return false;
  }
  case stage::sweeping:
    break;
  }
  return unmarked_keys_ && finish(batch);
}

result<void> table_snapshot::await_log_end() {
  PESSOA_TRY(const auto found, around_.observer.query(log_end_query));
  awaited_ = pgoutput::parse_lsn(found.view(0, 0)).value_or(0);
  return {};
}

result<std::set<std::string>> table_snapshot::find_writers() {
  std::vector<std::string> ids;
  for (const auto& part : table_.shape.parts)
    ids.push_back(std::to_string(part.id));
  PESSOA_TRY(const auto found, around_.observer.query(writers_query, {'{' + program::join(ids, ",") + '}'}));
  std::set<std::string> out;
  for (int i = 0; i < found.size(); ++i)
    out.insert(found.text(i, 0));
  return out;
}

// The lock comes first: a table that is rewritten after a snapshot was taken looks empty to it.
result<void> table_snapshot::take_snapshot() {
  if (!writers_.empty()) {
    PESSOA_TRY(const auto present, find_writers());
    std::erase_if(writers_, [&](const std::string& each) { return !present.contains(each); });
    if (!writers_.empty()) return {};
  }
  PESSOA_TRY(auto server, open_for_capture(around_.login, false));
  PESSOA_CHECK(server.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
  auto reader = std::make_unique<table_reader>(std::move(server));
  PESSOA_TRY(const bool is_locked, reader->lock({&table_, 1}, around_.login));
  PESSOA_CHECK(around_.look_at_catalogue());
  if (!is_locked) next_attempt_ = clock::now() + attempt_pause;
  if (!is_locked || table_.need_version != version_) return {};
  // An asynchronous commit is visible before it is flushed, and its rows must not come from both the snapshot and the stream.
  PESSOA_CHECK(await_log_end());
  snapshot_end_ = awaited_;
  const auto& need = table_.need;
  PESSOA_CHECK(reader->begin(table_, snapshot_end_, need.all_rows ? std::nullopt : std::optional{need.parts},
                             sweep_.has_value()));
  reader_ = std::move(reader);
  stage_ = stage::passing_snapshot;
  return {};
}

void table_snapshot::indexed() {
  if (stage_ == stage::indexing) stage_ = stage::awaiting_writers;
}

void table_snapshot::swept(uint64_t unmarked_keys) {
  if (stage_ == stage::sweeping) unmarked_keys_ = unmarked_keys;
}

bool table_snapshot::finish(source_batch& batch) {
  const auto& need = table_.need;
  if (!sweep_ && (need.removed_rows || need.stale_keys))
    batch.warnings.push_back(joined("topic ", table_.topic, " may keep rows that ", table_.quoted_name(),
                                    " no longer has: ", need.cause));
  const auto missing = sweep_ == action::count ? unmarked_keys_.value_or(0) : 0;
  table_.set_need(missing == 0
                      ? snapshot_need{}
                      : snapshot_need{.cause = need.cause, .removed_rows = true, .missing_keys = missing});
  return true;
}

} // namespace pessoa::connect
