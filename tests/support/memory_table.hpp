// The memory twin of a folded table: the newest value of each key of a log.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/records/table_view.hpp"

#include <algorithm>
#include <map>
#include <string>

namespace pessoa::test {

class memory_table final : public table_view {
public:
  std::map<std::string, std::string, std::less<>> values;

  void apply(const std::vector<keyed_record>& records) {
    for (auto& record : records) {
      std::string key{as_text(record.key)};
      if (record.value)
        values[key] = as_text(*record.value);
      else
        values.erase(key);
    }
  }
  result<void> scan(std::string_view prefix, std::string_view from, const visitor& visit) override {
    auto at = values.lower_bound(std::max(prefix, from));
    while (at != values.end() && at->first.starts_with(prefix) && visit(at->first, at->second))
      ++at;
    return {};
  }
  [[nodiscard]] uint64_t size() const override { return values.size(); }
};

} // namespace pessoa::test
