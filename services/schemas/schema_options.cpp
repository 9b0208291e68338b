#include "services/schemas/schema_options.hpp"

#include "schema/topic_config.hpp"
#include "services/schemas/remote_registry.hpp"

namespace pessoa::schemas {

void add_registry_options(program::command app, registry_options& options) {
  app.add_text("--registry", options.url,
               "The URL of another schema registry (PESSOA_REGISTRY, else the cluster's own schemas)");
  app.add_text("--registry-ca", options.ca_file, "The file of the authority that has signed its certificate");
}

client::result<std::shared_ptr<registry::schema_source>> open_other_registry(const registry_options& options,
                                                                             program::console& term) {
  remote_registry where{.url = options.url.value_or(term.variable("PESSOA_REGISTRY")),
                        .ca_file = options.ca_file};
  if (!options.url && where.url.empty()) {
    if (!options.ca_file.empty()) return {ec::invalid_argument, "--registry-ca needs --registry"};
    return std::shared_ptr<registry::schema_source>{};
  }
  if (const auto login = term.variable("PESSOA_REGISTRY_LOGIN"); !login.empty()) {
    const auto colon = login.find(':');
    if (colon == 0 || colon == login.npos)
      return {ec::invalid_argument, "PESSOA_REGISTRY_LOGIN must be USER:PASSWORD"};
    where.user = login.substr(0, colon);
    where.password = login.substr(colon + 1);
  }
  return make_remote_source(where);
}

client::result<std::shared_ptr<registry::schema_source>>
open_schemas(const registry_options& options, const client::cluster& cluster, program::console& term) {
  PESSOA_TRY(auto other, open_other_registry(options, term));
  return other ? registry::make_checked_source(other, cluster) : registry::make_store_source(cluster);
}

void add_decode_option(program::command app, decode_options& options) {
  app.add_flag_with_value(
      "--decode",
      [&options](const std::string& parts) -> result<void> {
        options = {parts.empty() || parts == "keys", parts.empty() || parts == "values"};
        if (options.any()) return {};
        return error{ec::invalid_argument,
                     pessoa::quoted(parts) + " is neither keys nor values; --decode alone decodes both"};
      },
      "Read keys and values that have a schema id as JSON; --decode=keys or =values: only those");
}

void add_encode_options(program::command app, encode_options& options) {
  const auto take_subject = [](std::optional<std::string>& subject) {
    return [&subject](const std::string& text) {
      subject = text;
      return result<void>{};
    };
  };
  app.add_flag_with_value("--encode", take_subject(options.values),
                          "Write JSON values by the newest schema of TOPIC-value, or of --encode=SUBJECT");
  app.add_text("--message", options.message, "The Protobuf message of --encode (the schema's first)");
  app.add_flag_with_value("--encode-keys", take_subject(options.keys),
                          "Write keys by the newest schema of TOPIC-key, or of --encode-keys=SUBJECT");
  app.add_flag("--literal-times", options.has_literal_times,
               "Take a number as a time in the expected unit, even if it looks like one in another");
}

client::result<topic_encoders> make_encoders(const encode_options& options, registry::schema_source& source,
                                             const std::string& topic) {
  using registry::record_encoder;
  if (!options.message.empty() && !options.values) return {ec::invalid_argument, "--message needs --encode"};
  topic_encoders out;
  if (const auto& subject = options.keys) {
    PESSOA_TRY(out.keys, record_encoder::make(source, subject->empty() ? topic + "-key" : *subject, {},
                                              options.has_literal_times, options.wording));
  }
  if (const auto& subject = options.values) {
    PESSOA_TRY(out.values, record_encoder::make(source, subject->empty() ? topic + "-value" : *subject,
                                                options.message, options.has_literal_times, options.wording));
  }
  return out;
}

client::result<void> prepare_writing(const topic_encoders& by, registry::schema_source& source,
                                     const std::string& topic) {
  for (const auto& encoder : {by.keys, by.values}) {
    if (!encoder) continue;
    if (!topic.empty()) PESSOA_CHECK(source.announce_writer(topic, encoder->id(), encoder->schema()));
  }
  return {};
}

} // namespace pessoa::schemas
