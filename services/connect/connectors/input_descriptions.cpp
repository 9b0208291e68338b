#include "services/connect/connectors/input_descriptions.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/result.hpp"
#include "services/schemas/load_publisher.hpp"

namespace pessoa::connect {

input_descriptions::input_descriptions(settings& given)
    : open_registry_(read_decoded_parts(given).values ? read_registry_opener(given) : nullptr),
      is_decoding_optional_(read_decoded_parts(given).is_optional) {}

result<input_description> input_descriptions::find(const std::string& topic, bool needs_schema) {
  input_description out;
  if (!cluster_) return out;
  auto info = cluster_->topic(topic);
  if (!info && info.error().code == ec::unknown_topic) return out;
  PESSOA_TRY(out.topic, std::move(info));
  PESSOA_TRY(auto found, schemas::find_topic_columns(*cluster_, topic, nullptr));
  auto registered = find_schema(topic, found);
  if (!registered) {
    schemas_.reset();
    const auto message =
        joined("the schema of topic ", topic, " cannot be read: ", registered.error().message);
    if (needs_schema && (!is_decoding_optional_ || pessoa::registry::is_outage(registered.error())))
      return pessoa::registry::is_outage(registered.error()) ? unavailable(message)
                                                             : blocked(message, registered.error().hint);
  } else if (*registered) {
    found = std::move(*registered);
  }
  if (!found) return out;
  found->description.has_envelope = false; // the sink gets the rows
  out.records = std::move(found->description);
  out.publisher = std::move(found->publisher);
  out.is_from_registry = found->is_from_registry;
  return out;
}

result<std::optional<schemas::topic_columns>>
input_descriptions::find_schema(const std::string& topic,
                                const std::optional<schemas::topic_columns>& published) {
  // A subject outlives its topic, whereas a load has described the records that this one has.
  if (!open_registry_ || (published && published->publisher == schemas::load_publisher))
    return std::optional<schemas::topic_columns>{};
  if (!schemas_) {
    PESSOA_TRY(schemas_, open_registry_(*cluster_));
  }
  return schemas::find_schema_columns(*schemas_, topic, published);
}

result<bool> input_descriptions::is_current(const client::topic_info& before) const {
  PESSOA_TRY(const auto now, cluster_->topic(before.name));
  return now.id == before.id && now.columns_digest == before.columns_digest;
}

} // namespace pessoa::connect
