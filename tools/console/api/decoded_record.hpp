// The records of one request with their keys and values as JSON, as far as they have a schema id and can be decoded.
#pragma once

#include "pessoa/record.hpp"
#include "services/schemas/schema_options.hpp"

namespace pessoa::console {

struct decoded_part {
  std::optional<int32_t> schema_id;     // none: it has none or a GUID, or was not to be decoded
  std::optional<client::error> failure; // it has kept its bytes; of record_decoder::decode()
  bool is_decoded = false;
  std::string schema_guid = {}; // if it has one in place of an id

  [[nodiscard]] bool is_json() const { return is_decoded; }
};

struct decoded_record {
  const client::received& stored;
  const client::received& readable; // `stored` itself if nothing was decoded
  decoded_part key = {}, value = {};

  // With the record's place. Requires: the part has a failure.
  [[nodiscard]] error as_bad_record(const decoded_part& failed) const;
  // The members that the API adds to a record, each behind a comma.
  [[nodiscard]] std::string schema_members() const;
};

// "true", "false", "keys" or "values". Error: invalid_argument.
result<schemas::decode_options> parse_decode_choice(const std::string& text);

class request_decoder {
public:
  request_decoder(schemas::decode_options parts, std::shared_ptr<registry::schema_source> source);

  [[nodiscard]] bool is_on() const { return parts_.any(); }
  // Valid until the next call.
  decoded_record decode(const client::received& stored);

private:
  class request_source;

  decoded_part decode_part(const registry::record_part& part, std::string& json_text);

  schemas::decode_options parts_;
  std::shared_ptr<request_source> source_;
  registry::record_decoder decoder_;
  std::string key_, value_;
  client::received readable_;
};

} // namespace pessoa::console
