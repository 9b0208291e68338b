// The query parameters and the JSON body of a request, checked. Every error is invalid_argument, and names the argument.
#pragma once

#include "schema/base/result.hpp"
#include "services/program/json.hpp"
#include "services/types/time_zone.hpp"
#include "tools/console/http/message.hpp"

namespace pessoa::console {

using name_list = std::vector<std::string_view>;

// `kind` is for the message, which names the nearest known name.
result<void> check_name(const std::string& name, const name_list& known, std::string_view kind);

std::optional<std::string> text_parameter(const request& from, const std::string& name);
result<std::optional<int64_t>> integer_parameter(const request& from, const std::string& name, int64_t min,
                                                 int64_t max);
result<bool> flag_parameter(const request& from, const std::string& name);
// The values of `partition`, which may be repeated.
result<std::vector<int64_t>> partition_parameters(const request& from);
// An empty name gives the default.
result<types::time_zone> find_time_zone(const std::string& name);

class json_body {
public:
  // An object with no other fields than these.
  static result<json_body> parse(const request& from, const name_list& fields);

  [[nodiscard]] result<std::string> text(const std::string& name,
                                         const std::optional<std::string>& fallback = {}) const;
  [[nodiscard]] result<bool> flag(const std::string& name) const;
  [[nodiscard]] result<std::optional<int32_t>> integer(const std::string& name, int32_t min,
                                                       int32_t max) const;
  [[nodiscard]] result<std::optional<int64_t>> whole_number(const std::string& name) const;
  [[nodiscard]] result<double> positive_number(const std::string& name) const;
  // Empty only if the field is missing.
  [[nodiscard]] result<std::vector<int64_t>> offsets(const std::string& name) const;
  // These three are empty if the field is missing.
  [[nodiscard]] result<std::vector<std::string>> texts(const std::string& name) const;
  [[nodiscard]] result<std::vector<int64_t>> partitions(const std::string& name) const;
  [[nodiscard]] result<std::map<std::string, std::string>> text_map(const std::string& name) const;

private:
  [[nodiscard]] const program::json* find(const std::string& name) const;
  program::json fields_;
};

} // namespace pessoa::console
