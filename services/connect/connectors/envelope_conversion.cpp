#include "services/connect/connectors/envelope_conversion.hpp"

#include "services/schemas/topic_columns.hpp"
#include "services/types/envelope.hpp"

namespace pessoa::connect {

namespace {

struct enveloped_topic {
  std::string id;
  types::envelope_reader reader;
};

class envelope_conversion final : public record_conversion {
public:
  envelope_conversion(client::cluster cluster, std::shared_ptr<record_conversion> schemas)
      : cluster_(std::move(cluster)), schemas_(std::move(schemas)) {}

  result<input_form> open_input(const client::topic_info& topic) override {
    bool has_envelope = false;
    if (topic.columns_digest != 0) {
      PESSOA_TRY(const auto found, schemas::find_topic_columns(cluster_, topic.name, nullptr));
      has_envelope = found && found->description.has_envelope;
    }
    // A task that opens again must meet the same bad key.
    if (const auto known = topics_.find(topic.name);
        known != topics_.end() && (!has_envelope || known->second.id != topic.id))
      topics_.erase(known);
    if (has_envelope) topics_[topic.name].id = topic.id;
    return input_form{.is_converted = schemas_ || has_envelope, .is_table = has_envelope};
  }

  result<key_and_value> decode(const client::received& record) override {
    key_and_value out;
    if (schemas_) {
      PESSOA_TRY(out, schemas_->decode(record));
    } else {
      out = {std::optional<std::string>{record.key}, std::optional<std::string>{record.value}};
    }
    const auto topic = topics_.find(record.topic);
    if (topic == topics_.end()) return out;
    auto& reader = topic->second.reader;
    key_and_value row;
    if (out.key) {
      PESSOA_TRY(row.key, reader.key_of(*out.key));
    }
    if (out.value) {
      PESSOA_TRY(row.value, reader.row_of(record.key, *out.value));
    }
    return row;
  }

  result<notes> check_input(const std::string& topic) override {
    return schemas_ ? schemas_->check_input(topic) : notes{};
  }
  result<std::shared_ptr<pessoa::registry::schema_source>> schemas_of_values() override {
    return schemas_ ? schemas_->schemas_of_values() : std::shared_ptr<pessoa::registry::schema_source>{};
  }

  // It has no outputs.
  result<int32_t> prepare_output(const std::string& /*topic*/) override { return 0; }
  result<std::optional<std::string>> encode_key(const source_record& written) override {
    return written.record.key;
  }
  result<std::optional<std::string>> encode_value(const source_record& written) override {
    return written.record.value;
  }

private:
  client::cluster cluster_;
  std::shared_ptr<record_conversion> schemas_; // may be null
  std::map<std::string, enveloped_topic, std::less<>> topics_;
};

} // namespace

void add_envelopes(definition& into) {
  const bool archives = (into.type == "sink s3" || into.type == "sink file") && !into.make_selection;
  if (into.is_source() || archives) return;
  into.make_conversion = [make = std::move(into.make_conversion)](const client::cluster& cluster) {
    return std::make_shared<envelope_conversion>(cluster, make ? make(cluster) : nullptr);
  };
}

} // namespace pessoa::connect
