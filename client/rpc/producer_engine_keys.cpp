// The partition of a record with a key. client/core/key_placement.hpp has the rules for tables.
#include "client/rpc/key_samples.hpp"
#include "client/rpc/producer_engine.hpp"
#include "client/worker/remedy.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"
#include "schema/topic_config.hpp"

#include <utility>

namespace pessoa::client {

namespace {

// Nodes refuse other partitioners than murmur2 in an indexed topic.
bool may_have_other_partitioner(const topic_info& topic) {
  const auto setting = [&topic](std::string_view name) {
    const auto found = topic.config.find(std::string{name});
    return found == topic.config.end() ? std::string_view{} : std::string_view{found->second};
  };
  return topic.partitions.size() > 1 && setting("cleanup.policy").starts_with("compact")
         && setting(index_keys_setting) != "true";
}

error no_partitioner_fits(const std::string& table) {
  return with_remedy(
      ec::invalid_config,
      joined("the keys of compacted topic ", pessoa::quoted(table),
             " fit no single partitioner (murmur2, crc32 or fnv1a), so a record could miss the partition of "
             "its key"),
      joined("write to a copy that has each key in one partition: ", command_for("topic copy", table), " NEW",
             "\n  or: give each record its partition, or choose one with the client setting partitioner "
             "(produce --partitioner NAME, or --client-config partitioner=NAME for a worker)"),
      error_reason::partitioner_unknown);
}

} // namespace

void producer_engine::update_placement(topic_sink& topic) const {
  const auto count = static_cast<int32_t>(topic.infos.size());
  if (config_.partitioner || !may_have_other_partitioner(topic.known.info))
    topic.table = nullptr;
  else if (topic.table == nullptr || topic.table->placement.partitions() != count)
    topic.table = std::make_shared<table_keys>(table_keys{key_placement{count}});
}

result<int32_t> producer_engine::place_key(topic_sink& topic, byte_view key) {
  if (topic.table == nullptr)
    return partition_of_key(config_.partitioner.value_or(key_partitioner::murmur2), key,
                            static_cast<int32_t>(topic.partitions.size()))
        .value();
  auto& table = *topic.table;
  if (table.refusal) return *std::exchange(table.refusal, std::nullopt);
  const auto verdict = table.placement.place(key, cluster_->now());
  if (const auto* partition = std::get_if<partition_id>(&verdict)) return partition->value();
  if (std::holds_alternative<key_placement::none_fits>(verdict)) return no_partitioner_fits(topic.name);
  if (!std::exchange(table.is_sampling, true))
    cluster_->loop().post([self = weak_from_this(), of = topic.weak_from_this(), keys = topic.table] {
      const auto here = self.lock();
      const auto sink = of.lock();
      if (here && sink && !here->closed_) here->sample(sink, keys);
    });
  return {ec::overloaded, joined("the partitioner of topic ", pessoa::quoted(topic.name), " is not known yet",
                                 table.trouble)};
}

void producer_engine::sample(const std::shared_ptr<topic_sink>& topic,
                             const std::shared_ptr<table_keys>& table) {
  std::vector<key_placement::question> questions;
  {
    const std::lock_guard lock{topic->mutex};
    if (topic->table == table) questions = table->placement.ask(); // else the topic has changed
  }
  cluster_->run(sample_keys(*cluster_, topic->known, questions)
                    .then([self = shared_from_this(), topic, table](const sample_round& round) {
                      {
                        const std::lock_guard lock{topic->mutex};
                        table->is_sampling = false;
                        table->trouble = round.trouble ? ": " + round.trouble->message : "";
                        if (round.is_refused)
                          table->refusal = round.trouble;
                        else
                          table->placement.take(round.answers, self->cluster_->now());
                      }
                      self->changed();
                    }));
}

} // namespace pessoa::client
