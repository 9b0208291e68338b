// The common part of the runs that tell one story of a cluster with a bucket: three nodes, one topic, its clients, and the checkers.
#pragma once

#include "simulations/check/bucket_checks.hpp"
#include "simulations/check/progress.hpp"
#include "simulations/run/injector.hpp"
#include "simulations/run/knobs.hpp"
#include "simulations/run/run.hpp"
#include "simulations/workload/administrator.hpp"
#include "simulations/workload/reader.hpp"
#include "simulations/workload/writer.hpp"

namespace pessoa::sim {

class bucket_run {
public:
  bucket_run(const bucket_run&) = delete;
  bucket_run& operator=(const bucket_run&) = delete;

protected:
  static constexpr const char* topic = "t1";
  static constexpr world_time wait_max = 150 * second;

  bucket_run(const scenario& what, uint64_t seed) : what_(what), knobs_(what, seed), world_(seed) {}
  ~bucket_run() { end_clients(); }

  random_source& random() { return world_.random().faults; }
  node_place& any_node();
  [[nodiscard]] partition_key key_of(int32_t partition) const { return {id_, partition_id{partition}}; }
  // Up to so many eighths of the scenario's time.
  void run_a_while(int64_t eighths = 1);
  void await(const std::string& what, const std::function<bool()>& done);
  void strike(fault_action action, const target& who, world_time span = 0);

  // Returns when the topic is there. From then on some requests to the bucket may be late or fail.
  void start_cluster(int16_t replicas, const std::map<std::string, std::string>& topic_config);
  // Then the bucket has a catalog of the nodes' present lives.
  void await_uploads_allowed();

  std::unique_ptr<client_process> make_client(const std::string& role);
  client_process& add_client(const std::string& role) { return *processes_.emplace_back(make_client(role)); }
  // A writer, and in `removing_percent` of the seeds a client that deletes records.
  void begin_clients(uint32_t removing_percent = 75);
  // Ends all faults, and waits for the clients' answers.
  void calm();
  void end_clients();
  void read_everything();
  outcome summarize();

  const scenario& what_;
  knobs knobs_;
  world world_;
  history history_{world_};
  progress_check progress_{world_};
  injector injector_{world_, false};
  bucket_checks bucket_{world_, [](const topic_id&) { return true; },
                        [](const partition_key&) { return false; }};
  topic_id id_;
  const node_place* deposed_ = nullptr; // cut off from the others, with the lost history
  std::vector<std::unique_ptr<client_process>> processes_;
  std::unique_ptr<writer> writer_;
  std::unique_ptr<administrator> administrator_;
  std::unique_ptr<reader> reader_;
  std::map<std::string, uint64_t> faults_;

private:
  void supervise();
  void create_topic(int16_t replicas, const std::map<std::string, std::string>& config);

  int clients_ = 0; // so far
  bool has_read_ = false;
};

} // namespace pessoa::sim
