#include "protocol/queue/letter_rights.hpp"

#include "protocol/access/decision.hpp"
#include "protocol/queue/deleted_chooser.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/records/queue_defaults.hpp"
#include "schema/topic_config.hpp"

namespace pessoa::protocol {

namespace {

// Empty if the chooser has the right.
std::string find_lack(const access_state& access, const letter_chooser& chooser, access_operation operation,
                      const std::string& topic) {
  if (is_deleted(access, chooser)) return "has been deleted";
  if (decide_access(access, {chooser.principal, chooser.host, operation, resource_kind::topic, topic})
          .allowed)
    return {};
  return joined("lacks the right '", name_of(operation), "' on topic ", pessoa::quoted(topic));
}

letter_verdict judge_without_chooser(const access_state& access, const queue_config& config,
                                     const std::string& source) {
  const auto& target = config.dead_letter_topic;
  const auto* wider = find_wider_reader(access, target, source);
  if (wider == nullptr) return {};
  if (!config.copies_records) return {{}, false};
  return {joined("it is not known who chose the dead-letter topic ", pessoa::quoted(target), ", where ",
                 wider->principal, " could read jobs of topic ", pessoa::quoted(source),
                 " without the right to that topic"),
          false};
}

} // namespace

letter_verdict judge_letters(const access_state& access, const std::string& queue, const queue_config& config,
                             const letter_chooser& chooser, const std::string& source) {
  const auto& target = config.dead_letter_topic;
  if (access.mode != security_mode::enforcing || target.empty()
      || chooser.principal == letter_chooser::secret)
    return {};
  if (!chooser.is_known()) return judge_without_chooser(access, config, source);
  const auto to_read = find_lack(access, chooser, access_operation::read, source);
  const auto to_write = find_lack(access, chooser, access_operation::write, target);
  if (to_read.empty() && to_write.empty()) return {};
  // Every queue may note its deaths in a topic of its own name.
  if (!config.copies_records && (to_write.empty() || is_own_letter_topic(queue, target)))
    return {{}, find_wider_reader(access, target, source) == nullptr};
  const auto& lack = config.copies_records && !to_read.empty() ? to_read : to_write;
  return {joined(chooser.principal, " chose the dead-letter topic ", pessoa::quoted(target), " from ",
                 chooser.host, ", and ", lack),
          false};
}

std::string letter_remedy(const std::string& queue, const queue_config& config, const letter_chooser& chooser,
                          bool is_upgraded) {
  const auto choice = joined(dead_letter_topic_setting, "=", config.dead_letter_topic);
  return joined(
      is_upgraded ? "" : "finish the upgrade of all nodes; then ",
      chooser.is_known() ? "give " + chooser.principal + " the right, or " : "",
      "choose a dead-letter topic as a user who may read the queue's topics. To keep the present one, "
      "if its readers may see the jobs: ",
      command_for("queue alter", queue, "-c", choice));
}

} // namespace pessoa::protocol
