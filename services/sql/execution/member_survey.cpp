#include "services/sql/execution/member_survey.hpp"

#include "services/sql/values/comparison.hpp"

#include <algorithm>

namespace pessoa::sql {

namespace {

// Records with more names use them as data. The further ones count as text.
constexpr size_t star_columns_max = 2000, star_name_bytes_max = 1000;

} // namespace

member_survey::member_survey(const plan& of, size_t source, memory_budget& memory, part_decoder decode)
    : source_(of.sources[source]), reader_(of, source, std::move(decode)),
      memory_(memory.open("the types in the table " + source_.topic, "select fewer of its columns")),
      scales_(source_.fields.size()) {}

member_survey::contents member_survey::classify(const client::received& record) {
  contents out;
  const auto note = [&out](size_t column, const value& cell) {
    out.resize(std::max(out.size(), column + 1));
    out[column] = std::max(out[column], static_cast<char>(content_in(cell)));
  };
  try {
    if (!record.value) return out;
    reader_.read_unchanged(record, row_);
  } catch (const data_error&) {
    return out;
  }
  const auto note_fields = [&](const values& columns) {
    for (size_t slot = 0; slot < columns.size(); ++slot) {
      note(slot, columns[slot]);
      if (const auto* text = std::get_if<std::string>(&columns[slot]);
          text != nullptr && source_.fields[slot].use.is_matched && scales_[slot].size() < 2
          && normal_number(*text))
        scales_[slot].insert(scale_of(*text));
    }
  };
  note_fields(row_.columns);
  reader_.for_each_further_row(note_fields);
  for (size_t slot = 0; slot < row_.columns.size(); ++slot) {
    if (!source_.fields[slot].is_star()) continue;
    for (const auto& [name, cell] : members_of(*text_in(row_.columns[slot]))) {
      auto column = star_columns_.find(name);
      if (column == star_columns_.end() && star_columns_.size() < star_columns_max
          && name.size() <= star_name_bytes_max)
        column = star_columns_.emplace(name, row_.columns.size() + star_columns_.size()).first;
      if (column != star_columns_.end()) note(column->second, cell);
    }
  }
  return out;
}

void member_survey::count(const contents& cells) {
  totals_.resize(std::max(totals_.size(), cells.size()));
  for (size_t i = 0; i < cells.size(); ++i)
    totals_[i] = std::max(totals_[i], cells[i]);
}

void member_survey::add(const client::received& record) {
  if (!source_.is_table) return count(classify(record));
  if (!record.key) return;
  const auto [at, is_new] = rows_.try_emplace(std::hash<std::string_view>{}(*record.key));
  auto& held = at->second;
  if (!is_new && held.partition != record.partition
      && std::pair{record.timestamp_ms, record.partition} < std::pair{held.timestamp_ms, held.partition})
    return;
  const auto before = heap_bytes(held.cells);
  held = {record.timestamp_ms, record.partition, classify(record)};
  memory_.resize(before, heap_bytes(held.cells) + (is_new ? tree_node_bytes + sizeof held : 0));
}

void member_survey::finish() {
  for (const auto& [key, held] : std::exchange(rows_, {}))
    count(held.cells);
  memory_.clear();
}

member_content member_survey::content_of(const field& member) const {
  auto column = source_.slot_of(member);
  if (!column)
    if (const auto found = star_columns_.find(member.path.front().name); found != star_columns_.end())
      column = found->second;
  return column && *column < totals_.size() ? static_cast<member_content>(totals_[*column])
                                            : member_content::nothing;
}

} // namespace pessoa::sql
