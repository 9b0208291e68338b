#include "schema/records/stored_columns.hpp"

#include "schema/base/crc32c.hpp"
#include "schema/base/joined.hpp"

#include <algorithm>

namespace pessoa {

result<void> check_stored_columns(const stored_columns& columns) {
  if (columns.json.size() > columns_bytes_max)
    return error{ec::invalid_argument, joined("the description has ", columns.json.size(),
                                              " bytes, and the limit is ", columns_bytes_max)};
  const auto is_control = [](char byte) { return static_cast<unsigned char>(byte) < ' ' || byte == '\x7f'; };
  for (const auto* name : {&columns.publisher, &columns.owner})
    if (name->size() > publisher_bytes_max || std::ranges::any_of(*name, is_control))
      return error{ec::invalid_argument, joined("the publisher and the owner of a description have at most ",
                                                publisher_bytes_max, " bytes, and no control characters")};
  if (columns.publisher.empty() && !columns.json.empty())
    return error{ec::invalid_argument, "a description needs the name of its publisher"};
  return {};
}

shared_columns::shared_columns(stored_columns columns) {
  if (columns.json.empty()) return;
  constexpr unsigned crc_bits = 32;
  const uint64_t names = crc32c(as_bytes(columns.publisher + '\n' + columns.owner)) | 1U;
  digest_ = (names << crc_bits) | crc32c(as_bytes(columns.json));
  columns_ = std::make_shared<const stored_columns>(std::move(columns));
}

const stored_columns& shared_columns::get() const {
  static const stored_columns none;
  return empty() ? none : *columns_;
}

} // namespace pessoa
