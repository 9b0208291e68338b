#include "services/sql/execution/member_survey.hpp"

#include "services/sql/values/comparison.hpp"

#include <algorithm>
#include <ranges>

namespace pessoa::sql {

namespace {

// Records with more names use them as data. The further ones count as text.
constexpr size_t star_columns_max = 2000, star_name_bytes_max = 1000;
constexpr char value_bit = 1, text_bit = 2, empty_bit = 4, fraction_bit = 8;

char bits_of(const value& cell) {
  const auto content = content_in(cell);
  if (content == member_content::nothing) return is_null(cell) ? 0 : empty_bit;
  if (content == member_content::other) return text_bit;
  const auto* text = std::get_if<std::string>(&cell);
  return text != nullptr && text->contains('.') && normal_number(*text) ? value_bit | fraction_bit
                                                                        : value_bit;
}

} // namespace

member_survey::member_survey(const plan& of, size_t source, memory_budget& memory, part_decoder decode)
    : source_(of.sources[source]), reader_(of, source, std::move(decode)),
      memory_(memory.open("the types in the table " + source_.topic, "select fewer of its columns")) {}

member_survey::contents member_survey::classify(const client::received& record) {
  contents out;
  const auto note = [&out](size_t column, const value& cell) {
    out.resize(std::max(out.size(), column + 1));
    out[column] = static_cast<char>(out[column] | bits_of(cell));
  };
  try {
    if (!record.value || !reader_.read_unchanged(record, row_)) return out;
  } catch (const data_error&) {
    return out;
  }
  const auto note_fields = [&](const values& columns) {
    for (size_t slot = 0; slot < columns.size(); ++slot)
      note(slot, columns[slot]);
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
    totals_[i] = static_cast<char>(totals_[i] | cells[i]);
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

field_sample member_survey::sample_of(const field& member) const {
  auto column = source_.slot_of(member);
  if (!column)
    if (const auto found = star_columns_.find(member.path.front().name); found != star_columns_.end())
      column = found->second;
  const auto bits = column && *column < totals_.size() ? totals_[*column] : 0;
  const auto content = (bits & text_bit) != 0    ? member_content::other
                       : (bits & value_bit) != 0 ? member_content::numbers_or_times
                                                 : member_content::nothing;
  return {content, (bits & empty_bit) != 0, (bits & fraction_bit) != 0};
}

std::vector<std::string> member_survey::star_members() const {
  return star_columns_ | std::views::keys | std::ranges::to<std::vector>();
}

} // namespace pessoa::sql
