// Turns the records of an input into those that are sent to one topic.
#pragma once

#include "pessoa/record.hpp"
#include "services/formats/record_input.hpp"
#include "services/program/replay_placement.hpp"
#include "services/schemas/schema_options.hpp"
#include "services/schemas/text_encoder.hpp"

namespace pessoa::load {

struct load_settings {
  formats::input_format format;
  formats::input_options input;
  std::optional<std::string> key = {};                           // for records without one
  std::vector<std::pair<std::string, std::string>> headers = {}; // for all
  std::optional<int32_t> partition = {};                         // for records without one
  bool overrides_partitions = false;                             // and for the others
  std::optional<std::chrono::milliseconds> delay = {};
  std::optional<int64_t> due_ms = {};
  bool has_literal_times = false;
  int64_t skip = 0; // records at the start
};

// Its views hold until the next call of the loader or of the input.
struct loaded_record {
  client::record_ref as_given, encoded;
};

class record_loader {
public:
  // Requires: `settings` outlives this.
  record_loader(const load_settings& settings, const client::cluster& cluster,
                const client::topic_info& topic, schemas::topic_encoders encoders);

  // None for a skipped record, and for a blank line between lines of JSON. Errors: the record cannot be encoded, its
  // timestamp seems to have another unit, or the topic would refuse it.
  client::result<std::optional<loaded_record>> admit(const formats::input_record& from);

  [[nodiscard]] int64_t skipped() const { return skipped_; }
  // The last error was a key in two partitions of an export, at which every other run would stop too.
  [[nodiscard]] bool has_split_key() const { return has_split_key_; }

private:
  [[nodiscard]] bool is_blank_line(const formats::input_record& from) const;
  client::result<void> check_exported_key(const formats::input_record& from);
  [[nodiscard]] client::result<void> check_timestamp(const formats::input_record& from) const;
  client::record_ref complete(const formats::input_record& from);
  client::result<void> encode(const formats::input_record& from, client::record_ref& record);
  [[nodiscard]] client::result<void> check_fit(const client::record_ref& record) const;

  const load_settings& settings_;
  schemas::topic_encoders encoders_;
  program::replay_placement replay_;
  size_t partitions_, batch_bytes_max_;
  bool needs_keys_;
  schemas::csv_row_encoder rows_;
  std::vector<client::header_ref> headers_; // of the record at hand
  std::string key_, value_;                 // likewise, if they are encoded
  int64_t skipped_ = 0;
  bool has_split_key_ = false;
};

} // namespace pessoa::load
