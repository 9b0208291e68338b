// Change capture: claim the slot's name, create the slot with a snapshot, select, stream.
//
// An interrupted snapshot keeps the slot, selects again and streams from the slot's beginning: a new slot would miss deletions.
#include "connect/connectors/built_in.hpp"
#include "connect/connectors/names.hpp"
#include "connect/connectors/postgres/change_decoder.hpp"
#include "schema/base/text.hpp"
#include "tools/common/program/values.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using namespace std::chrono_literals;
using phase = capture_position::phase;

constexpr auto status_interval = 10s, silence_max = 60s;
constexpr const char *position_key = "log", *tables_key = "tables";

std::string read_slot_name(settings& given) {
  auto fallback = "pessoa_" + lower_case(given.name());
  std::ranges::replace(fallback, '-', '_');
  auto name = given.text("slot", fallback);
  if (name.empty() || name.size() > 63
      || name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != name.npos)
    given.refuse("slot", "must have 1 to 63 lower-case letters, digits and '_'");
  return name;
}

class postgres_source final : public source {
public:
  explicit postgres_source(settings& given)
      : login_(given), table_names_(given.texts("tables")),
        topic_pattern_(read_topic_pattern(given, {"schema", "table"})), slot_(read_slot_name(given)),
        skips_truncations_(given.choice("truncate", {"block", "skip"}) == "skip") {}

  [[nodiscard]] std::string guarantee() const override {
    return "exactly once; after an interrupted snapshot rows repeat, and converge";
  }

  result<notes> check() override {
    PESSOA_TRY(const auto slot, inspect());
    if (!slot) next_.warnings.push_back("slot " + slot_ + " will be created, with a snapshot");
    if (slot)
      next_.warnings.push_back("slot " + slot_ + " retains "
                               + cli::format_bytes(static_cast<double>(slot->retained_bytes)));
    if (slot && slot->is_lost) PESSOA_CHECK(check_slot_fits(slot_, slot, {}));
    return next_.warnings;
  }

  result<notes> reset() override {
    PESSOA_TRY(auto server, pg_connection::open(login_, false));
    PESSOA_TRY(const auto slot, find_slot(server, slot_));
    if (slot) PESSOA_CHECK(server.query("SELECT pg_drop_replication_slot($1)", {slot_}));
    const bool dropped = server.query("DROP PUBLICATION IF EXISTS " + quote_identifier(slot_)).ok();
    return notes{slot ? "dropped slot " + slot_ : "there was no slot " + slot_,
                 "publication " + slot_ + (dropped ? " is gone" : " is not this user's, and stays")};
  }

  result<void> open(const source_task& /*task*/, const positions& committed) override {
    PESSOA_TRY(const auto slot, inspect());
    for (const auto& table : tables_)
      next_.topics.push_back({table.topic, std::nullopt, std::nullopt, {{"cleanup.policy", "compact"}}});
    const auto stored = committed.find(position_key);
    if (stored == committed.end()) return claim(slot.has_value());
    const auto position = capture_position::decode(stored->second);
    if (!position)
      return blocked("the connector's position is damaged", "start over with pessoa connect reset");
    if (position->system != position_.system)
      return blocked("this is another PostgreSQL cluster than the connector has read: " + position_.system
                         + " instead of " + position->system,
                     "correct the url, or start over with pessoa connect reset");
    position_ = *position;
    is_claimed_ = true;
    if (position_.in == phase::claimed) next_.positions[tables_key] = table_list();
    if (position_.in != phase::claimed && committed.contains(tables_key)
        && committed.at(tables_key) != table_list())
      return blocked("the connector's tables or topics have changed since its snapshot",
                     "use another connector for added tables, or start over with pessoa connect reset");
    PESSOA_CHECK(check_slot_fits(slot_, slot, position_));
    if (slot && position_.in == phase::claimed) position_.at = {slot->confirmed.value_or(0), 0};
    if (position_.in == phase::streaming && position_.at.changes == 0) confirmed_ = position_.at.lsn;
    return {};
  }

  result<source_batch> read(size_t bytes, std::chrono::milliseconds wait) override {
    if (failure_) return *failure_;
    auto batch = std::exchange(next_, {});
    if (!is_claimed_) return batch;
    const auto before = position_.encode();
    auto done = monitor(batch);
    if (done)
      done =
          position_.in == phase::streaming ? read_changes(batch, bytes, wait) : read_snapshot(batch, bytes);
    if (!done) failure_ = done.error();
    if (const auto after = position_.encode(); after != before) batch.positions[position_key] = after;
    return batch;
  }

  // Only what is stored is confirmed. If sending fails, so does the next read.
  void committed(const position_changes& stored) override {
    const auto found = stored.find(position_key);
    const auto position =
        found == stored.end() ? std::nullopt : capture_position::decode(found->second.value_or(""));
    if (!position) return;
    is_claimed_ = true;
    if (position->in != phase::streaming || position->at.changes > 0) return;
    confirmed_ = position->at.lsn;
    if (decoder_) static_cast<void>(send_status(false));
  }

private:
  using clock = pg_connection::clock;

  // -- opening ---

  // Connects, and checks all that can be checked without a change.
  result<std::optional<slot_state>> inspect() {
    PESSOA_TRY(auto server, pg_connection::open(login_, false));
    catalogue_ = std::make_unique<pg_connection>(std::move(server));
    PESSOA_TRY(tables_, find_captured_tables(*catalogue_, table_names_, topic_pattern_));
    PESSOA_TRY(next_.warnings, check_server_settings(*catalogue_, slot_));
    PESSOA_TRY(auto slot, find_slot(*catalogue_, slot_));
    PESSOA_TRY(const bool is_published, check_publication(*catalogue_, slot_, tables_));
    if (!is_published && !slot) PESSOA_CHECK(check_may_publish(*catalogue_, slot_, tables_));
    PESSOA_TRY(auto replication, pg_connection::open(login_, true));
    stream_ = std::make_unique<pg_connection>(std::move(replication));
    PESSOA_TRY(const auto system, stream_->query("IDENTIFY_SYSTEM"));
    position_.system = system.text(0, 0);
    end_at_opening_ = log_end_ = pgoutput::parse_lsn(system.view(0, 2)).value_or(0);
    return slot;
  }

  [[nodiscard]] std::string table_list() const {
    std::set<std::string> names;
    for (const auto& table : tables_)
      names.insert(table.quoted_name() + ' ' + table.topic);
    return cli::join(names, "\n");
  }

  // The claim is committed before the slot exists. So a slot without a claim is somebody else's.
  result<void> claim(bool slot_exists) {
    if (slot_exists)
      return blocked("slot " + slot_ + " exists, but this connector has no position in it",
                     "choose another name as slot; if nobody uses it, drop it with pessoa connect reset");
    next_.positions = {{position_key, position_.encode()}, {tables_key, table_list()}};
    return {};
  }

  // -- the snapshot ---

  result<void> begin_snapshot() {
    const bool has_slot = position_.at.lsn != 0;
    if (!has_slot) {
      PESSOA_TRY(const bool is_published, check_publication(*catalogue_, slot_, tables_));
      if (!is_published) PESSOA_CHECK(catalogue_->query(create_publication_statement(slot_, tables_)));
    }
    PESSOA_CHECK(stream_->query("SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0"));
    PESSOA_CHECK(stream_->query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
    if (!has_slot) {
      PESSOA_TRY(const auto made, stream_->query("CREATE_REPLICATION_SLOT " + quote_identifier(slot_)
                                                 + " LOGICAL pgoutput USE_SNAPSHOT"));
      position_.at = {pgoutput::parse_lsn(made.view(0, 1)).value_or(0), 0};
    }
    position_.in = phase::snapshot;
    // A table that is rewritten before its turn would look empty.
    for (const auto& table : tables_)
      PESSOA_CHECK(stream_->query("LOCK TABLE " + table.own_rows() + " IN ACCESS SHARE MODE"));
    has_snapshot_ = true;
    return stream_->begin_rows(tables_.front().select_all());
  }

  result<void> read_snapshot(source_batch& batch, size_t bytes) {
    if (!has_snapshot_) PESSOA_CHECK(begin_snapshot());
    const auto& table = tables_[snapshot_table_];
    const auto lsn = pgoutput::lsn_text(position_.at.lsn);
    batch.origin = "the snapshot of " + table.quoted_name() + ", row";
    row_encoder encoder;
    pgoutput::row cells;
    while (batch.bytes < bytes) {
      PESSOA_TRY(const auto row, stream_->next_row());
      if (row.size() == 0) return next_table();
      if (encoder.columns() == 0) encoder = encoder_for(row, table);
      cells.clear();
      for (int i = 0; i < row.columns(); ++i)
        cells.push_back(
            {row.is_null(0, i) ? pgoutput::cell::kind::null : pgoutput::cell::kind::text, row.view(0, i)});
      auto made = change_record(table, "snapshot", lsn, encoder.key(cells), encoder.value(cells));
      made.place = ++snapshot_rows_;
      batch.add(std::move(made));
    }
    return {};
  }

  static row_encoder encoder_for(const pg_rows& row, const captured_table& table) {
    row_encoder out;
    for (int i = 0; i < row.columns(); ++i)
      out.add_column(row.column_name(i), row.column_type(i));
    for (const auto& name : table.key)
      out.add_key(name);
    return out;
  }

  result<void> next_table() {
    snapshot_rows_ = 0;
    if (++snapshot_table_ < tables_.size()) return stream_->begin_rows(tables_[snapshot_table_].select_all());
    position_.in = phase::streaming;
    PESSOA_CHECK(stream_->query("COMMIT"));
    return {};
  }

  // -- the stream ---

  result<void> read_changes(source_batch& batch, size_t bytes, std::chrono::milliseconds wait) {
    if (!decoder_) {
      PESSOA_CHECK(stream_->query("START_REPLICATION SLOT " + quote_identifier(slot_) + " LOGICAL "
                                  + pgoutput::lsn_text(position_.at.lsn)
                                  + " (proto_version '1', publication_names '" + slot_ + "')"));
      decoder_ = std::make_unique<change_decoder>(tables_, position_.at, skips_truncations_);
      heard_at_ = clock::now();
    }
    if (clock::now() >= status_sent_at_ + status_interval
        || (position_.at.lsn < end_at_opening_ && clock::now() >= heard_at_ + wait))
      PESSOA_CHECK(send_status(true));
    batch.origin = "the transaction that commits at byte";
    bool has_heard = false;
    for (const auto until = clock::now() + wait; batch.bytes < bytes;) {
      PESSOA_TRY(const auto data, stream_->receive(until));
      if (!data) break;
      has_heard = true;
      PESSOA_TRY(auto message, pgoutput::parse(*data));
      PESSOA_CHECK(decoder_->take(message, batch));
      position_.at = decoder_->position();
      if (const auto* alive = std::get_if<pgoutput::keepalive>(&message);
          alive != nullptr && alive->wants_reply)
        PESSOA_CHECK(send_status(false));
    }
    if (has_heard) heard_at_ = clock::now();
    if (clock::now() > heard_at_ + silence_max) return unavailable("PostgreSQL has been silent for a minute");
    batch.caught_up = batch.bytes < bytes && position_.at.lsn >= end_at_opening_;
    batch.gauges["lag_bytes"] = static_cast<int64_t>(std::max(log_end_, position_.at.lsn) - position_.at.lsn);
    return {};
  }

  result<void> send_status(bool wants_reply) {
    status_sent_at_ = clock::now();
    const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch());
    return stream_->send(pgoutput::status_update(confirmed_, confirmed_, now.count(), wants_reply));
  }

  // The stream says nothing of a table that is dropped.
  result<void> monitor(source_batch& batch) {
    if (position_.in == phase::claimed || clock::now() < monitored_at_ + status_interval) return {};
    monitored_at_ = clock::now();
    PESSOA_TRY(const auto slot, find_slot(*catalogue_, slot_));
    log_end_ = slot.value_or(slot_state{}).log_end;
    batch.gauges["slot_retained_bytes"] = slot.value_or(slot_state{}).retained_bytes;
    PESSOA_TRY(const bool is_published, check_publication(*catalogue_, slot_, tables_));
    if (!is_published)
      return blocked("publication " + slot_ + " was dropped, so changes are lost",
                     "start over with pessoa connect reset");
    return {};
  }

  pg_login login_;
  std::vector<std::string> table_names_;
  std::string topic_pattern_;
  std::string slot_; // also the publication's name
  bool skips_truncations_;

  std::unique_ptr<pg_connection> catalogue_, stream_;
  std::vector<captured_table> tables_;
  capture_position position_;    // behind the records that were returned
  source_batch next_;            // what opening has found, for the first batch
  std::optional<error> failure_; // returned after the records before it
  bool is_claimed_ = false, has_snapshot_ = false;
  size_t snapshot_table_ = 0;
  int64_t snapshot_rows_ = 0;
  std::unique_ptr<change_decoder> decoder_;
  pgoutput::lsn confirmed_ = 0, end_at_opening_ = 0, log_end_ = 0;
  clock::time_point status_sent_at_, heard_at_, monitored_at_;
};

} // namespace

std::unique_ptr<source> make_postgres_source(settings& given) {
  return std::make_unique<postgres_source>(given);
}

} // namespace pessoa::connect
