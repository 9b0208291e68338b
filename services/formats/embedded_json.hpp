// Values that are JSON, printed inside a JSON record as they are instead of as a string.
#pragma once

#include <string>
#include <string_view>

namespace pessoa::formats {

// Appends an object, array, number or boolean, with line breaks replaced by spaces. Returns false for anything else, and
// for JSON that would be mistaken for a record's own notation: a string, null, or {"base64":"..."}.
bool append_embedded_json(std::string& out, std::string_view value);

} // namespace pessoa::formats
