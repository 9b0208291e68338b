#include "protocol/metadata/loss_remedies.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa::protocol {

std::string bucket_remedy(const std::string& topic, size_t index, const topic_config& settings,
                          const bucket_chosen& bucket) {
  if (bucket.archive.is_nil() || bucket.rehearsal || is_internal_topic(topic) || !settings.uploads())
    return "";
  return joined("run ", cited(command_for("topic elect", topic, "-p", index, "--from-bucket")),
                " to continue with the uploaded records");
}

std::string sole_replica_remedy(const std::string& topic, size_t index, node_id node) {
  return joined("stop node ", node, " and put the partition's files back, or run ",
                cited(command_for("topic accept-loss", topic, "-p", index)),
                " to continue without the lost records");
}

std::string loss_remedies(const std::string& topic, size_t index, const topic_config& settings,
                          const bucket_chosen& bucket) {
  const auto first = bucket_remedy(topic, index, settings, bucket);
  return joined(first, first.empty() ? "" : ", or else ", "run ",
                cited(command_for("topic elect", topic, "-p", index, "--unclean")));
}

} // namespace pessoa::protocol
