#include "services/connect/connectors/postgres/change_decoder.hpp"

#include "schema/base/text.hpp"
#include "schema/row_headers.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using cell_kind = pgoutput::cell::kind;

// Takes the large values that an update left out from the old row. False if that failed.
bool complete_row(pgoutput::row& after, const std::optional<pgoutput::row>& before,
                  const row_encoder& encoder) {
  for (size_t i = 0; i < after.size(); ++i) {
    if (after[i].is != cell_kind::unchanged || encoder.is_skipped(i)) continue;
    if (!before || (*before)[i].is != cell_kind::text) return false;
    after[i] = (*before)[i];
  }
  return true;
}

snapshot_need other_identity() {
  return with_missed_changes({"changes were logged without its key", true, true});
}

bool identifies_by_key(const pgoutput::relation& relation, const table_shape& shape) {
  return std::ranges::all_of(shape.key, [&](const std::string& name) {
    const auto found = std::ranges::find(relation.columns, name, &pgoutput::column::name);
    return found != relation.columns.end() && found->in_identity;
  });
}

bool is_generated(const table_shape& shape, std::string_view name) {
  const auto* known = shape.find_column(name);
  return known != nullptr && known->is_generated;
}

// The shape is newer than the log, and may have further columns at its end.
void compare_table(const pgoutput::relation& relation, captured_table& table) {
  if (relation.id != table.shape.id)
    table.add_need(with_missed_changes(changed_columns("another table has had its name", true)));
  if (!table.shape.is_partitioned && !identifies_by_key(relation, table.shape))
    table.add_need(other_identity());
  const auto present = table.shape.stored_columns();
  size_t next = 0;
  for (const auto& column : relation.columns) {
    if (is_generated(table.shape, column.name)) continue;
    table.note_column(std::string{column.name});
    if (next >= present.size() || present[next].name != column.name || present[next].type != column.type)
      table.add_need(changed_columns("the log has rows with other columns"));
    ++next;
  }
}

// A transaction that wrote to a partition before it was attached shows that it has been attached before.
void compare_partition(const pgoutput::relation& relation, uint32_t transaction, captured_table& table) {
  if (!identifies_by_key(relation, table.shape)) table.add_need(other_identity());
  const auto* part = table.shape.find_part(relation.id);
  if (part == nullptr)
    return table.add_need({.cause = "a partition was detached or dropped", .removed_rows = true});
  const auto is_later = [&](uint32_t attached_by) {
    return static_cast<int32_t>(attached_by - transaction) >= 0;
  };
  if ((table.need.all_rows || table.need.parts.contains(part->id))
      && std::ranges::any_of(part->attached_by, is_later))
    table.add_need({.cause = "a partition was detached and attached", .removed_rows = true});
}

// The log says nothing of ALTER TYPE.
// The catalogue does not show that a column has been without NOT NULL for a time.
void note_null(captured_table& table, const std::string& column) {
  if (table.never_null.erase(column) > 0) table.is_unsaved = table.is_undescribed = true;
}

} // namespace

source_record change_record(const captured_table& table, const char* operation, const std::string& lsn,
                            std::string key, const row_encoder& encoder, const pgoutput::row* cells) {
  source_record out{table.topic, {std::move(key)}};
  out.record.headers.reserve(3);
  out.record.headers.push_back({"op", operation});
  out.record.headers.push_back({"lsn", lsn});
  out.record.headers.push_back({captured_row::source_header, table.connector});
  if (!table.money_format.empty())
    out.record.headers.push_back({captured_row::money_header, table.money_format});
  if (cells == nullptr) return out;
  out.record.value = encoder.value(*cells);
  if (auto names = encoder.json_nulls(*cells); !names.empty())
    out.record.headers.push_back({captured_row::json_nulls_header, std::move(names)});
  for (size_t i = 0; table.has_raw_text && i < cells->size(); ++i)
    if (!encoder.is_skipped(i) && !is_utf8((*cells)[i].text))
      out.refusal = "column " + quote_identifier(encoder.column_name(i)) + " of " + table.quoted_name()
                    + " has bytes that are not UTF-8";
  return out;
}

result<void> change_decoder::take(pgoutput::message& message, source_batch& batch) {
  if (const auto* relation = std::get_if<pgoutput::relation>(&message)) describe(*relation);
  if (const auto* type = std::get_if<pgoutput::type>(&message))
    base_types_[type->id] = type->schema.empty() ? json_type_named(type->name) : 0;
  if (const auto* alive = std::get_if<pgoutput::keepalive>(&message)) return take_keepalive(*alive);
  if (const auto* begin = std::get_if<pgoutput::begin>(&message)) return take_begin(*begin);
  if (const auto* commit = std::get_if<pgoutput::commit>(&message)) {
    if (has_resumed_) hand_over(batch, commit->end, 0);
    has_resumed_ = has_resumed_ || commit->end >= position_.lsn;
    open_.reset();
  }
  auto* change = std::get_if<pgoutput::change>(&message);
  const auto* truncation = std::get_if<pgoutput::truncation>(&message);
  if (change == nullptr && truncation == nullptr) return {};
  described_root_ = nullptr;
  if (!open_) return unavailable("PostgreSQL has sent a change outside a transaction");
  const auto commit_lsn = open_->commit;
  if (!has_resumed_ || ++changes_ <= to_skip_) return {};
  PESSOA_CHECK(change != nullptr ? add_change(*change) : add_truncation(*truncation, batch));
  const bool is_split = position_.lsn == commit_lsn && position_.changes > 0;
  if (is_split || held_.bytes > whole_transaction_bytes_max) hand_over(batch, commit_lsn, changes_);
  return {};
}

// The log up to there has nothing more for us, and the server can release it.
result<void> change_decoder::take_keepalive(const pgoutput::keepalive& alive) {
  if (open_) return {};
  if (expects_last_commit_) return alive.sent > position_.last_commit ? went_back() : result<void>{};
  has_resumed_ = has_resumed_ || alive.sent >= position_.lsn;
  if (alive.sent <= position_.lsn) return {};
  position_.lsn = alive.sent;
  position_.changes = 0;
  return {};
}

result<void> change_decoder::take_begin(const pgoutput::begin& begin) {
  const bool is_last = begin.commit == position_.last_commit && begin.time_ms == position_.last_commit_ms;
  if (std::exchange(expects_last_commit_, false) ? !is_last : begin.commit < position_.lsn)
    return went_back();
  has_resumed_ = begin.commit >= position_.lsn;
  open_ = begin;
  lsn_text_ = pgoutput::lsn_text(begin.commit);
  changes_ = 0;
  to_skip_ = begin.commit == position_.lsn ? position_.changes : 0;
  return {};
}

error change_decoder::went_back() const {
  return lost_changes(connector_, "the database went back in time: before "
                                      + pgoutput::lsn_text(position_.lsn)
                                      + ", its log has other changes than the connector has read");
}

void change_decoder::hand_over(source_batch& batch, pgoutput::lsn reached, uint64_t changes) {
  if (batch.records.empty()) std::swap(batch.records, held_.records);
  std::ranges::move(held_.records, std::back_inserter(batch.records));
  held_.records.clear();
  batch.bytes += std::exchange(held_.bytes, 0);
  const auto last = open_.value_or(pgoutput::begin{});
  position_ = {reached, changes, last.commit, last.time_ms};
}

void change_decoder::describe(const pgoutput::relation& relation) {
  auto& known = relations_[relation.id] = {};
  auto* const root = std::exchange(described_root_, nullptr);
  const auto table = std::ranges::find_if(tables_, [&](const auto& each) {
    return each.shape.id == relation.id
           || (each.description.schema == relation.schema && each.description.name == relation.name);
  });
  if (table == tables_.end()) {
    if (root != nullptr && has_resumed_)
      compare_partition(relation, open_.value_or(pgoutput::begin{}).transaction, *root);
    return;
  }
  known.encoder = row_encoder{table->forms, table->has_lists};
  for (const auto& column : relation.columns) {
    const auto base = base_types_.find(column.type);
    if (table->enum_labels.contains(std::string{column.name}))
      known.enum_cells.push_back(known.encoder.columns());
    if (table->never_null.contains(std::string{column.name}))
      known.filled_cells.push_back(known.encoder.columns());
    if (is_generated(table->shape, column.name))
      known.encoder.skip_column(column.name);
    else
      known.encoder.add_column(column.name, base == base_types_.end() ? column.type : base->second);
  }
  for (const auto& name : table->shape.key)
    known.has_key = known.encoder.add_key(name) && known.has_key;
  known.table = &*table;
  if (table->shape.is_partitioned) described_root_ = known.table;
  if (has_resumed_) compare_table(relation, *table);
}

void change_decoder::add(source_record record) {
  record.place = static_cast<int64_t>(open_.value_or(pgoutput::begin{}).commit);
  record.record.timestamp_ms = std::max<int64_t>(0, open_.value_or(pgoutput::begin{}).time_ms);
  held_.add(std::move(record));
}

result<void> change_decoder::add_change(pgoutput::change& change) {
  const auto found = relations_.find(change.relation);
  if (found == relations_.end())
    return unavailable("PostgreSQL has sent a change of a table that it has not described");
  const auto& [table, encoder, has_key, enum_cells, filled_cells] = found->second;
  if (table == nullptr) return {};
  if ((change.before && change.before->size() != encoder.columns())
      || (change.after && change.after->size() != encoder.columns()))
    return unavailable("PostgreSQL has sent a row of " + table->quoted_name()
                       + " with other columns than it has described");

  if (!has_key || (change.before && !encoder.has_whole_key(*change.before))) {
    table->add_need(other_identity());
    return {};
  }
  if (change.after && !complete_row(*change.after, change.before, encoder)) {
    table->add_need({.cause = "an update was logged without its large values",
                     .all_rows = true,
                     .stale_keys = change.before.has_value(),
                     .lacks_values = true});
    return {};
  }
  for (const auto index : enum_cells)
    if (change.after && (*change.after)[index].is == cell_kind::text
        && table->lacks_label(encoder.column_name(index), (*change.after)[index].text)) {
      table->unknown_labels.emplace(encoder.column_name(index), (*change.after)[index].text);
      table->unknown_label_at = open_.value_or(pgoutput::begin{}).commit;
    }
  for (const auto index : filled_cells)
    if (change.after && (*change.after)[index].is != cell_kind::text)
      note_null(*table, encoder.column_name(index));
  auto key = change.after ? encoder.key(*change.after) : std::string{};
  if (auto old_key = change.before ? encoder.key(*change.before) : key; old_key != key)
    add(change_record(*table, "delete", lsn_text_, std::move(old_key), encoder, nullptr));
  if (change.after)
    add(change_record(*table, change.is_update ? "update" : "insert", lsn_text_, std::move(key), encoder,
                      &*change.after));
  return {};
}

result<void> change_decoder::add_truncation(const pgoutput::truncation& truncation, source_batch& batch) {
  for (const auto id : truncation.relations) {
    const auto found = relations_.find(id);
    if (found == relations_.end() || found->second.table == nullptr) continue;
    auto& table = *found->second.table;
    const auto what =
        table.quoted_name() + " was truncated at " + lsn_text_ + ", and its topic keeps the rows";
    if (on_truncate_ == truncate_policy::snapshot || table.need.is_requested)
      table.add_need({.cause = "it was truncated", .removed_rows = true});
    else if (on_truncate_ == truncate_policy::skip)
      batch.warnings.push_back(what);
    else
      return blocked(what, truncate_remedy(connector_, table));
  }
  return {};
}

} // namespace pessoa::connect
