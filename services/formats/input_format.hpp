// The formats that `produce` reads, and the options that go with them.
#pragma once

#include "schema/base/result.hpp"
#include "schema/limits.hpp"
#include "schema/remedy_wording.hpp"
#include "services/formats/column_types.hpp"

#include <optional>
#include <string>
#include <vector>

namespace pessoa::formats {

// No batch can hold a longer record, so every format stops reading one at this size.
inline constexpr size_t input_record_bytes_max = message_bytes_max + (1 << 20);

// The handling of a row that looks like totals or a note.
enum class totals_policy : uint8_t { keep, skip, refuse };

struct input_options {
  std::optional<std::string> null_text;       // a key, value or cell that is exactly this text is null
  std::optional<std::string> key_field;       // of jsonl and csv
  std::optional<char> delimiter;              // of csv; detected if absent
  std::optional<uint64_t> header_line;        // of csv, from 1; detected if absent
  bool numbers = false;                       // of csv: every cell that is a plain number is stored as one
  std::vector<declared_column> declared = {}; // of csv: their cells must have the type, or be empty for null
  number_style style = {};                    // of csv
  std::vector<std::string> column_names = {}; // of csv; then only `header_line` is a header, and is skipped
  std::optional<totals_policy> notes = {};    // of csv
  std::optional<totals_policy> totals = {};   // of csv
  bool has_no_header = false; // of csv with `column_names`: the first row is a record, whatever it looks like
  bool has_exact_cells = false;  // of csv: the apostrophes of an export stay
  std::string encoding = {};     // empty: UTF-8, or the bytes as they are in a text format
  bool is_checked_whole = false; // the caller writes nothing before it has read all of the input once
  bool is_typed_later = false;   // of csv: a schema will decide what an empty cell means
  remedy_wording wording = remedy_wording::command;
};

// An ASCII character other than a letter, a digit, a quote or a line end.
bool is_valid_delimiter(char c);
// One such character, \t or the word tab. Error: invalid_argument.
result<char> parse_delimiter(std::string_view text);
// Names between commas, quoted as in a row of CSV. Error: invalid_argument.
result<std::vector<std::string>> parse_column_names(std::string_view text);
// keep, skip or refuse. Error: invalid_argument.
result<totals_policy> parse_totals_policy(std::string_view text);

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

} // namespace pessoa::formats
