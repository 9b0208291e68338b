#include "services/sql/execution/row_table.hpp"

#include "services/sql/values/value_codec.hpp"

namespace pessoa::sql {

row_table::row_table(const plan& of, size_t source, memory_budget& memory, bad_record_handler on_bad_record,
                     part_decoder decode)
    : source_(of.sources[source]), reader_(of, source, std::move(decode)),
      memory_(memory.open("the table " + source_.topic, "select fewer of its columns")),
      on_bad_record_(std::move(on_bad_record)) {}

void row_table::apply(const client::received& record) {
  if (!record.key)
    return on_bad_record_(source_.topic, {record.partition, record.offset},
                          "it has no key, which a table's row needs");
  const auto at = entries_.try_emplace(std::string{*record.key}, entry{.indexed = index_.end()}).first;
  auto& held = at->second;
  held.places.add(record.partition, record.value.has_value());
  if (held.places.is_split())
    throw query_failure{
        client::split_key_error(client::key_scope::of_table(source_.topic), record.key, held.places)};
  on_change_ ? fill_and_report(held, record) : fill(held, record);
  if (held.is != entry::state::live && !std::exchange(held.awaits_settling, true)) unsettled_.push_back(at);
  auto bytes = tree_node_bytes + sizeof(entries::value_type) + heap_bytes(at->first) + heap_bytes(held.bytes);
  if (held.indexed != index_.end())
    bytes += tree_node_bytes + sizeof(index::value_type) + heap_bytes(held.indexed->first);
  memory_.resize(std::exchange(held.memory, bytes), bytes);
}

void row_table::fill(entry& into, const client::received& record) {
  if (into.indexed != index_.end()) index_.erase(std::exchange(into.indexed, index_.end()));
  into.origin = {record.partition, record.offset};
  into.is = entry::state::absent;
  std::string{}.swap(into.bytes);
  if (!record.value && record.key) reader_.note_deleted_row(*record.key);
  try {
    if (!record.value || !reader_.read(record, scratch_)) return;
    const auto key = join_key(source_.keys, reader_.alone(scratch_));
    if (!key) return;
    into.indexed = index_.emplace(*key, &into);
    buffer_.clear();
    append_values(buffer_, scratch_.columns);
    into.bytes = std::string{buffer_};
    into.is = entry::state::live;
  } catch (const data_error& e) {
    into.bytes = e.what();
    into.is = entry::state::bad;
  }
}

void row_table::fill_and_report(entry& into, const client::received& record) {
  const bool was_live = into.is == entry::state::live;
  const auto old_key = was_live ? into.indexed->first : std::string{};
  const auto old_columns = std::move(into.bytes);
  bad_rows_ -= into.is == entry::state::bad ? 1 : 0;
  fill(into, record);
  bad_rows_ += into.is == entry::state::bad ? 1 : 0;
  const bool is_live = into.is == entry::state::live;
  if (was_live && is_live && into.bytes == old_columns) return;
  if (was_live) on_change_(old_key);
  if (is_live && (!was_live || into.indexed->first != old_key)) on_change_(into.indexed->first);
}

void row_table::clear() {
  unsettled_.clear();
  index_.clear();
  entries_.clear();
  memory_.clear();
  bad_rows_ = 0;
}

void row_table::settle() {
  for (; !unsettled_.empty(); unsettled_.pop_front()) {
    auto& held = unsettled_.front()->second;
    held.awaits_settling = false;
    if (held.is == entry::state::live) continue;
    if (held.is == entry::state::bad) on_bad_record_(source_.topic, held.origin, held.bytes);
    if (held.is == entry::state::bad && on_change_) continue; // it counts until it is replaced
    memory_.shrink(held.memory);
    entries_.erase(unsettled_.front());
  }
}

void row_table::decode(const entry& from, source_row& out) {
  std::string_view bytes = from.bytes;
  take_values(bytes, out.columns);
  out.origin = from.origin;
}

void row_table::visit_matches(const std::string& join_key,
                              const std::function<void(const source_row&)>& visit) const {
  source_row found;
  for (auto [at, end] = index_.equal_range(join_key); at != end; ++at) {
    decode(*at->second, found);
    visit(found);
  }
}

} // namespace pessoa::sql
