#include "simulations/workload/table_output.hpp"

#include "schema/base/joined.hpp"
#include "simulations/workload/table_application.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

std::string order_result_text(const order_results& all, const std::string& key) {
  return all.contains(key) ? encode_order_result(all.at(key)) : "absent";
}

bool keeps_steady_rows(const order_result& before, const order_result& after) {
  return std::all_of(before.amounts.begin(), before.amounts.end(), [&after](const auto& row) {
    const auto found = after.amounts.find(row.first);
    return row.first >= steady_rows || (found != after.amounts.end() && found->second >= row.second);
  });
}

} // namespace

std::optional<table_output::violation> table_output::take(const std::string& key,
                                                          std::optional<std::string_view> value) {
  const auto next = value ? decode_order_result(*value) : order_result{};
  const auto before = latest_.find(key);
  const bool is_steady = before == latest_.end() || keeps_steady_rows(before->second, next);
  if (next.mismatches > 0 || !is_steady)
    return violation{next.mismatches > 0 ? table_application::paired : table_application::steady,
                     joined("the result of key ", key, " was ", order_result_text(latest_, key),
                            ", and becomes ", value.value_or("a tombstone"))};
  for (const auto& [row, amount] : next.amounts)
    shown_.insert(amount);
  if (value)
    latest_[key] = next;
  else
    latest_.erase(key);
  return std::nullopt;
}

std::optional<std::string> table_output::difference(const order_results& expected) const {
  const auto [found, wanted] =
      std::mismatch(latest_.begin(), latest_.end(), expected.begin(), expected.end());
  if (found == latest_.end() && wanted == expected.end()) return std::nullopt;
  const bool is_surplus =
      wanted == expected.end() || (found != latest_.end() && found->first < wanted->first);
  const auto& key = is_surplus ? found->first : wanted->first;
  return joined("the result of key ", key, " is ", order_result_text(latest_, key), ", and should be ",
                order_result_text(expected, key));
}

} // namespace pessoa::sim
