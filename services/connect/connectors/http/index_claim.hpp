// A sink's notes in the _meta of its index's mapping, and the rules that follow from them. docs/internals/formats/connect.md
#pragma once

#include "services/connect/connectors/http/search_client.hpp"

namespace pessoa::connect {

// One topic's use of an index. Each call reads the index anew, since it may be deleted, replaced or rolled over at any time.
class index_claim {
public:
  index_claim(search_client& client, std::string index, std::string connector)
      : client_(client), name_(std::move(index)), connector_(std::move(connector)) {}

  // The sink has passed records of the topic, so the index must exist.
  void set_resumes() { resumes_ = true; }
  // Creates the index, and stores what it lacks.
  result<void> prepare(const client::topic_info& topic, bool has_keys);
  // Adds what prepare() would refuse, and changes nothing. `may_have_keys`: false if records are known to have none.
  void check(const client::topic_info& topic, bool may_have_keys, check_report& report);

  // -- after prepare() ---
  [[nodiscard]] std::string id_without_key(const sink_partition& of, int64_t offset) const;
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& target() const {
    return target_;
  } // the index itself, if the name is an alias
  [[nodiscard]] bool has_pipeline() const { return has_pipeline_; }

private:
  result<search_index> find_or_create();
  result<program::json> register_topic(search_index& index, const client::topic_info& topic);
  [[nodiscard]] result<void> check_restore(const program::json& meta, const client::topic_info& topic) const;
  result<void> check_keys(const search_index& index, const program::json& meta,
                          const client::topic_info& topic);
  [[nodiscard]] error lacks_records(const char* state) const;

  search_client& client_;
  std::string name_, connector_;
  bool resumes_ = false, has_pipeline_ = false;
  std::string target_, uuid_;
  std::optional<std::string>
      short_ids_for_; // the id of the topic whose records have ids without it; empty: none has
};

} // namespace pessoa::connect
