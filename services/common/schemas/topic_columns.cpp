#include "services/common/schemas/topic_columns.hpp"

#include "pessoa/admin.hpp"

namespace pessoa::cli {

client::result<std::optional<topic_columns>> find_topic_columns(const client::cluster& cluster,
                                                                const std::string& topic,
                                                                registry::schema_source* /*schemas*/,
                                                                const registry::warning_handler& warn) {
  PESSOA_TRY(const auto published, client::admin{cluster}.columns(topic));
  if (!published) return std::optional<topic_columns>{};
  auto decoded = sql::decode_description(published->json);
  if (decoded) return std::optional{topic_columns{std::move(*decoded), published->publisher}};
  warn("topic " + topic + " is read without the description that " + published->publisher
       + " has published: " + decoded.error().message);
  return std::optional<topic_columns>{};
}

} // namespace pessoa::cli
