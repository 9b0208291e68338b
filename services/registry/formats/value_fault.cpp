#include "services/registry/formats/value_fault.hpp"

#include "schema/base/json_string.hpp"
#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace {

constexpr size_t characters_max = 100;

} // namespace

std::string shortened(std::string_view text) {
  const auto front = first_characters(text, characters_max);
  return std::string{front} + (front.size() < text.size() ? "..." : "");
}

std::string in_quotes(std::string_view text) {
  std::string out;
  append_json_string(out, shortened(text));
  return out;
}

std::string member_step(std::string_view name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  };
  if (!name.empty() && name.size() <= characters_max && std::ranges::all_of(name, is_plain))
    return "." + std::string{name};
  return "[" + in_quotes(name) + "]";
}

std::string suggest_name(std::string_view given, const std::vector<std::string>& names) {
  const auto letters_of = [](std::string_view name) {
    auto letters = lower_case(name.substr(0, characters_max));
    std::erase_if(letters, [](char c) { return c == '_' || c == '-' || c == ' '; });
    return letters;
  };
  const auto found = std::ranges::find(names, letters_of(given), letters_of);
  return found == names.end() ? "" : "; did you mean " + shortened(*found) + "?";
}

bool value_fault::set(std::string reason, located_fault::kind is) {
  is_ = is;
  reason_ = std::move(reason);
  path_.clear();
  depth_ = 0;
  return false;
}

bool value_fault::in_member(std::string_view name) {
  path_ = member_step(name) + path_;
  ++depth_;
  return false;
}

bool value_fault::in_item(size_t index) {
  path_ = "[" + std::to_string(index) + "]" + path_;
  ++depth_;
  return false;
}

error value_fault::to_error(located_faults* faults) const {
  if (faults != nullptr) faults->push_back({path_, reason_, is_});
  if (path_.empty()) return {ec::invalid_record, reason_};
  return {ec::invalid_record, path_.substr(path_.starts_with('.') ? 1 : 0) + ": " + reason_};
}

} // namespace pessoa::registry
