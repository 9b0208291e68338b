// A view's result as one string: its record's value, and the header that tells JSON's null from NULL.
#pragma once

#include "services/sql/values/value_codec.hpp"

#include <string>
#include <string_view>

namespace pessoa::sql {

struct view_result {
  // Neither JSON nor a schema's framing begins with it.
  static constexpr char header_mark = '\xff';

  std::string_view value, json_nulls = {}; // the latter is empty without that header

  static view_result decode(std::string_view in) {
    if (!in.starts_with(header_mark)) return {in};
    in.remove_prefix(1);
    const auto header = take_view(in);
    return {in, header};
  }

  [[nodiscard]] std::string encode() const {
    std::string out;
    if (!json_nulls.empty()) append_bytes(out += header_mark, json_nulls);
    return out.append(value);
  }
};

} // namespace pessoa::sql
