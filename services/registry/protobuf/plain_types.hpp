// The messages that JSON shows as plain values, such as a Timestamp as "2026-01-05T10:00:05Z".
#pragma once

#include <google/protobuf/descriptor.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

namespace pessoa::registry::protobuf {

namespace pb = google::protobuf;

enum class plain_type : uint8_t {
  none,
  wrapper,    // the value of its only field
  collection, // Struct and ListValue: likewise
  any_value,  // Value
  timestamp,
  duration,
  date,
  time_of_day,
  decimal,
};

class plain_types {
public:
  // A message counts only if it also has the usual fields: a reference may define another one under the same name.
  explicit plain_types(const pb::DescriptorPool& pool);

  [[nodiscard]] plain_type of(const pb::Descriptor& message) const {
    const auto found = types_.find(&message);
    return found == types_.end() ? plain_type::none : found->second;
  }

private:
  std::unordered_map<const pb::Descriptor*, plain_type> types_;
};

// The fields of a time or a decimal, in their order.
struct plain_fields {
  std::array<int64_t, 4> numbers{};
  std::string bytes; // a decimal's first field
};

// False, with nothing appended, for values that only an object can show, such as a date without a year.
bool append_plain(plain_type type, const plain_fields& fields, std::string& json);

// `text` is a JSON string's content or a number. None unless it is exactly such a value.
std::optional<plain_fields> parse_plain(plain_type type, std::string_view text);

// As in "expected a date such as ...".
std::string_view describe(plain_type type);

// number * 10^shift, if that is whole and has at most 30 digits.
std::optional<__int128_t> parse_scaled(std::string_view number, int shift);

} // namespace pessoa::registry::protobuf
