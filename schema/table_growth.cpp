#include "schema/table_growth.hpp"

#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"
#include "schema/internal_topics.hpp"

namespace pessoa {

bool is_workers_changelog(std::string_view topic,
                          const std::function<bool(const std::string&)>& topic_exists) {
  constexpr std::string_view changelog = ".changelog";
  if (!topic.ends_with(changelog)) return false;
  topic.remove_suffix(changelog.size());
  const auto dot = topic.rfind('.');
  return dot != std::string_view::npos && topic_exists(joined(topic.substr(0, dot), ".topology"));
}

bool grows_only_while_empty(std::string_view topic, const topic_config& wanted,
                            const std::function<bool(const std::string&)>& topic_exists) {
  if (!wanted.compacts() || wanted.allows_more_partitions) return false;
  if (wanted.index_keys || is_internal_topic(topic) || topic == schemas_topic) return false;
  return !is_workers_changelog(topic, topic_exists);
}

error table_cannot_grow(std::string_view topic, int32_t partitions) {
  return {ec::invalid_partitions,
          joined("topic ", pessoa::quoted(topic),
                 " is compacted and has records, so with more partitions a key's old value would outlive its "
                 "updates and its "
                 "deletion: copy it with ",
                 cited(joined(command_for("topic copy", topic), " NEW --partitions ", partitions)),
                 ", or set ", more_partitions_setting,
                 "=true if its writers choose the partitions, as MirrorMaker does"),
          error_reason::table_cannot_grow};
}

} // namespace pessoa
