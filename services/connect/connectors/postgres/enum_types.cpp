#include "services/connect/connectors/postgres/enum_types.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "schema/base/utf8.hpp"
#include "services/program/values.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace pessoa::connect {

namespace {

using label_list = std::vector<std::string>;

// The labels of `list` that `other` has too, or those that it lacks.
label_list filter_labels(label_list list, const label_list& other, bool keeps_shared) {
  const std::set<std::string_view> known(other.begin(), other.end());
  std::erase_if(list, [&](const std::string& label) { return known.contains(label) != keeps_shared; });
  return list;
}

// From the last label on, so that the successor of each exists.
void add_missing_labels(const own_enum& to, const label_list& wanted, std::vector<table_change>& changes) {
  const std::set<std::string_view> present(to.labels.begin(), to.labels.end());
  for (auto i = wanted.size(); i-- > 0;) {
    if (present.contains(wanted[i])) continue;
    auto& change = changes.emplace_back(add_label(to, wanted[i]));
    if (i + 1 < wanted.size()) change.statement += " BEFORE " + quote_literal(wanted[i + 1]);
  }
}

} // namespace

result<own_enums> find_own_enums(pg_connection& server, const target_table& table) {
  PESSOA_TRY(
      const auto rows,
      server.query(
          "SELECT typname, format_type(t.oid, -1), enumlabel FROM pg_type t JOIN pg_enum ON enumtypid = "
          "t.oid "
          "JOIN pg_namespace n ON n.oid = typnamespace WHERE nspname = $1 AND typname ~ '_enum_[0-9a-f]{8}$' "
          "ORDER BY t.oid, enumsortorder",
          {table.place.schema}));
  own_enums out;
  for (int i = 0; i < rows.size(); ++i) {
    if (out.empty() || out.back().printed != rows.view(i, 1))
      out.push_back({table.schema + '.' + quote_identifier(rows.view(i, 0)), rows.text(i, 1)});
    out.back().labels.push_back(rows.text(i, 2));
  }
  return out;
}

const own_enum* enum_of(const own_enums& all, const target_table::column& column) {
  const auto found = std::ranges::find(all, column.type, &own_enum::printed);
  return found == all.end() ? nullptr : &*found;
}

table_change add_label(const own_enum& to, const std::string& label) {
  return {joined("ALTER TYPE ", to.name, " ADD VALUE IF NOT EXISTS ", quote_literal(label))};
}

// The name of a type depends on its first labels, so a dropped table leaves none behind that would sort wrongly.
std::string plan_enum(const target_table& table, const row_layout::column& wanted, const own_enum* present,
                      const own_enums& all, std::vector<table_change>& changes) {
  auto labels = wanted.labels;
  if (present != nullptr) {
    if (filter_labels(labels, present->labels, true) == filter_labels(present->labels, labels, true)) {
      add_missing_labels(*present, labels, changes);
      return present->name;
    }
    std::ranges::move(filter_labels(present->labels, labels, false), std::back_inserter(labels));
  }
  std::ranges::transform(labels, labels.begin(), quote_literal);
  const auto list = program::join(labels, ", "),
             identity = joined(table.place.name, '\n', wanted.name, '\n', list);
  auto name = table.schema + '.'
              + quote_identifier(fmt::format("{}_enum_{:08x}", whole_characters(wanted.name, 48),
                                             crc32c(as_bytes(identity))));
  if (std::ranges::count(all, name, &own_enum::name) == 0)
    changes.push_back({joined("CREATE TYPE ", name, " AS ENUM (", list, ')')});
  return name;
}

} // namespace pessoa::connect
