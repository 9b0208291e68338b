// The names that rotation gives to a log file.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::connect {

std::string_view name_in(std::string_view path);
// With its last slash.
std::string directory_in(std::string_view path);

std::string_view without_compression_suffix(std::string_view name);

// The names that a file may have had before rotation, the longest first. Each of app.log.1, app.log-20240131.gz,
// app.1.log and app-2024-01-31.log gives app.log.
std::vector<std::string> names_before_rotation(std::string_view name);
bool is_rotated_name(std::string_view name, std::string_view original);

// app.log.1, app.log.tmp and app.log-saved extend app.log.
bool extends_name(std::string_view name, std::string_view original);

// A name on the way to compression, as logback's app.2024-01-31.0.log123456789012.tmp for app.log.
bool is_temporary_name(std::string_view name, std::string_view original);

// The part of a name that rotation has added, without the suffix of a compression.
struct rotation_mark {
  rotation_mark(std::string_view name, std::string_view original);

  [[nodiscard]] bool has_pattern_of(const rotation_mark& other) const;
  // A date, or a dot and a number up to `count`; and no other extension than the log's.
  [[nodiscard]] bool is_usual(uint64_t count) const;

  std::string pattern; // with # for each number
  std::vector<uint64_t> numbers;
  bool is_date = false;
  bool precedes_extension = false;
};

} // namespace pessoa::connect
