// A source that claims one new topic after another, and a stranger that writes to each at about the same time.
#pragma once

#include "client/worker/record_writer.hpp"
#include "simulations/workload/worker_hosts.hpp"

#include <set>

namespace pessoa::sim {

class topic_rivals {
public:
  static constexpr const char* check = "owners_write_alone";
  static constexpr const char* about =
      "no topic is claimed and has a stranger's acknowledged record, and no owner's write is refused";

  topic_rivals(world& of, const client_settings_source& settings, int32_t partitions);

  [[nodiscard]] uint64_t acknowledged() const { return claimed_.size() + written_.size(); }

private:
  using attempt = client::routine<void> (topic_rivals::*)(client::cluster_access&);
  worker_kind repeating(const char* name, const char* network, attempt work);
  client::routine<void> claim_next(client::cluster_access& cluster);
  client::routine<void> intrude(client::cluster_access& cluster);
  client::routine<void> pause(client::cluster_access& cluster, int64_t ms_max);
  void note(std::set<std::string>& in, const std::string& topic);

  world& world_;
  int32_t partitions_;
  int64_t round_ = 0;
  std::string target_; // of the stranger's next record
  std::set<std::string> claimed_, written_;
  worker_hosts claimant_, stranger_; // their workers use all of the above
};

} // namespace pessoa::sim
