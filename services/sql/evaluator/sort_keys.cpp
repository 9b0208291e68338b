#include "services/sql/evaluator/sort_keys.hpp"

#include "services/sql/evaluator/described_members.hpp"
#include "services/sql/values/comparison.hpp"

namespace pessoa::sql {

void sort_keys::add(expression key, sort_order order, const types::time_zone& zone) {
  keys_.emplace_back(as_sort_key(std::move(key), zone), order);
}

void sort_keys::append(std::string& out, const row& in) const {
  for (const auto& [key, order] : keys_) {
    const auto one = key.evaluate(in);
    out += is_null(one) == order.nulls_first ? '0' : '1';
    if (is_null(one)) continue;
    const auto begin = out.size();
    append_sortable(out, one);
    if (order.descends) invert_bytes(out, begin);
  }
}

} // namespace pessoa::sql
