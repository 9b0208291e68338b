#include "services/sql/execution/version_watch.hpp"

#include "schema/base/joined.hpp"
#include "schema/row_headers.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace pessoa::sql {

version_watch::version_watch(bool is_compacted, std::string consequence)
    : is_compacted_(is_compacted), consequence_(std::move(consequence)) {}

std::optional<std::string> version_watch::check(const client::received& record) {
  if (has_warned_) return std::nullopt;
  const auto operation = captured_row::header_of(record, "op");
  const bool changes_row = (!record.value && record.key) || operation == "update";
  has_warned_ = changes_row || (is_compacted_ && operation.empty());
  if (!has_warned_) return std::nullopt;
  if (!changes_row)
    return joined("topic ", record.topic, " is compacted, so its records may update rows. ", consequence_);
  return joined("topic ", record.topic, ", partition ", record.partition, ", offset ", record.offset,
                record.value ? " updates" : " deletes", " a row. ", consequence_);
}

std::string table_reference(const std::string& topic, bool is_compacted) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyz_";
  const bool is_plain = topic.find_first_not_of(joined(letters, '.')) == std::string::npos
                        && std::count(topic.begin(), topic.end(), '.') <= 1 && !topic.starts_with('.')
                        && !topic.ends_with('.');
  const auto name = is_plain ? topic : '"' + topic + '"';
  return is_compacted ? name : "latest(" + name + ")";
}

} // namespace pessoa::sql
