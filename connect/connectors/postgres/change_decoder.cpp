#include "connect/connectors/postgres/change_decoder.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

using cell_kind = pgoutput::cell::kind;

// Takes the large values that an update left out from the old row. Returns a column for which that failed.
std::optional<size_t> complete_row(pgoutput::row& after, const std::optional<pgoutput::row>& before) {
  std::optional<size_t> missing;
  for (size_t i = 0; i < after.size(); ++i) {
    if (after[i].is != cell_kind::unchanged) continue;
    if (before && (*before)[i].is == cell_kind::text)
      after[i] = (*before)[i];
    else
      missing = i;
  }
  return missing;
}

} // namespace

source_record change_record(const captured_table& table, const char* operation, const std::string& lsn,
                            std::string key, std::optional<std::string> value) {
  source_record out{table.topic, {std::move(key), std::move(value)}};
  out.record.headers.reserve(2);
  out.record.headers.push_back({"op", operation});
  out.record.headers.push_back({"lsn", lsn});
  return out;
}

result<void> change_decoder::take(pgoutput::message& message, source_batch& batch) {
  if (const auto* relation = std::get_if<pgoutput::relation>(&message)) return describe(*relation);
  if (const auto* type = std::get_if<pgoutput::type>(&message))
    base_types_[type->id] = type->schema.empty() ? json_type_named(type->name) : 0;
  // The log up to there has nothing more for us, and the server can release it.
  if (const auto* alive = std::get_if<pgoutput::keepalive>(&message);
      alive != nullptr && !open_ && alive->sent > position_.lsn)
    position_ = {alive->sent, 0};
  if (const auto* begin = std::get_if<pgoutput::begin>(&message)) {
    open_ = *begin;
    lsn_text_ = pgoutput::lsn_text(begin->commit);
    changes_ = 0;
    to_skip_ = begin->commit == position_.lsn ? position_.changes : 0;
  }
  if (const auto* commit = std::get_if<pgoutput::commit>(&message)) {
    hand_over(batch, {commit->end, 0});
    open_.reset();
  }
  auto* change = std::get_if<pgoutput::change>(&message);
  const auto* truncation = std::get_if<pgoutput::truncation>(&message);
  if (change == nullptr && truncation == nullptr) return {};
  if (!open_) return unavailable("PostgreSQL has sent a change outside a transaction");
  const auto commit_lsn = open_->commit;
  if (++changes_ <= to_skip_) return {};
  PESSOA_CHECK(change != nullptr ? add_change(*change) : add_truncation(*truncation, batch));
  const bool is_split = position_.lsn == commit_lsn && position_.changes > 0;
  if (is_split || held_.bytes > whole_transaction_bytes_max) hand_over(batch, {commit_lsn, changes_});
  return {};
}

void change_decoder::hand_over(source_batch& batch, log_position reached) {
  if (batch.records.empty()) std::swap(batch.records, held_.records);
  std::ranges::move(held_.records, std::back_inserter(batch.records));
  held_.records.clear();
  batch.bytes += std::exchange(held_.bytes, 0);
  position_ = reached;
}

result<void> change_decoder::describe(const pgoutput::relation& relation) {
  auto& known = relations_[relation.id] = {};
  const auto table = std::ranges::find_if(tables_, [&](const auto& each) {
    return each.id == relation.id || (each.schema == relation.schema && each.name == relation.name);
  });
  if (table == tables_.end()) return {};
  for (const auto& column : relation.columns) {
    const auto base = base_types_.find(column.type);
    known.encoder.add_column(column.name, base == base_types_.end() ? column.type : base->second);
  }
  for (const auto& name : table->key)
    if (!known.encoder.add_key(name))
      return blocked("the log has changes of " + table->quoted_name() + " without the key column "
                         + quote_identifier(name),
                     "the primary key was changed or renamed: if this stays, undo that, or start over with "
                     "pessoa connect reset");
  known.table = &*table;
  return {};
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
  const auto& [table, encoder] = found->second;
  if (table == nullptr) return {};
  if ((change.before && change.before->size() != encoder.columns())
      || (change.after && change.after->size() != encoder.columns()))
    return unavailable("PostgreSQL has sent a row of " + table->quoted_name()
                       + " with other columns than it has described");

  const auto missing = change.after ? complete_row(*change.after, change.before) : std::nullopt;
  auto key = change.after ? encoder.key(*change.after) : std::string{};
  if (auto old_key = change.before ? encoder.key(*change.before) : key; old_key != key)
    add(change_record(*table, "delete", lsn_text_, std::move(old_key), std::nullopt));
  if (!change.after) return {};
  auto made = change_record(*table, change.is_update ? "update" : "insert", lsn_text_, std::move(key),
                            encoder.value(*change.after));
  if (missing)
    made.refusal = "the update lacks the large value of column "
                   + quote_identifier(encoder.column_name(*missing)) + ", because " + table->quoted_name()
                   + " did not have REPLICA IDENTITY FULL";
  add(std::move(made));
  return {};
}

result<void> change_decoder::add_truncation(const pgoutput::truncation& truncation, source_batch& batch) {
  for (const auto id : truncation.relations) {
    const auto found = relations_.find(id);
    if (found == relations_.end() || found->second.table == nullptr) continue;
    const auto what = found->second.table->quoted_name() + " was truncated at " + lsn_text_
                      + ", and its topic keeps the rows";
    if (!skips_truncations_)
      return blocked(what, R"(empty the copies, and restart the worker with truncate = "skip")");
    batch.warnings.push_back(what);
  }
  return {};
}

} // namespace pessoa::connect
