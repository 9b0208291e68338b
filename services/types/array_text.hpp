// PostgreSQL's text for an array, such as {1,NULL,"a b"}.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace pessoa::types {

// Appends the JSON for an element that is not NULL.
using element_writer = std::function<void(std::string& out, std::string_view element)>;

// A JSON array, which is nested if the array has several dimensions. Without a writer, the elements are strings.
// None for other text, and for an array with bounds, as in [0:1]={a,b}, which JSON has no place for.
std::optional<std::string> array_as_json(std::string_view text, const element_writer& write = {});

} // namespace pessoa::types
