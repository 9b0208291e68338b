// Tells from the first lines of an input that it is a JSON document or a table, whose lines are hardly meant as records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::formats {

enum class document_kind : uint8_t { json, table };

class document_sniffer {
public:
  // Gives the kind at most once, for the first or the second line that is not blank.
  std::optional<document_kind> add_line(std::string_view line);
  [[nodiscard]] bool is_decided() const { return is_decided_; }

private:
  std::string first_line_;
  bool is_decided_ = false;
};

} // namespace pessoa::formats
