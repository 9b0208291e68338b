// Decodes the records of one reader, and waits out a source of schemas that cannot be read.
//
// Schemas are fetched on other threads, so the reader can go on serving its group, its signals and its time limit.
#pragma once

#include "pessoa/record.hpp"
#include "schema/remedy_wording.hpp"
#include "services/schemas/schema_options.hpp"

#include <array>

namespace pessoa::schemas {

struct decoding_setup {
  std::shared_ptr<registry::schema_source> source; // may be null if no part is chosen
  decode_options parts;
  remedy_wording wording = remedy_wording::command;
};

// For one thread at a time.
class record_decoding {
public:
  // `warn` hears why a record has to wait, and doubts about its schema.
  record_decoding(const decoding_setup& setup, std::function<void(const std::string&)> warn);

  [[nodiscard]] const decode_options& parts() const { return parts_; }

  // Whether the source has answered for the record's schema ids, be it with a refusal. Never blocks; call it again.
  bool is_ready(const client::received& record);
  // Waits until is_ready(), or until `goes_on` is false, which is asked at least every 20 ms.
  bool await(const client::received& record, const std::function<bool()>& goes_on);

  // The JSON of a chosen part that is framed, valid until that part is decoded again; else none. It may block unless the
  // record was ready. Errors: invalid_record ("in its value, ..."), and those of a source that has refused.
  client::result<std::optional<std::string_view>> to_json(const registry::record_part& part);
  // The same for expressions, but other bytes stay as they are, and a key that is a string has no quotes.
  client::result<std::string_view> to_text(const registry::record_part& part);
  // Of the record that is_ready() has seen last, and valid as long as that.
  [[nodiscard]] const registry::record_part& last_part(bool is_key) const {
    return last_parts_.at(is_key ? 1 : 0);
  }
  // With both parts as to_text() gives them.
  client::result<client::received> to_text(const client::received& record);

private:
  class answers;

  decode_options parts_;
  remedy_wording wording_;
  std::shared_ptr<answers> answers_;
  registry::record_decoder decoder_;
  std::string key_, value_;
  std::array<registry::record_part, 2> last_parts_;
  registry::schema_name key_name_, value_name_;
};

} // namespace pessoa::schemas
