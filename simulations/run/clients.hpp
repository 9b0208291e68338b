// The clients of a run: the real clients, administrators, and those that speak Kafka's protocol or nonsense,
// from the first topic to the last look.
#pragma once

#include "simulations/run/knobs.hpp"
#include "simulations/run/scenario.hpp"
#include "simulations/workload/administrator.hpp"
#include "simulations/workload/backup_client.hpp"
#include "simulations/workload/column_publishers.hpp"
#include "simulations/workload/compacted_topic.hpp"
#include "simulations/workload/connect_application.hpp"
#include "simulations/workload/erasure_client.hpp"
#include "simulations/workload/foreign_clients.hpp"
#include "simulations/workload/group_churn.hpp"
#include "simulations/workload/key_clients.hpp"
#include "simulations/workload/lease_clients.hpp"
#include "simulations/workload/mirror_client.hpp"
#include "simulations/workload/queue_clients.hpp"
#include "simulations/workload/reader.hpp"
#include "simulations/workload/stream_application.hpp"
#include "simulations/workload/table_application.hpp"
#include "simulations/workload/time_searcher.hpp"
#include "simulations/workload/timed_jobs.hpp"
#include "simulations/workload/topic_rivals.hpp"
#include "simulations/workload/transaction_clients.hpp"
#include "simulations/workload/view_application.hpp"
#include "simulations/workload/writer.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace pessoa::sim {

class clients {
public:
  clients(world& of, history& past, const scenario& what, knobs& drawn);
  ~clients() { end(); }
  clients(const clients&) = delete;
  clients& operator=(const clients&) = delete;

  // Once. created() when they are all there.
  void create_topics();
  [[nodiscard]] bool created() const { return created_; }
  // Starts all clients.
  void work();
  // The administrators ask for topics to come or go, now.
  void change_names();
  // The faults are over: stalled() counts from now.
  void calm();
  // A writer that has stored nothing since calm(), or a reader that has read nothing newer; nullopt: none.
  [[nodiscard]] std::optional<std::string> stalled() const;
  // Whether the query over tables has got another statement.
  [[nodiscard]] bool has_changed_statement() const { return tables_ && tables_->has_changed_statement(); }
  // Kafka's readers go on to the end of their partitions, until behind() is nullopt.
  void catch_up() { foreign_->catch_up(); }
  [[nodiscard]] std::optional<std::string> behind() const { return foreign_->behind(); }
  // The workloads that have taken effect, by their names in features.hpp. Before end().
  [[nodiscard]] std::set<std::string> features() const;
  // Nothing new is asked for; what is under way is answered sooner or later.
  void stop();
  // Requests without an answer, and in words; nullopt: none.
  [[nodiscard]] std::optional<std::string> open() const;
  [[nodiscard]] uint64_t committed_records() const {
    return (transactions_ ? transactions_->committed_records() : 0)
           + (streams_ ? streams_->committed_records() : 0) + (tables_ ? tables_->committed_records() : 0)
           + (connectors_ ? connectors_->committed_records() : 0) + (views_ ? views_->shown_records() : 0)
           + own_records_;
  }
  // All clients have gone.
  void end();
  // Reads all there is, and compares. Until unread() is nullopt.
  void begin_last_look();
  [[nodiscard]] std::optional<std::string> unread() const;

private:
  [[nodiscard]] std::string bootstrap_of(const std::string& name) const;
  [[nodiscard]] std::map<std::string, std::string> settings_of(const std::string& name) const;
  client_process& add(const std::string& name, std::map<std::string, std::string> more = {});
  void create_topic(size_t index);
  void write_compacted();
  void look_at_compacted(client_process& in, size_t index, std::function<void()> done);
  void add_writer(const std::string& name, const std::vector<std::string>& topics, bool idempotent,
                  std::map<std::string, std::string> settings = {});
  void add_reader(const std::string& name, const std::vector<std::string>& topics,
                  uint32_t begin_per_mille = 0);
  void add_time_searcher(const std::string& name);
  void add_busy_writer(const std::string& topic, std::function<bool()> pauses);
  void skew_traffic();
  void add_administrator();
  void add_group();

  world& world_;
  history& history_;
  const scenario& what_;
  knobs& knobs_;
  std::vector<std::string> topics_, churning_; // that stay; that come and go
  size_t ever_ = 0;                            // processes
  std::vector<std::unique_ptr<client_process>> processes_;
  std::vector<std::unique_ptr<writer>> writers_;
  std::vector<std::unique_ptr<reader>> readers_;
  std::vector<std::unique_ptr<time_searcher>> searchers_;
  std::unique_ptr<administrator> administrator_;
  std::unique_ptr<column_publishers> publishers_;
  std::optional<topic_rivals> rivals_;
  std::unique_ptr<foreign_clients> foreign_;
  std::unique_ptr<group_churn> group_;
  std::vector<std::unique_ptr<compacted_topic>> compacted_;
  std::optional<transaction_clients> transactions_;
  std::optional<backup_client> backups_;
  std::optional<mirror_client> mirrors_;
  std::optional<stream_application> streams_;
  std::optional<table_application> tables_;
  std::optional<connect_application> connectors_;
  std::optional<view_application> views_;
  std::optional<queue_clients> queue_;
  std::optional<key_clients> accounts_;
  std::optional<lease_clients> leases_;
  std::optional<timed_jobs> timers_;
  std::optional<erasure_client> eraser_;
  uint64_t own_records_ = 0; // of the workloads that keep no history, once they have gone
  std::vector<std::string> to_create_;
  std::string cluster_id_; // that clients insist on; empty: any
  world_time calm_since_ = 0;
  std::map<place, int64_t> ends_at_calm_;
  bool created_ = false, looked_ = false;
};

} // namespace pessoa::sim
