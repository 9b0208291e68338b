// PostgreSQL's functions on text, by characters of UTF-8. They throw data_error.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::sql {

void check_text_size(size_t bytes);

// By Unicode's simple case mappings.
std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);
// For each code point, whether a class of the C library, such as alpha, has it.
std::vector<bool> characters_of_class(const std::string& name);

std::string trimmed(std::string_view text, std::string_view characters, bool at_front, bool at_back);
std::string replaced(std::string_view text, std::string_view wanted, std::string_view replacement);
// Repeats `fill` up to that many characters, or cuts off the end of a longer text.
std::string padded(std::string_view text, int64_t characters, std::string_view fill, bool at_front);
// Fields count from 1, or from -1 at the end.
std::string split_part(std::string_view text, std::string_view separator, int64_t field);
// Characters count from 1.
std::string substring(std::string_view text, int64_t start, std::optional<int64_t> count);

} // namespace pessoa::sql
