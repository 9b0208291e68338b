// Finds the descriptions of a sink's topics. The calls block. docs/reference/columns.md
#pragma once

#include "services/connect/connectors/schema_conversion.hpp"
#include "services/schemas/topic_columns.hpp"

namespace pessoa::connect {

struct input_description {
  std::optional<types::record_description> records;
  std::optional<client::topic_info> topic; // as it was just before; none: it does not exist
  std::string publisher;
  bool is_from_registry = false;
};

class input_descriptions {
public:
  // Reads the settings decode and registry.
  explicit input_descriptions(settings& given);

  // Without it, nothing is found.
  void use_cluster(const client::cluster& cluster) { cluster_ = cluster; }

  // For a sink that decodes values, the columns are those of the topic's newest schema, if it has one; the key is the published
  // one. Unless `needs_schema` is set, a registry that cannot be read counts as one without a schema.
  result<input_description> find(const std::string& topic, bool needs_schema);
  // Whether the topic still has the published description that it had. The registry is not asked.
  [[nodiscard]] result<bool> is_current(const client::topic_info& before) const;

private:
  result<std::optional<schemas::topic_columns>>
  find_schema(const std::string& topic, const std::optional<schemas::topic_columns>& published);

  std::optional<client::cluster> cluster_;
  registry_opener open_registry_; // empty: the sink does not decode values
  bool is_decoding_optional_;
  std::shared_ptr<pessoa::registry::schema_source> schemas_;
};

} // namespace pessoa::connect
