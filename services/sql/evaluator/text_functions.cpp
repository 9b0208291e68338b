#include "services/sql/evaluator/text_functions.hpp"

#include "schema/base/text.hpp"
#include "schema/base/utf8.hpp"
#include "services/sql/values/value.hpp"

#include <clocale>
#include <cwctype>

namespace pessoa::sql {

namespace {

char32_t decode_character(std::string_view bytes) {
  char32_t code =
      static_cast<unsigned char>(bytes.front()) & (bytes.size() == 1 ? 0x7f : 0x7f >> bytes.size());
  for (const char next : bytes.substr(1))
    code = code << 6 | (static_cast<unsigned char>(next) & 0x3f);
  return code;
}

locale_t unicode_locale() {
  static const auto unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  if (unicode == nullptr)
    throw data_error{"this machine lacks the locale C.UTF-8, which has the cases of letters"};
  return unicode;
}

std::string map_case(std::string_view text, wint_t (*map)(wint_t, locale_t)) {
  auto* const unicode = unicode_locale();
  if (!is_utf8(text)) throw data_error{describe(std::string{text}) + " is not UTF-8"};
  std::string out;
  for (; !text.empty(); text = skip_characters(text, 1))
    append_utf8(out, map(decode_character(first_characters(text, 1)), unicode));
  return out;
}

} // namespace

void check_text_size(size_t bytes) {
  if (bytes > value_bytes_max)
    throw data_error{"a result has more than " + std::to_string(value_bytes_max >> 20) + " MiB"};
}

std::string to_lower(std::string_view text) { return map_case(text, ::towlower_l); }
std::string to_upper(std::string_view text) { return map_case(text, ::towupper_l); }

std::vector<bool> characters_of_class(const std::string& name) {
  constexpr wint_t code_points = 0x110000;
  auto* const unicode = unicode_locale();
  const auto kind = ::wctype_l(name.c_str(), unicode);
  std::vector<bool> out(code_points);
  for (wint_t code = 0; code < code_points; ++code)
    out[code] = ::iswctype_l(code, kind, unicode) != 0;
  return out;
}

std::string trimmed(std::string_view text, std::string_view characters, bool at_front, bool at_back) {
  auto is_listed = [characters](std::string_view one) {
    return characters.find(one) != std::string_view::npos;
  };
  while (at_front && !text.empty() && is_listed(first_characters(text, 1)))
    text = skip_characters(text, 1);
  while (at_back && !text.empty()) {
    auto last = text.size() - 1;
    while (last > 0 && !begins_character(text[last]))
      --last;
    if (!is_listed(text.substr(last))) break;
    text = text.substr(0, last);
  }
  return std::string{text};
}

std::string replaced(std::string_view text, std::string_view wanted, std::string_view replacement) {
  std::string out;
  for (size_t at = 0; !wanted.empty() && (at = text.find(wanted)) != std::string_view::npos;
       text.remove_prefix(at + wanted.size()))
    check_text_size(out.append(text.substr(0, at)).append(replacement).size());
  return out.append(text);
}

std::string padded(std::string_view text, int64_t characters, std::string_view fill, bool at_front) {
  const auto wanted = static_cast<size_t>(std::max<int64_t>(characters, 0));
  const auto present = count_characters(text), in_fill = count_characters(fill);
  if (present >= wanted || in_fill == 0) return std::string{first_characters(text, wanted)};
  check_text_size(wanted);
  const auto repeats = (wanted - present) / in_fill;
  const auto rest = first_characters(fill, (wanted - present) % in_fill);
  const auto bytes = text.size() + repeats * fill.size() + rest.size();
  check_text_size(bytes);
  std::string out;
  out.reserve(bytes);
  if (!at_front) out += text;
  for (size_t i = 0; i < repeats; ++i)
    out += fill;
  out += rest;
  if (at_front) out += text;
  return out;
}

std::string split_part(std::string_view text, std::string_view separator, int64_t field) {
  if (field == 0) throw data_error{"split_part counts its fields from 1, or from -1 at the end"};
  auto next_separator = [separator](std::string_view rest) {
    return separator.empty() ? std::string_view::npos : rest.find(separator);
  };
  if (field < 0) {
    field += 2;
    auto rest = text;
    for (size_t at = 0; (at = next_separator(rest)) != std::string_view::npos; ++field)
      rest.remove_prefix(at + separator.size());
    if (field < 1) return {};
  }
  for (; field > 1; --field) {
    const auto at = next_separator(text);
    if (at == std::string_view::npos) return {};
    text.remove_prefix(at + separator.size());
  }
  return std::string{text.substr(0, next_separator(text))};
}

std::string substring(std::string_view text, int64_t start, std::optional<int64_t> count) {
  if (count && *count < 0) throw data_error{"the length of a substring is negative"};
  const auto first = std::max<int64_t>(start, 1);
  text = skip_characters(text, static_cast<size_t>(first - 1));
  if (!count) return std::string{text};
  const auto kept = std::max<__int128_t>(0, __int128_t{start} + *count - first);
  return std::string{first_characters(text, static_cast<size_t>(kept))};
}

} // namespace pessoa::sql
