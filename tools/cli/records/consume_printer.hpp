// Turns the records of `consume` into text, in any of its formats, and reports the records and fields that it leaves out.
#pragma once

#include "pessoa/cluster.hpp"
#include "pessoa/error.hpp"
#include "pessoa/record.hpp"
#include "services/formats/value_output.hpp"
#include "services/program/console.hpp"
#include "services/schemas/record_decoding.hpp"

namespace pessoa::cli {

struct output_format {
  enum class syntax : uint8_t { records, jsonl, csv } is = syntax::records;
  formats::record_printer printer = {}; // of records

  // A format string, or the word json, jsonl or csv. Error: invalid_argument.
  static result<output_format> parse(std::string_view spec);
};

struct print_options {
  output_format format;
  std::optional<std::string> null_text;
  std::vector<formats::csv_column> columns;
  bool exact_cells = false;
};

class consume_printer {
public:
  consume_printer(program::console& term, const print_options& o, const schemas::decoding_setup& decoding);

  // JSON then tells the number of their partitions.
  void note_topics(const std::vector<client::topic_info>& topics);

  // Waits for the record's schemas, unless `goes_on` ends the wait. Call it before a record is sampled or appended.
  bool await(const client::received& record, const std::function<bool()>& goes_on) {
    return decoding_.await(record, goes_on);
  }

  // The header of a table has the fields of the records that are shown here before it is taken.
  [[nodiscard]] bool takes_samples() const { return table_ && table_->takes_samples(); }
  void add_sample(const client::received& record);
  // The text to print before the next record; empty unless a table begins. Call it before each append().
  std::string take_header() { return table_ ? table_->take_header() : std::string{}; }

  // Returns false if the format has nothing to show of a tombstone. Errors: invalid_record, and those of a registry
  // that refuses; then `out` is unchanged.
  client::result<bool> append(std::string& out, const client::received& record);
  void warn_of_omissions();

private:
  client::result<void> decode(const client::received& record, record_view& view,
                              formats::placed_record& placed);
  result<void> append_view(std::string& out, const formats::placed_record& placed);

  program::console& term_;
  const print_options& o_;
  schemas::record_decoding decoding_;
  std::optional<formats::csv_writer> table_;
  std::map<std::string, int32_t, std::less<>> partitions_; // by topic
  bool explain_tombstone_;                                 // the first one that looks like an empty value
  bool explain_frame_; // the first value with a schema id that is not decoded
  bool has_printed_ = false;
  uint64_t omitted_tombstones_ = 0;
};

} // namespace pessoa::cli
