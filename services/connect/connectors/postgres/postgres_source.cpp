// Change capture: claim the slot's name, create the slot with a snapshot, select, stream.
//
// An interrupted snapshot keeps the slot and streams from its beginning, with a new snapshot of each table: a new slot would miss
// deletions.
#include "schema/base/joined.hpp"
#include "schema/base/units.hpp"
#include "schema/error_reasons.hpp"
#include "schema/topic_config.hpp"
#include "services/connect/connectors/built_in.hpp"
#include "services/connect/connectors/names.hpp"
#include "services/connect/connectors/postgres/capture_inspection.hpp"
#include "services/connect/connectors/postgres/change_stream.hpp"
#include "services/connect/connectors/postgres/record_columns.hpp"
#include "services/connect/connectors/postgres/table_pattern.hpp"
#include "services/connect/connectors/postgres/table_snapshot.hpp"
#include "services/connect/runtime/describing_source.hpp"
#include "services/connect/runtime/measuring_source.hpp"
#include "services/connect/runtime/topic_naming.hpp"
#include "services/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;
using phase = capture_position::phase;
using clock = pg_connection::clock;

// Looking at the catalogue takes at most a hundredth of the time.
constexpr clock::duration monitor_interval_min = 1s, monitor_interval_max = 30s;
constexpr int monitor_pause_factor = 100;
constexpr auto snapshot_poll = 10ms;

class postgres_source final : public source,
                              public describing_source,
                              public topic_naming,
                              public measuring_source {
public:
  explicit postgres_source(settings& given) : of_(given), slot_(of_.scope.name) {}

  [[nodiscard]] std::string guarantee() const override {
    return "exactly once; rows that a migration changes are sent again, with a header";
  }

  // Only the server knows its search path, which is nearly always `public`. It also refuses what is no table's name.
  [[nodiscard]] std::vector<std::string> named_topics() const override {
    std::vector<std::string> topics;
    for (const auto& given : of_.scope.tables)
      if (const auto table = table_for_topic(given, ""))
        topics.push_back(
            fill_name(of_.scope.topic_pattern, {{"schema", table->schema.empty() ? "public" : table->schema},
                                                {"table", table->name}}));
    return topics;
  }

  check_report check_all(const check_context& context) override {
    auto at = inspect_capture(of_, context.committed);
    if (!at) return {.problems = {at.error()}};
    check_report out = std::move(at->found);
    out.notes.push_back(
        "slot " + slot_
        + (at->slot && !at->needs_new_slot
               ? " retains "
                     + format_bytes(static_cast<double>(at->slot.value_or(slot_state{}).retained_bytes))
               : " will be created, with a snapshot"));
    for (const auto& table : at->tables.all()) {
      out.topics.push_back(table.topic);
      if (of_.scope.describes_tables)
        out.positions[table_description::position_key(table.topic)] = table.description.encode();
      if (table.need && table.need.missing_keys == 0)
        out.notes.push_back(table.quoted_name() + " needs a new snapshot: " + table.need.cause);
    }
    return out;
  }

  // A publication with other tables serves somebody else too.
  result<notes> reset() override {
    PESSOA_TRY(auto server, open_for_capture(of_.login, false));
    PESSOA_TRY(const bool had_slot, drop_slot(server));
    const auto seen = read_catalogue(server, of_.scope);
    const bool is_shared = seen && seen->publication.has_other_tables;
    const bool dropped =
        !is_shared && server.query("DROP PUBLICATION IF EXISTS " + quote_identifier(slot_)).ok();
    const auto* fate = is_shared ? " has other tables, and stays; drop it if nobody else uses it"
                                 : " is not this user's, and stays";
    return notes{had_slot ? "dropped slot " + slot_ : "there was no slot " + slot_,
                 "publication " + slot_ + (dropped ? " is gone" : fate)};
  }

  [[nodiscard]] bool takes_snapshots() const override { return true; }

  result<std::string> snapshot_request(const std::vector<std::string>& tables) override {
    for (const auto& name : tables)
      if (std::ranges::count(of_.scope.tables, name) == 0)
        return blocked("the connector has no table " + pessoa::quoted(name),
                       "write it as in the setting tables: " + program::join(of_.scope.tables, ", "));
    return program::join(tables, "\n");
  }

  result<source_gauges> measure(const source_task& /*task*/, const positions& committed) override {
    const auto stored = committed.find(log_position_key);
    const auto position = stored == committed.end() ? std::nullopt : capture_position::decode(stored->second);
    if (!position) return source_gauges{};
    PESSOA_TRY(auto server, open_for_capture(of_.login, false));
    PESSOA_TRY(const auto slot, find_slot(server, slot_));
    if (!slot) return source_gauges{};
    const auto done = std::min(slot->log_end, std::max(position->at.lsn, slot->confirmed.value_or(0)));
    return source_gauges{{"lag_bytes", static_cast<int64_t>(slot->log_end - done)},
                         {"slot_retained_bytes", slot->retained_bytes}};
  }

  result<void> open(const source_task& /*task*/, const positions& committed) override {
    PESSOA_TRY(at_, inspect(committed));
    if (const auto verdict = at_->found.verdict(); !verdict) {
      if (at_->tables.adopted().empty()) return verdict;
      next_.positions = at_->tables.adopted();
      failure_ = verdict.error();
      return {};
    }
    is_capturing_ = true;
    next_.warnings = at_->found.notes;
    for (const auto& table : tables()) {
      next_.topics.push_back({table.topic, std::nullopt, std::nullopt, {{"cleanup.policy", "compact"}}});
      if (!table.spelled_key.empty())
        next_.unsplittable[table.topic] = joined(
            "equal values of the key column ", printable(table.spelled_key), " can have different spellings");
    }
    is_claimed_ = at_->position.has_value();
    position_ = at_->position.value_or(capture_position{.system = at_->log.system});
    if (is_claimed_) saved_position_ = committed.at(log_position_key);
    position_.timeline = at_->log.timeline;
    if (at_->needs_new_slot) return replace_slot();
    if (const auto& slot = at_->slot; slot && position_.in != phase::streaming) resume_snapshot(*slot);
    return is_claimed_ && position_.in == phase::claimed && has_needs() ? skip_first_snapshot()
                                                                        : result<void>{};
  }

  result<source_batch> read(size_t bytes, std::chrono::milliseconds wait) override {
    auto batch = std::exchange(next_, {});
    if (failure_) return batch.positions.empty() ? result<source_batch>{*failure_} : std::move(batch);
    if (is_claimed_ && std::exchange(has_opened_, true)) {
      const auto done = position_.in == phase::streaming ? read_changes(batch, bytes, wait)
                                                         : read_first_snapshot(batch, bytes);
      if (!done) failure_ = done.error();
      PESSOA_CHECK(look_for_new_labels());
      batch.caught_up = batch.caught_up && !has_needs();
    }
    at_->tables.save(batch.positions, of_.scope.describes_tables);
    if (auto now = position_.encode(); now != saved_position_)
      batch.positions[log_position_key] = saved_position_ = std::move(now);
    batch.is_partial =
        position_.in != phase::streaming || position_.at.changes > 0 || snapshot_ || has_needs();
    std::ranges::move(std::exchange(next_.warnings, {}), std::back_inserter(batch.warnings));
    return batch;
  }

  topic_descriptions take_descriptions() override {
    topic_descriptions out;
    for (auto& table : tables())
      if (is_capturing_ && std::exchange(table.is_undescribed, false))
        out[table.topic] = {types::encode_description(describe_records(table, of_.keeps_keys)),
                            !of_.forms.values};
    return out;
  }

  // Only what is stored is confirmed.
  void committed(const position_changes& stored) override {
    const auto found = stored.find(log_position_key);
    const auto position =
        found == stored.end() ? std::nullopt : capture_position::decode(found->second.value_or(""));
    if (!position) return;
    is_claimed_ = true;
    if (stream_ && position->in == phase::streaming && position->at.changes == 0
        && position->at.lsn >= slot_start_)
      stream_->confirm(position->at.lsn);
  }

  void indexed() override {
    if (snapshot_) snapshot_->indexed();
  }

  void swept(uint64_t unmarked_keys) override {
    if (snapshot_) snapshot_->swept(unmarked_keys);
  }

private:
  std::vector<captured_table>& tables() { return at_->tables.all(); }
  bool has_needs() {
    return std::ranges::any_of(tables(), [](const captured_table& table) { return bool{table.need}; });
  }

  // -- opening ---

  // Creates the publication, or adds new tables to it, once nothing else is wrong.
  result<std::unique_ptr<capture_inspection>> inspect(const positions& committed) {
    PESSOA_TRY(auto at, inspect_capture(of_, committed));
    if (!at.found.problems.empty() || at.found.own_statements.empty())
      return std::make_unique<capture_inspection>(std::move(at));
    PESSOA_CHECK(at.observer.query("SET LOCAL lock_timeout = '200ms'; "
                                   + program::join(at.found.own_statements, "; ")));
    PESSOA_TRY(at, inspect_capture(of_, committed));
    return std::make_unique<capture_inspection>(std::move(at));
  }

  void resume_snapshot(const slot_state& slot) {
    if (position_.in == phase::claimed) begin_at(slot.confirmed.value_or(0));
    position_.in = phase::streaming;
    for (auto& table : tables())
      table.add_need(with_missed_changes({"its first snapshot was interrupted", true}));
  }

  // The first snapshot does not compare its rows with the topics, so later snapshots take its place.
  result<void> skip_first_snapshot() {
    for (auto& table : tables())
      if (!table.need) table.add_need(with_missed_changes({"it is new to the connector", true}));
    return create_streaming_slot();
  }

  // -- the slot ---

  void begin_at(pgoutput::lsn start) {
    position_.at = {start, 0, start};
    slot_start_ = start;
  }

  result<pg_connection> take_replication_connection() {
    if (auto unused = std::exchange(at_->replication, std::nullopt)) return std::move(*unused);
    return open_for_capture(of_.login, true);
  }

  result<void> create_slot(pg_connection& replication, const char* snapshot_option) {
    PESSOA_TRY(const auto made, replication.query(joined("CREATE_REPLICATION_SLOT ", quote_identifier(slot_),
                                                         " LOGICAL pgoutput ", snapshot_option)));
    begin_at(pgoutput::parse_lsn(made.view(0, 1)).value_or(0));
    return {};
  }

  result<void> create_streaming_slot() {
    PESSOA_TRY(auto replication, take_replication_connection());
    PESSOA_CHECK(create_slot(replication, "NOEXPORT_SNAPSHOT"));
    at_->replication = std::move(replication);
    position_.system = at_->log.system;
    position_.in = phase::streaming;
    return {};
  }

  result<bool> drop_slot(pg_connection& server) {
    PESSOA_TRY(const auto slot, find_slot(server, slot_));
    if (slot)
      PESSOA_CHECK(query_free_slot(server, "SELECT pg_drop_replication_slot(" + quote_literal(slot_) + ')'));
    return slot.has_value();
  }

  // The requests stay stored until a table's snapshot is complete, so this is repeated if it is interrupted.
  result<void> replace_slot() {
    snapshot_.reset();
    stream_.reset();
    has_replaced_slot_ = true;
    PESSOA_CHECK(drop_slot(at_->observer));
    PESSOA_CHECK(create_streaming_slot());
    next_.warnings.push_back("slot " + slot_ + " could not be continued, and begins again at "
                             + pgoutput::lsn_text(slot_start_));
    return {};
  }

  // -- the first snapshot ---

  // A table that was rewritten since the slot's snapshot looks empty to it. The catalogue tells, and it gets another one.
  result<void> begin_first_snapshot() {
    PESSOA_TRY(auto replication, take_replication_connection());
    PESSOA_CHECK(replication.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
    PESSOA_CHECK(create_slot(replication, "USE_SNAPSHOT"));
    position_.in = phase::snapshot;
    first_snapshot_ = std::make_unique<table_reader>(std::move(replication));
    PESSOA_TRY(const bool is_locked, first_snapshot_->lock(tables(), of_.login));
    if (!is_locked) return unavailable("the snapshot could not lock its tables");
    PESSOA_CHECK(look_at_catalogue());
    return first_snapshot_->begin(tables().front(), slot_start_);
  }

  result<void> read_first_snapshot(source_batch& batch, size_t bytes) {
    if (!first_snapshot_) PESSOA_CHECK(begin_first_snapshot());
    auto outcome = first_snapshot_->read(batch, bytes);
    if (first_snapshot_->has_given_way())
      return unavailable("the snapshot has given way to a statement that needs one of its tables");
    PESSOA_TRY(const bool has_ended, std::move(outcome));
    if (!has_ended) return {};
    if (++tables_read_ < tables().size()) return first_snapshot_->begin(tables()[tables_read_], slot_start_);
    position_.in = phase::streaming;
    PESSOA_TRY(at_->replication, std::move(*std::exchange(first_snapshot_, nullptr)).finish());
    return {};
  }

  // -- the stream ---

  // The slot's position is read when nobody else can move it any more.
  result<void> start_stream() {
    PESSOA_TRY(auto replication, take_replication_connection());
    PESSOA_CHECK(query_free_slot(
        replication, joined("START_REPLICATION SLOT ", quote_identifier(slot_), " LOGICAL ",
                            pgoutput::lsn_text(position_.at.last_commit),
                            " (proto_version '1', publication_names ", quote_literal(slot_), ')')));
    PESSOA_TRY(const auto slot, find_slot(at_->observer, slot_));
    PESSOA_CHECK(check_slot_fits(of_.connector, slot_, slot, position_));
    stream_ = std::make_unique<change_stream>(
        std::move(replication),
        change_decoder{of_.connector, tables(), position_.at,
                       slot.value_or(slot_state{}).confirmed.value_or(0), of_.on_truncate},
        [this](pgoutput::lsn commit) {
          const auto looked = commit < log_end_ ? result<void>{} : look_at_catalogue();
          has_table_problem_ = !looked;
          return looked;
        });
    return {};
  }

  result<void> read_stream(source_batch& batch, size_t bytes, std::chrono::milliseconds wait) {
    if (!stream_) PESSOA_CHECK(start_stream());
    if (snapshot_) wait = snapshot_->has_rows_ready() ? 0ms : snapshot_poll;
    auto done =
        stream_->read(batch, bytes, wait, std::max(at_->log.end, snapshot_ ? snapshot_->awaited() : 0));
    position_.at = stream_->position();
    return done;
  }

  // An error in the log comes again at each attempt.
  result<void> pass_over(error why) {
    if (why.code != ec::invalid_config || has_table_problem_) return why;
    if (at_->tables.all_requested() && !has_replaced_slot_) return replace_slot();
    if (why.reason == error_reason::database_error)
      return lost_changes(of_.connector, "the log cannot be read: " + why.message);
    return why;
  }

  result<void> read_changes(source_batch& batch, size_t bytes, std::chrono::milliseconds wait) {
    if (clock::now() >= monitor_due_) PESSOA_CHECK(look_at_catalogue());
    const auto stream_bytes = snapshot_ ? bytes / 2 : bytes;
    if (const auto streamed = read_stream(batch, stream_bytes, wait); !streamed)
      return pass_over(streamed.error());
    const bool is_at_end = batch.bytes < stream_bytes && stream_->has_reached(at_->log.end);
    if (stream_->has_reached(0)) PESSOA_CHECK(advance_snapshots(batch, batch.bytes + bytes / 2));
    const auto needs =
        std::ranges::count_if(tables(), [](const captured_table& table) { return bool{table.need}; });
    batch.caught_up = is_at_end && needs == 0;
    batch.gauges["lag_bytes"] = static_cast<int64_t>(std::max(log_end_, position_.at.lsn) - position_.at.lsn);
    batch.gauges["slot_retained_bytes"] = retained_bytes_;
    batch.gauges["pending_snapshots"] = needs;
    return {};
  }

  // -- later snapshots ---

  // Tables take turns, so that one which changes all the time does not hold up the others.
  result<void> advance_snapshots(source_batch& batch, size_t bytes) {
    if (snapshot_) {
      PESSOA_TRY(const bool has_ended, snapshot_->advance(batch, bytes, position_.at.lsn));
      if (!has_ended) return {};
      snapshot_.reset();
      if (const auto removed = at_->tables.removed_rows();
          !removed.empty() && of_.on_truncate == truncate_policy::block)
        return removed.front();
    }
    for (size_t tried = 0; tried < tables().size() && !snapshot_; ++tried) {
      auto& table = tables()[next_turn_++ % tables().size()];
      if (!table.need) continue;
      if (table.need.lacks_values) PESSOA_CHECK(look_at_catalogue());
      snapshot_ = std::make_unique<table_snapshot>(
          table_snapshot::surroundings{of_.login, at_->observer, [this] { return look_at_catalogue(); },
                                       of_.on_truncate},
          table);
    }
    return {};
  }

  // A label that the catalogue lacks after its commit has been renamed since.
  result<void> look_for_new_labels() {
    const auto has_new = [this](const captured_table& table) {
      return !table.unknown_labels.empty() && table.unknown_label_at >= log_end_;
    };
    if (std::ranges::any_of(tables(), has_new)) PESSOA_CHECK(look_at_catalogue());
    for (auto& table : tables())
      for (const auto& [column, label] : std::exchange(table.unknown_labels, {})) {
        if (!table.lacks_label(column, label) || (table.has_raw_text && !is_utf8(label))) continue;
        auto need = changed_columns("a label of column " + pessoa::quoted(column) + " was renamed", true);
        need.lacks_history = std::ranges::contains(table.shape.key, column);
        table.add_need(need);
      }
    return {};
  }

  // The log says nothing of most statements that are not INSERT, UPDATE or DELETE.
  result<void> look_at_catalogue() {
    const auto began = clock::now();
    PESSOA_TRY(const auto slot, find_slot(at_->observer, slot_));
    log_end_ = slot.value_or(slot_state{}).log_end;
    retained_bytes_ = slot.value_or(slot_state{}).retained_bytes;
    PESSOA_TRY(const auto seen, read_catalogue(at_->observer, of_.scope));
    capture_history history{of_.connector, {}, true};
    for (const auto& table : tables())
      history.topics.insert(table.topic);
    auto& found = at_->found = examine_catalogue(seen, history);
    if (found.problems.empty()) found.problems = at_->tables.update(seen);
    std::ranges::move(at_->tables.lacking_values(found), std::back_inserter(found.problems));
    std::ranges::move(found.notes, std::back_inserter(next_.warnings));
    monitor_due_ = clock::now()
                   + std::clamp((clock::now() - began) * monitor_pause_factor, monitor_interval_min,
                                monitor_interval_max);
    return found.verdict();
  }

  capture_settings of_;
  const std::string& slot_; // also the publication's name

  std::unique_ptr<capture_inspection> at_;
  capture_position position_; // behind the records that were returned
  std::string saved_position_;
  source_batch next_;            // what opening has found, for the first batch
  std::optional<error> failure_; // returned after the records before it
  bool is_capturing_ = false;    // opening has found no problem
  bool is_claimed_ = false, has_opened_ = false, has_replaced_slot_ = false, has_table_problem_ = false;
  std::unique_ptr<table_reader> first_snapshot_;
  std::unique_ptr<change_stream> stream_;
  std::unique_ptr<table_snapshot> snapshot_;
  size_t tables_read_ = 0, next_turn_ = 0;
  pgoutput::lsn slot_start_ = 0, log_end_ = 0;
  int64_t retained_bytes_ = 0;
  clock::time_point monitor_due_;
};

} // namespace

std::unique_ptr<source> make_postgres_source(settings& given) {
  return std::make_unique<postgres_source>(given);
}

} // namespace pessoa::connect
