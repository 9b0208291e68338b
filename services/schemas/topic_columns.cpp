#include "services/schemas/topic_columns.hpp"

#include "pessoa/admin.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/shell_word.hpp"
#include "services/registry/formats/schema_columns.hpp"

namespace pessoa::schemas {

namespace {

client::result<std::optional<topic_columns>> find_published_columns(const client::cluster& cluster,
                                                                    const std::string& topic) {
  PESSOA_TRY(const auto published, client::admin{cluster}.columns(topic));
  if (!published) return std::optional<topic_columns>{};
  auto publisher = printable_text(published->publisher);
  auto decoded = types::decode_description(published->json);
  if (decoded) return std::optional{topic_columns{std::move(*decoded), std::move(publisher)}};
  return client::with_remedy(ec::invalid_config,
                             joined("the columns that ", publisher, " has published for topic ", topic,
                                    " cannot be used: ", decoded.error().message),
                             "use the publisher's release; or, to read the topic without them, run: "
                                 + command_for("topic columns", topic, "--remove"));
}

} // namespace

client::result<std::optional<topic_columns>> find_topic_columns(const client::cluster& cluster,
                                                                const std::string& topic,
                                                                registry::schema_source* schemas,
                                                                const outage_handler& retries) {
  PESSOA_TRY(auto published, find_published_columns(cluster, topic));
  if (schemas == nullptr) return published;
  auto registered = find_schema_columns(*schemas, topic, published);
  while (!registered && registry::is_outage(registered.error()) && retries && retries(registered.error()))
    registered = find_schema_columns(*schemas, topic, published);
  if (registered ? registered->has_value() : registry::is_outage(registered.error())) return registered;
  if (registered) return published;
  auto why = registered.error();
  why.message = joined("the types and defaults of topic ", topic, " are in subject ", topic,
                       "-value, which cannot be read: ", why.message);
  if (why.hint.empty())
    why.hint = "let this login read the subject's newest version, or do not decode the values";
  return why;
}

client::result<std::optional<topic_columns>>
find_schema_columns(registry::schema_source& schemas, const std::string& topic,
                    const std::optional<topic_columns>& published) {
  const auto subject = topic + "-value";
  const auto newest = schemas.latest(subject);
  if (!newest && newest.error().code != ec::not_found) return newest.error();
  if (!newest) return std::optional<topic_columns>{};
  std::vector<registry::schema_ptr> versions;
  if (newest->schema->format() == registry::schema_format::protobuf) {
    PESSOA_TRY(versions, schemas.versions(subject));
  }
  auto described = registry::describe_columns(*newest->schema, versions);
  if (!described) return std::optional<topic_columns>{};
  if (published && published->description.has_envelope) {
    const auto* after = described->find("after");
    if (after == nullptr || after->type.kind != types::data_kind::record)
      return std::optional<topic_columns>{};
    described = types::record_description{.columns = after->type.parts, .has_envelope = true};
  }
  if (published && published->description.key) {
    described->key = published->description.key;
    for (auto& member : *described->key)
      if (described->find(member.column) == nullptr) member = {member.name, ""};
  }
  return std::optional{
      topic_columns{std::move(*described), joined("schema ", newest->id, " of subject ", subject), true}};
}

} // namespace pessoa::schemas
