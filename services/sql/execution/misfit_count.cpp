#include "services/sql/execution/misfit_count.hpp"

#include "schema/base/joined.hpp"
#include "services/sql/execution/row_reader.hpp"
#include "services/sql/values/cell_type.hpp"

#include <algorithm>

namespace pessoa::sql {

misfit_count::misfit_count(const plan& of, size_t source) : source_(of.sources[source]), ends_(of.ends) {
  for (size_t slot = 0; slot < source_.fields.size(); ++slot)
    if (source_.type_of(source_.fields[slot]) != nullptr) slots_.push_back(slot);
}

void misfit_count::check(const client::received& record, const values& columns) {
  // A nested member is also NULL when its object is, and so is JSON's null.
  const auto found = std::ranges::find_if(slots_, [&](size_t slot) {
    const auto& each = source_.fields[slot];
    if (!is_null(columns[slot])) return !fits(columns[slot], each.described->type);
    return !each.described->is_nullable && each.path.size() == 1
           && each.described->type.kind != types::data_kind::json;
  });
  const bool is_row = ends_ && source_.is_table && record.key;
  if (is_row) remove(*record.key);
  if (found == slots_.end()) return;
  misfit noted{record.partition, record.offset, *found, describe(columns[*found])};
  if (is_row)
    rows_.emplace(std::hash<std::string_view>{}(*record.key), std::move(noted));
  else if (++count_ == 1)
    first_ = std::move(noted);
}

void misfit_count::remove(std::string_view key) {
  if (!rows_.empty()) rows_.erase(std::hash<std::string_view>{}(key));
}

std::optional<std::string> misfit_count::take_warning(bool at_end) {
  const auto count = count_ + rows_.size();
  if (count <= told_ || (!at_end && (ends_ || count < 10 * told_))) return std::nullopt;
  told_ = count;
  for (const auto& [key, each] : rows_)
    if (!first_ || std::pair{each.partition, each.offset} < std::pair{first_->partition, first_->offset})
      first_ = each;
  const auto& member = source_.fields[first_->slot];
  return joined("records that do not fit the description of ", source_.topic,
                ", and are read as without one: ", count, ends_ ? "" : " so far", "; the first is in ",
                describe(source_.topic, {first_->partition, first_->offset}), ", where ", member.name, " is ",
                first_->cell, " and should have the type ", types::name_of(member.described->type.kind));
}

} // namespace pessoa::sql
