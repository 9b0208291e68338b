#include "protocol/coordinator/log_shortening.hpp"

#include <utility>

namespace pessoa::protocol {

result<table_page> read_page(table_view& table, const std::string& from, size_t records_max) {
  constexpr size_t bytes_max = 256u << 10; // exceeded by the last record only
  table_page out;
  size_t bytes = 0;
  PESSOA_CHECK(table.scan({}, from, [&](std::string_view key, std::string_view value) {
    if (out.records.size() >= records_max || bytes >= bytes_max) {
      out.next = key;
      return false;
    }
    bytes += key.size() + value.size();
    out.records.push_back({{key.begin(), key.end()}, std::vector<uint8_t>(value.begin(), value.end())});
    return true;
  }));
  return out;
}

std::optional<std::string> log_shortening::request_page() {
  if (requested_) return std::nullopt;
  requested_ = next_.has_value();
  return next_;
}

void log_shortening::on_page(table_page page) { page_ = std::move(page); }

void log_shortening::on_append(const std::vector<keyed_record>& records) {
  if (!requested_) return;
  for (auto& record : records)
    appended_.insert(record.key);
}

std::vector<keyed_record> log_shortening::take_records() {
  if (!page_) return {};
  auto page = *std::exchange(page_, std::nullopt);
  std::erase_if(page.records, [&](auto& record) { return appended_.contains(record.key); });
  appended_.clear();
  next_ = std::move(page.next);
  requested_ = false;
  return std::move(page.records);
}

} // namespace pessoa::protocol
