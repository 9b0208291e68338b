// Encodes input that is not quite JSON: text without quotes, and rows whose cells are all strings.
//
// Each function replaces `bytes`. Error: invalid_record.
#pragma once

#include "services/formats/json_members.hpp"
#include "services/registry/record_codec.hpp"

#include <set>

namespace pessoa::schemas {

// JSON, or else plain text as a string.
client::result<void> encode_key(const registry::record_encoder& by, std::string_view text,
                                std::string& bytes);

// The content of a JSON string. It may stand for itself, or hold JSON as `consume -f json` prints that. It is
// refused if the schema allows both.
client::result<void> encode_string(const registry::record_encoder& by, std::string_view content,
                                   std::string& bytes);

// The content of a string in a key field. It is read as JSON only if the schema refuses the string.
client::result<void> encode_field_key(const registry::record_encoder& by, std::string_view content,
                                      std::string& bytes);

// The rows of a table, as JSON objects. In a column whose strings the schema refuses, cells such as 7 and true are taken as
// JSON, and empty ones as null, or as absent where a JSON Schema refuses that. A column's name may differ from its field's in case.
class csv_row_encoder {
public:
  client::result<void> encode(const registry::record_encoder& by, std::string_view row, std::string& bytes);

private:
  // With the readings that the earlier rows have needed, and further ones.
  client::result<void> encode_by_columns(const registry::record_encoder& by,
                                         const std::vector<formats::json_member>& cells, std::string& bytes);
  std::set<std::string>& columns_of(std::string_view cell) { return cell == R"("")" ? nullable_ : typed_; }

  std::set<std::string> typed_,
      nullable_;                  // the columns in which a cell with text, or an empty one, was refused
  std::set<std::string> omitted_; // those in which null was refused too
  std::map<std::string, std::string> fields_; // by column
};

} // namespace pessoa::schemas
