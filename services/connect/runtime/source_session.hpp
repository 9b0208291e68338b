// One opening of a source's task.
#pragma once

#include "schema/base/joined.hpp"
#include "services/connect/runtime/description_publisher.hpp"
#include "services/connect/runtime/key_sweep.hpp"
#include "services/connect/runtime/output_claims.hpp"
#include "services/connect/runtime/output_watch.hpp"
#include "services/connect/runtime/row_index.hpp"
#include "services/connect/runtime/source_runner.hpp"
#include "services/connect/runtime/table_topics.hpp"

#include <algorithm>

namespace pessoa::connect {

// Everything that a failure drops.
struct source_runner::session {
  session(context& of, int32_t number)
      : shared(of), writer(of.cluster, transactional_id(of, number)), output(of, number),
        claims(of, transactional_id(of, number)), cuts(of.cluster), descriptions(of) {}
  session(const session&) = delete;
  session& operator=(const session&) = delete;
  ~session() { shared.release(std::move(from)); }

  context& shared;
  client::transaction_writer writer;
  output_watch output;
  output_claims claims;
  cut_writer cuts;
  description_publisher descriptions;
  instant output_checked_at{};
  std::shared_ptr<std::unique_ptr<source>> from = std::make_shared<std::unique_ptr<source>>();
  std::set<std::string> topics;                                                          // that exist
  std::shared_ptr<std::atomic<int64_t>> end = std::make_shared<std::atomic<int64_t>>(0); // of the positions
  std::map<std::string, std::string> written_ids;                                        // by name
  std::map<std::string, int32_t> key_ids;
  // See stored_state. After the opening, only the connector's thread uses it.
  std::shared_ptr<std::set<std::string>> checked_topics = std::make_shared<std::set<std::string>>();
  bool had_positions = false;
  bool had_no_ids = false; // beside its positions: release 0.3 stored none
  std::set<std::string> compacted_topics;
  std::set<std::string> wider_topics; // they have more partitions than the source has asked for
  std::optional<client::partition_reader> own_positions; // for requests, and for settled doubts
  std::optional<table_topics> tables;
  std::unique_ptr<key_sweep> sweep;
  std::unique_ptr<row_index> index;
  std::optional<error> obstacle;
  connect::positions doubts;
  // For the metadata of the group's offset. Until the state topic is checked, it stays as it was found.
  std::string state_proof;
  bool renews_proof = false;
  client::write_receipt proven_write; // the partition has had all positions up to this one
  // The client's loop sets it.
  std::shared_ptr<client::write_receipt> state_write = std::make_shared<client::write_receipt>();
  bool is_partial = true; // as the last batch has said
  // -- the open transaction ---
  bool has_new_ids = false;
  std::optional<instant> commit_due;
  position_changes positions;
  std::map<client::topic_partition, client::group_position> input_offsets;
  record_counts counts;
  size_t bytes = 0;

  static std::string transactional_id(const context& of, int32_t task) {
    return joined(of.state_topic.info.name, '.', task);
  }

  [[nodiscard]] bool has_own_request() const {
    return std::ranges::any_of(
        positions, [](const auto& each) { return each.second && each.first.starts_with(refill_prefix); });
  }

  // Whether the records so far show one commit.
  [[nodiscard]] bool is_whole() const { return !is_partial && !sweep && !index && !has_own_request(); }

  [[nodiscard]] client::delivery_callback note_end() const {
    return [end = end, receipt = state_write, core = shared.cluster.core().get(),
            topic = shared.state_topic.info.name](const result<client::delivery>& stored) {
      if (!stored) return;
      *receipt = client::receipt_of(*core, topic, *stored);
      *end = stored->offset + 1;
    };
  }
};

} // namespace pessoa::connect
