#include "tools/cli/topic/copy_target.hpp"

#include "client/worker/remedy.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "tools/cli/topic/topic.hpp"

namespace pessoa::cli {

namespace {

using setting_map = std::map<std::string, std::string>;

setting_map wanted_settings(const copy_request& request, const client::topic_description& source,
                            copy_stage stage) {
  auto out = source.chosen_config.value_or(setting_map{});
  // The nodes' default for new topics may be shorter.
  if (const auto retention = source.topic.config.find("retention.ms"); retention != source.topic.config.end())
    out.insert(*retention);
  // Kafka's clients may have stored settings without effect. The cluster maintains the other three for the source alone.
  std::erase_if(out, [](const auto& setting) {
    const auto& [key, value] = setting;
    return !topic_config{}.set(key, value) || key == key_guard_setting || key == value_guard_setting
           || key == keys_unchecked_setting;
  });
  for (const auto& [key, value] : request.config)
    out[key] = value;
  std::erase_if(out, [stage](const auto& setting) {
    const auto& [key, value] = setting;
    const bool is_about_times = key == "message.timestamp.type" || key == "message.timestamp.before.max.ms";
    return value.empty() || (is_about_times && stage == copy_stage::before_records);
  });
  return out;
}

client::result<void> copy_columns(const client::admin& admin, const client::topic_info& source,
                                  const client::topic_info& target) {
  if (source.columns_digest == 0 || target.columns_digest != 0) return {};
  PESSOA_TRY(const auto columns, admin.columns(source.name));
  if (!columns) return {};
  return admin.publish_columns(target.name, {columns->publisher, columns->json}, true);
}

} // namespace

client::result<client::topic_description> open_copy_target(program::console& term,
                                                           const client::cluster& cluster,
                                                           const copy_request& request,
                                                           const client::topic_description& source) {
  const client::admin admin{cluster};
  auto found = admin.describe_topic(request.to);
  if (found && request.partitions && *request.partitions != std::ssize(found->partitions))
    return client::with_remedy(ec::invalid_partitions,
                               joined("topic ", pessoa::quoted(request.to), " exists with ",
                                      found->partitions.size(), " partitions, and not ", *request.partitions),
                               "leave --partitions out, or name a new topic");
  if (found || found.error().code != ec::unknown_topic) return found;
  const auto& like = source.topic;
  client::new_topic wanted{request.to,
                           static_cast<int32_t>(request.partitions.value_or(std::ssize(like.partitions))),
                           {},
                           wanted_settings(request, source, copy_stage::before_records)};
  if (const auto limit = wanted.config.find("retention.bytes");
      limit != wanted.config.end() && limit->second != "-1" && !request.config.contains(limit->first)
      && wanted.partitions != std::ssize(like.partitions))
    return client::with_remedy(
        ec::invalid_config,
        joined("retention.bytes of topic ", pessoa::quoted(like.name),
               " is for each partition, so a copy with another number of them could lose records"),
        "give the copy its own limit with -c retention.bytes=SIZE, or none with -c retention.bytes=-1");
  // A source that still waits for nodes has the default.
  if (like.wanted_replicas <= std::ssize(like.partitions.front().replicas))
    wanted.replicas = like.wanted_replicas;
  PESSOA_CHECK(create_topic(term, cluster, wanted));
  return admin.describe_topic(request.to);
}

client::result<client::topic_info> copy_settings(const client::cluster& cluster, const copy_request& request,
                                                 const client::topic_description& source,
                                                 const client::topic_description& target, copy_stage stage) {
  const client::admin admin{cluster};
  if (stage == copy_stage::before_records) PESSOA_CHECK(copy_columns(admin, source.topic, target.topic));
  const auto own = target.chosen_config.value_or(setting_map{});
  auto changes = wanted_settings(request, source, stage);
  std::erase_if(changes, [&](const auto& setting) {
    const auto present = own.find(setting.first);
    return present != own.end()
           && (present->second == setting.second || !request.config.contains(setting.first));
  });
  if (changes.empty()) return target.topic;
  return admin.alter_topic({request.to, {}, std::move(changes)});
}

} // namespace pessoa::cli
