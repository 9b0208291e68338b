#include "services/sql/execution/row_table.hpp"

#include "services/sql/values/value_codec.hpp"

#include <algorithm>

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
  fill(held, record);
  if (held.indexed == index_.end() && !std::exchange(held.awaits_settling, true)) unsettled_.push_back(at);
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
    if (!record.value) return;
    if (!reader_.read(record, scratch_)) return index_filtered_row(into);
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

void row_table::index_filtered_row(entry& into) {
  try {
    const auto key = join_key(source_.keys, reader_.alone(scratch_));
    if (!key) return;
    into.indexed = index_.emplace(*key, &into);
    into.is = entry::state::filtered;
  } catch (const data_error&) {
    return; // the conditions may be there to leave out such a key
  }
}

bool row_table::has_filtered_row(const std::string& join_key) const {
  const auto [first, last] = index_.equal_range(join_key);
  return std::any_of(first, last, [](const auto& each) { return each.second->is == entry::state::filtered; });
}

void row_table::settle() {
  for (; !unsettled_.empty(); unsettled_.pop_front()) {
    auto& held = unsettled_.front()->second;
    held.awaits_settling = false;
    if (held.indexed != index_.end()) continue;
    if (held.is == entry::state::bad) on_bad_record_(source_.topic, held.origin, held.bytes);
    memory_.shrink(held.memory);
    entries_.erase(unsettled_.front());
  }
}

void row_table::drop_before(const std::map<int32_t, int64_t>& starts) {
  if (std::exchange(starts_, starts) == starts) return;
  std::erase_if(entries_, [this](const entries::value_type& each) {
    const auto& held = each.second;
    if (held.origin.offset >= starts_[held.origin.partition]) return false;
    index_.erase(held.indexed);
    memory_.shrink(held.memory);
    return true;
  });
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
    if (at->second->is != entry::state::live) continue;
    decode(*at->second, found);
    visit(found);
  }
}

} // namespace pessoa::sql
