// The formats that `produce` reads, and the options that go with them.
#pragma once

#include "schema/base/result.hpp"
#include "schema/limits.hpp"
#include "schema/remedy_wording.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::cli {

// No batch can hold a longer record, so every format stops reading one at this size.
inline constexpr size_t input_record_bytes_max = message_bytes_max + (1 << 20);

struct input_options {
  std::optional<std::string> null_text;         // a key, value or cell that is exactly this text is null
  std::optional<std::string> key_field;         // of jsonl and csv
  std::optional<char> delimiter;                // of csv; detected if absent
  std::optional<uint64_t> header_line;          // of csv, from 1; detected if absent
  bool numbers = false;                         // of csv: every cell that is a plain number is stored as one
  std::vector<std::string> number_columns = {}; // of csv: their cells must be numbers, or empty for null
  bool is_typed_later = false;                  // of csv: a schema will decide what an empty cell means
  remedy_wording wording = remedy_wording::command;
};

// An ASCII character other than a letter, a digit, a quote or a line end.
bool is_valid_delimiter(char c);
// One such character, \t or the word tab. Error: invalid_argument.
result<char> parse_delimiter(std::string_view text);

// How input is cut into records.
class input_format {
public:
  enum class syntax {
    text,  // fields between separators: "%k\t%v\n"
    json,  // objects that describe records
    jsonl, // objects that are values
    csv
  };
  // A format with %k %v %h %p %d, or the word json, jsonl or csv. Errors (invalid_argument, with the position): two
  // verbs without text between them, no text at the end, a verb twice, %t or %o, which the command line and the
  // node decide.
  static result<input_format> parse(std::string_view spec);
  // The format for the flag -f, which may be absent. A key field turns json, or no format, into jsonl. Error:
  // invalid_argument, for an option that the format has no use for.
  static result<input_format> choose(const std::optional<input_format>& given, const input_options& options);

  [[nodiscard]] bool is(syntax kind) const { return syntax_ == kind; }
  [[nodiscard]] bool reads(char verb) const;

private:
  friend class record_input;
  struct field {
    char verb;
    std::string end; // the literal after it
  };
  syntax syntax_ = syntax::text;
  std::string lead_; // the literal before the first field
  std::vector<field> fields_;
  bool in_order_ =
      false; // an inner separator contains the last literal: fields must be read one after the other
};

} // namespace pessoa::cli
