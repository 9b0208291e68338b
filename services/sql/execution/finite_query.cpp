#include "services/sql/execution/finite_query.hpp"

namespace pessoa::sql {

finite_query::finite_query(const plan& of, memory_budget& memory, callbacks given)
    : plan_(of), callbacks_(std::move(given)), sorter_(of, memory, callbacks_.emit),
      item_memory_(
          memory.open("the matches of one record", "join on more columns, put the larger topic first")) {
  std::vector<const row_table*> joined;
  for (size_t i = 0; i < of.sources.size(); ++i) {
    const bool is_held = i > 0 || of.sources[i].is_table;
    tables_.push_back(is_held ? std::make_unique<row_table>(of, i, memory, callbacks_.on_bad_record,
                                                            callbacks_.decode, callbacks_.find_content)
                              : nullptr);
    if (i > 0) joined.push_back(tables_.back().get());
    if (!is_held) stream_.emplace(of, 0, callbacks_.decode, callbacks_.find_content);
  }
  mapper_.emplace(of, std::move(joined), callbacks_.on_step);
  if (of.grouping) groups_.emplace(of, memory, callbacks_.on_step);
}

void finite_query::add(size_t source, const client::received& record) {
  if (!record.value && !plan_.sources[source].is_table) {
    ++tombstones_;
    return;
  }
  if (tables_[source]) return tables_[source]->apply(record);
  try {
    if (!stream_->read(record, scratch_)) return;
  } catch (const data_error& e) {
    return callbacks_.on_bad_record(plan_.sources[0].topic, scratch_.origin, e.what());
  }
  map(scratch_);
}

// A bad record is left out whole, so its items take effect only when all are made.
void finite_query::map(const source_row& first) {
  items_.clear();
  item_memory_.clear();
  try {
    mapper_->map(first, [this](values item) {
      auto key = groups_ ? group_key(*plan_.grouping, item) : std::string{};
      item_memory_.grow(sizeof(items_.front()) + heap_bytes(key) + heap_bytes(item));
      items_.emplace_back(std::move(key), std::move(item));
    });
  } catch (const data_error& e) {
    if (plan_.sources.empty()) throw fail_result("the query", e);
    return callbacks_.on_bad_record(plan_.sources[0].topic, first.origin, e.what());
  }
  item_memory_.clear();
  for (; !items_.empty(); items_.pop_front())
    groups_ ? groups_->add(items_.front().first, items_.front().second)
            : sorter_.add(std::move(items_.front().second));
}

void finite_query::end_source(size_t source) {
  (tables_[source] ? tables_[source]->reader() : *stream_).check_forms();
  std::vector<const order_watch*> watches;
  for (auto at = source; at < tables_.size(); ++at)
    watches.push_back(&(tables_[at] ? tables_[at]->reader() : *stream_).order());
  order_watch::check(watches);
  if (!tables_[source]) return;
  tables_[source]->settle();
  if (source > 0) return;
  tables_[0]->visit_all([this](const source_row& first) {
    callbacks_.on_step();
    if (!is_satisfied()) map(first);
    return !is_satisfied();
  });
}

void finite_query::finish() {
  if (plan_.sources.empty()) map({});
  while (auto result = groups_ && !is_satisfied() ? groups_->take_result() : std::nullopt) {
    callbacks_.on_step();
    sorter_.add(std::move(*result));
  }
  sorter_.finish();
}

std::vector<std::string> finite_query::take_warnings(size_t source, bool at_end) {
  auto out = tables_[source] ? tables_[source]->take_warnings(at_end) : stream_->take_warnings(at_end);
  for (auto& each : mapper_->take_warnings(at_end))
    out.push_back(std::move(each));
  return out;
}

} // namespace pessoa::sql
