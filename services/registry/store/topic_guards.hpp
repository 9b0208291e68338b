// The settings by which topics refuse records without a registered schema. Any thread may call.
#pragma once

#include "schema/schema_guard.hpp"

#include "pessoa/cluster.hpp"

#include <mutex>
#include <optional>

namespace pessoa::registry {

// The keys or the values of one topic.
struct guarded_part {
  std::string topic;
  bool keys = false;

  // None unless the subject is TOPIC-key or TOPIC-value.
  static std::optional<guarded_part> of_subject(const std::string& subject);
  [[nodiscard]] std::string subject() const { return topic + (keys ? "-key" : "-value"); }
  [[nodiscard]] std::string setting() const {
    return std::string{keys ? key_guard_setting : value_guard_setting};
  }
};

class topic_guards {
public:
  explicit topic_guards(client::cluster cluster) : cluster_(std::move(cluster)) {}

  // None: the part is not guarded. Error also: unknown_topic.
  [[nodiscard]] client::result<std::optional<schema_guard>> read(const guarded_part& part) const;
  // Whether write() would be allowed. Errors also: topic_denied, unknown_topic.
  [[nodiscard]] client::result<void> check_right(const guarded_part& part) const;
  // None removes the guard. The controller ignores a lower revision than the topic has.
  client::result<void> write(const guarded_part& part, const std::optional<schema_guard>& guard) const;
  // Waits until the nodes have this guard or a later one; without `guard`, until they have none.
  client::result<void> await_nodes(const guarded_part& part, const std::optional<schema_guard>& guard);

private:
  const client::cluster cluster_;
  std::mutex mutex_;
  std::map<std::string, schema_guard> awaited_; // by topic id and setting
};

} // namespace pessoa::registry
