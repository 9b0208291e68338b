#include "services/connect/connectors/file/rotated_names.hpp"

#include <algorithm>

namespace pessoa::connect {

namespace {

constexpr std::string_view separators = ".-_";
constexpr size_t date_bytes_min = 6;

bool is_digit(char c) { return c >= '0' && c <= '9'; }

// The places where a suffix begins that has a separator, and then a number or a date. The last comes first.
std::vector<size_t> suffix_starts(std::string_view name) {
  std::vector<size_t> out;
  if (name.empty() || !is_digit(name.back())) return out;
  const auto first = std::max<size_t>(1, name.find_last_not_of("0123456789.-_:T") + 1);
  for (auto at = name.size() - 1; at-- > first;)
    if (separators.find(name[at]) != separators.npos && is_digit(name[at + 1])) out.push_back(at);
  return out;
}

} // namespace

std::string_view name_in(std::string_view path) { return path.substr(path.rfind('/') + 1); }

std::string directory_in(std::string_view path) { return std::string{path.substr(0, path.rfind('/') + 1)}; }

std::string_view without_compression_suffix(std::string_view name) {
  for (const std::string_view suffix :
       {".gz", ".zst", ".zstd", ".xz", ".bz2", ".lz4", ".lzo", ".lz", ".Z", ".zip"})
    if (name.ends_with(suffix)) return name.substr(0, name.size() - suffix.size());
  return name;
}

std::vector<std::string> names_before_rotation(std::string_view name) {
  name = without_compression_suffix(name);
  std::vector<std::string> out;
  for (const auto at : suffix_starts(name))
    out.emplace_back(name.substr(0, at));
  const auto dot = name.rfind('.');
  if (!out.empty() || dot == name.npos) return out;
  // app-2.log is rather the log of another process.
  for (const auto at : suffix_starts(name.substr(0, dot)))
    if (name[at] == '.' || dot - at > date_bytes_min) {
      out.emplace_back(name.substr(0, at)).append(name.substr(dot));
      out.emplace_back(name.substr(0, at));
    }
  return out;
}

bool is_rotated_name(std::string_view name, std::string_view original) {
  const auto names = names_before_rotation(name);
  return std::find(names.begin(), names.end(), original) != names.end();
}

bool extends_name(std::string_view name, std::string_view original) {
  return name.size() > original.size() && name.starts_with(original)
         && (separators.find(name[original.size()]) != separators.npos || name[original.size()] == '~');
}

bool is_temporary_name(std::string_view name, std::string_view original) {
  return name.ends_with(".tmp") && extends_name(name, original.substr(0, original.rfind('.')));
}

rotation_mark::rotation_mark(std::string_view name, std::string_view original) {
  name = without_compression_suffix(name);
  const auto stem = original.substr(0, original.rfind('.')), extension = original.substr(stem.size());
  if (name.starts_with(original)) {
    name.remove_prefix(original.size());
  } else if (name.starts_with(stem)) {
    name.remove_prefix(stem.size());
    precedes_extension = name.ends_with(extension);
    if (precedes_extension) name.remove_suffix(extension.size());
  }
  for (size_t at = 0; at < name.size(); ++at) {
    if (!is_digit(name[at])) {
      pattern += name[at];
      continue;
    }
    if (at == 0 || !is_digit(name[at - 1])) {
      pattern += '#';
      numbers.push_back(0);
    }
    numbers.back() = numbers.back() * 10 + static_cast<uint64_t>(name[at] - '0');
  }
  is_date = static_cast<size_t>(std::count_if(name.begin(), name.end(), is_digit)) >= date_bytes_min;
}

bool rotation_mark::has_pattern_of(const rotation_mark& other) const {
  return !numbers.empty() && numbers.size() == other.numbers.size() && pattern == other.pattern
         && is_date == other.is_date && precedes_extension == other.precedes_extension;
}

bool rotation_mark::is_usual(uint64_t count) const {
  if (is_date) return pattern.find_first_not_of("#.-_:T") == pattern.npos;
  return pattern == ".#" && !numbers.empty() && numbers.front() <= count;
}

} // namespace pessoa::connect
