#include "protocol/metadata/column_rules.hpp"

#include "schema/base/joined.hpp"
#include "schema/error_reasons.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::protocol {

namespace {

// A description from an open cluster has no owner, and callers there have no name.
bool has_same_publisher(const stored_columns& present, const stored_columns& wanted) {
  return present.publisher == wanted.publisher
         && (present.owner.empty() || wanted.owner.empty() || present.owner == wanted.owner);
}

error described_by_another(const topic_state& topic) {
  const auto& present = topic.columns.get();
  error out{ec::invalid_argument,
            joined("the columns of topic ", pessoa::quoted(topic.name), " are described by ",
                   pessoa::quoted(present.publisher, publisher_bytes_max),
                   present.owner.empty() ? "" : " of " + pessoa::quoted(present.owner, publisher_bytes_max))};
  out.reason = error_reason::described_by_another;
  return out;
}

result<void> check_room_for_columns(const topic_state& topic, size_t wanted, const metadata_image& image) {
  if (wanted <= topic.columns.get().json.size()) return {};
  size_t total = wanted;
  for (const auto& [id, other] : image.topics())
    if (id != topic.id) total += other.columns.get().json.size();
  if (total <= cluster_columns_bytes_max) return {};
  return error{ec::invalid_argument,
               joined("the descriptions of all topics would have more than ", cluster_columns_bytes_max,
                      " bytes: remove some with `pessoa topic columns TOPIC --remove`")};
}

} // namespace

result<metadata_records> publish_columns(const publish_columns_request& request,
                                         const metadata_image& image) {
  PESSOA_CHECK(check_stored_columns(request.columns));
  const auto* topic = image.find(request.topic);
  if (topic == nullptr) return error{ec::unknown_topic_id, joined("there is no topic ", request.topic)};
  if (is_internal_topic(topic->name))
    return error{ec::denied, joined("topic ", pessoa::quoted(topic->name), " is internal")};
  const auto& present = topic->columns.get();
  const auto wanted = request.columns.json.empty() ? stored_columns{} : request.columns;
  if (wanted == present) return metadata_records{};
  if (!request.replaces && !topic->columns.empty() && !has_same_publisher(present, request.columns)) {
    if (wanted.json == present.json) return metadata_records{};
    return described_by_another(*topic);
  }
  PESSOA_CHECK(check_room_for_columns(*topic, wanted.json.size(), image));
  return metadata_records{columns_published{topic->id, wanted}};
}

} // namespace pessoa::protocol
