// Between the JSON that connectors read and write, and keys and values that have a schema id.
#pragma once

#include "pessoa/connect/connector.hpp"

namespace pessoa::registry {
class schema_source;
} // namespace pessoa::registry

namespace pessoa::types {
struct record_description;
} // namespace pessoa::types

namespace pessoa::connect {

struct key_and_value {
  std::optional<std::string> key, value;
  // For a staged sink: the schema by which the value was decoded, if it was. It lives as long as the conversion.
  const types::record_description* written_as = nullptr;
};

struct input_form {
  bool is_converted = false; // decode() may change the topic's records
  bool is_table = false;     // whatever its cleanup.policy

  // Sinks know a table by that policy.
  void apply_to(client::topic_info& topic) const {
    if (is_table) topic.config["cleanup.policy"] = "compact";
  }
};

// For one connector, on its thread. The calls block. The error invalid_record means a bad record; any other fails the task.
class record_conversion {
public:
  virtual ~record_conversion() = default;

  // -- of a sink ---
  // Before the topic's records are decoded, and at each opening of a task.
  virtual result<input_form> open_input(const client::topic_info& topic) = 0;
  virtual result<key_and_value> decode(const client::received& record) = 0;
  virtual result<notes> check_input(const std::string& topic) = 0;
  // Null unless it decodes values.
  virtual result<std::shared_ptr<pessoa::registry::schema_source>> schemas_of_values() = 0;

  // -- of a source ---
  // The first success chooses the topic's schemas for good. Returns the id of its keys, or 0 if they stay as they are.
  virtual result<int32_t> prepare_output(const std::string& topic) = 0;
  virtual result<std::optional<std::string>> encode_key(const source_record& written) = 0;
  virtual result<std::optional<std::string>> encode_value(const source_record& written) = 0;
};

// `cluster` has the schemas, unless the connector names another registry.
using conversion_maker = std::function<std::shared_ptr<record_conversion>(const client::cluster& cluster)>;

} // namespace pessoa::connect
