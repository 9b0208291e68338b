#include "tools/console/api/record_filter.hpp"

#include "services/formats/json_members.hpp"
#include "tools/console/api/json_escapes.hpp"

#include <algorithm>
#include <cstring>

namespace pessoa::console {

namespace {

using optional_text = std::optional<std::string_view>;

bool has_bytes(std::string_view text, std::string_view part) {
  return part.empty()
         || (!text.empty() && ::memmem(text.data(), text.size(), part.data(), part.size()) != nullptr);
}

bool has_escapes(std::string_view text) { return text.find('\\') != std::string_view::npos; }

bool has_text(const optional_text& text, std::string_view part) {
  return text
         && (has_bytes(*text, part) || (has_escapes(*text) && has_bytes(resolve_json_escapes(*text), part)));
}

bool is_text(const optional_text& text, std::string_view wanted) {
  return text && (*text == wanted || (has_escapes(*text) && resolve_json_escapes(*text) == wanted));
}

bool has_header(const client::received& record, std::string_view wanted) {
  const auto equals = wanted.find('=');
  return std::ranges::any_of(record.headers, [&](const client::header_ref& each) {
    return each.key == wanted.substr(0, equals)
           && (equals == std::string::npos || is_text(each.value, wanted.substr(equals + 1)));
  });
}

// The content of a key that was decoded to a string.
std::optional<std::string> unquoted_key(const decoded_record& record) {
  const auto text = record.readable.key.value_or("");
  return record.key.is_json() && text.starts_with('"') ? std::optional{formats::json_text(text)}
                                                       : std::nullopt;
}

} // namespace

result<bool> text_filter::matches(const decoded_record& record) const {
  const auto& readable = record.readable;
  if (header && !has_header(readable, *header)) return false;
  const decoded_part* undecided = nullptr;
  if (key && !is_text(readable.key, *key) && unquoted_key(record) != key) {
    if (!record.key.failure) return false;
    undecided = &record.key;
  }
  if (contains && !has_text(readable.value, *contains) && !has_text(readable.key, *contains)) {
    if (!record.key.failure && !record.value.failure) return false;
    undecided = record.value.failure ? &record.value : &record.key;
  }
  return undecided == nullptr ? result<bool>{true} : record.as_bad_record(*undecided);
}

result<bool> holds(query::record_condition& condition, const decoded_record& record) {
  if (!record.stored.value) return false;
  if (record.value.failure && condition.reads_value()) return record.as_bad_record(record.value);
  if (record.key.failure && condition.reads_key()) return record.as_bad_record(record.key);
  const auto key = unquoted_key(record);
  if (!key) return condition.holds(record.readable);
  auto with_plain_key = record.readable;
  with_plain_key.key = *key;
  return condition.holds(with_plain_key);
}

result<bool> record_filter::matches(const decoded_record& record) {
  auto found = text.matches(record);
  if (!found || !*found || !where) return found;
  return holds(*where, record);
}

} // namespace pessoa::console
