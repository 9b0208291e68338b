// Decodes the input of one topology, and encodes its results.
#pragma once

#include "services/program/interrupt.hpp"
#include "services/schemas/record_schemas.hpp"
#include "services/types/time_zone.hpp"

namespace pessoa::query {

// Workers of one application must agree in this text.
std::string describe_conversions(const schemas::schema_flags& flags, const types::time_zone& zone);

// The headers that would name the former schema of a rewritten key or value.
std::vector<std::string> stale_id_headers(bool rewrites_key, bool rewrites_value);

class stream_schemas {
public:
  stream_schemas(const schemas::record_schemas& opened, const std::function<void(const std::string&)>& warn)
      : decoding(opened.decoding, warn), encoders(opened.encoders), source_(opened.decoding.source) {}

  schemas::record_decoding decoding;
  schemas::topic_encoders encoders;
  const program::interrupts* preview_signals = nullptr; // null in a worker

  // Holds a record back until its schemas are there; empty if nothing is decoded. A worker serves its group meanwhile. A
  // preview would take a held input for an ended one, so its gate blocks until a signal comes.
  std::function<bool(const client::received&)> gate();

  // Without their flag, both return their argument. They throw sql::data_error.
  [[nodiscard]] std::string encoded_key(std::string text) const;
  [[nodiscard]] std::string encoded_value(std::string json) const;

  // The tag for state that is made of the input's keys: it does not fit the same keys spelt otherwise.
  [[nodiscard]] std::string with_key_decoding(const std::string& definition) const {
    return decoding.parts().keys ? definition + "; with --decode of keys" : definition;
  }
  // The tag for totals. The schema's id is a part of an encoded key, so under another id a group would get a second row.
  [[nodiscard]] std::string with_key_encoding(const std::string& definition) const {
    return encoders.keys
               ? definition + "; with --encode-keys by schema id " + std::to_string(encoders.keys->id())
               : definition;
  }
  // For a preview: keys that pass through, and all that was encoded.
  [[nodiscard]] schemas::decoding_setup of_results() const {
    return {source_, {decoding.parts().keys || encoders.keys.has_value(), encoders.values.has_value()}};
  }

private:
  std::shared_ptr<registry::schema_source> source_;
};

} // namespace pessoa::query
