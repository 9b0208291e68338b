#include "protocol/metadata/ownership_rules.hpp"

#include "protocol/metadata/feature_rules.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::protocol {

namespace {

result<topic_ownership> ownership_after(const change_ownership_request& request, const topic_state& topic) {
  const auto& present = topic.settings.ownership;
  const bool is_owned = !present.owner.empty();
  const bool is_foreign = is_owned && present.owner != request.owner;
  const topic_ownership shared{.committed_only = true};
  switch (request.what) {
  case ownership_action::ask:
    if (is_foreign) return owned_by(topic.name, present.owner);
    return present;
  case ownership_action::claim:
    if (is_foreign) return owned_by(topic.name, present.owner);
    return is_owned ? present : topic_ownership{request.owner, true, true};
  case ownership_action::confirm:
    if (is_foreign) return owned_by(topic.name, present.owner);
    if (!is_owned)
      return error{ec::not_found, joined("the claim of ", request.owner, " to topic ",
                                         pessoa::quoted(topic.name), " has ended")};
    return topic_ownership{request.owner, false, true};
  case ownership_action::withdraw:
    return present.unchecked && !is_foreign ? shared : present;
  case ownership_action::share:
    if (is_foreign) return owned_by(topic.name, present.owner);
    return shared;
  case ownership_action::hand_over:
    return topic_ownership{request.owner, false, present.committed_only || !request.owner.empty()};
  case ownership_action::serve_committed:
    return is_owned ? present : shared;
  case ownership_action::serve_as_asked:
    break;
  }
  if (!is_owned) return topic_ownership{};
  return error{
      ec::invalid_argument,
      joined("topic ", pessoa::quoted(topic.name), " belongs to ", present.owner,
             ", so it serves only committed records: first run: ", hand_over_command(topic.name, ""))};
}

} // namespace

result<metadata_records> change_ownership(const change_ownership_request& request,
                                          const metadata_image& image) {
  PESSOA_CHECK(check_level(level_with_safe_defaults, "a topic's owner or isolation", image));
  if (!request.owner.empty() || request.what < ownership_action::share)
    PESSOA_CHECK(check_owner(request.owner));
  const auto* topic = image.find(request.topic);
  if (topic == nullptr) return error{ec::unknown_topic_id, joined("there is no topic ", request.topic)};
  if (is_internal_topic(topic->name) || topic->settings.holds_schemas)
    return error{ec::denied, joined("topic ", pessoa::quoted(topic->name), " is internal")};
  PESSOA_TRY(auto wanted, ownership_after(request, *topic));
  PESSOA_ASSERT(wanted.owner.empty() ? !wanted.unchecked : wanted.committed_only, wanted.owner);
  if (wanted == topic->settings.ownership) return metadata_records{};
  return metadata_records{ownership_changed{topic->id, std::move(wanted)}};
}

} // namespace pessoa::protocol
