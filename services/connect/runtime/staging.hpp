// The progress of a sink's partitions whose batches become durable together. Their tasks share this object.
//
// A failure drops what all of them have staged. So it starts a new generation, and tasks of the old one end their session.
#pragma once

#include "services/connect/runtime/cut_gate.hpp"

#include <map>

namespace pessoa::connect {

class staging {
public:
  staging(const staging&) = delete;
  staging& operator=(const staging&) = delete;
  virtual ~staging() = default;

  // Error: the one that has ended this generation.
  [[nodiscard]] result<void> check(uint64_t generation) const;
  // In this generation.
  [[nodiscard]] bool has_committed() const { return has_committed_; }
  // Null if the partitions have no cuts. It is valid until the generation ends.
  [[nodiscard]] virtual cut_gate* gate() = 0;
  // For the status: why fetched records are not stored. Empty while commits follow each other.
  [[nodiscard]] virtual std::string describe_wait() const = 0;

  // -- of one partition ---
  void note_opened(const client::topic_partition& at, int64_t offset);
  void note_staged(const client::topic_partition& at, int64_t next, const record_counts& counts);
  // Requires: note_opened() in this generation.
  [[nodiscard]] int64_t durable_offset(const client::topic_partition& at) const {
    return progress_.at(at).durable;
  }
  // At the end of a task's session.
  virtual void leave(const client::topic_partition& at) = 0;

protected:
  struct partition_progress {
    int64_t durable = 0, staged = 0;
  };
  struct commit_content {
    uint64_t generation = 0;
    std::map<client::topic_partition, partition_progress> progress;
    record_counts counts;
  };

  explicit staging(context& shared) : context_(shared) {}

  [[nodiscard]] cut_gate make_gate(std::string owner);
  void end_generation(const error& why);
  [[nodiscard]] commit_content begin_commit();
  // Requires: the generation has not ended since begin_commit().
  void end_commit(const commit_content& stored);

  context& context_;
  uint64_t generation_ = 0;
  std::map<client::topic_partition, partition_progress> progress_;

private:
  error failure_;
  record_counts uncommitted_;
  bool has_committed_ = false;
};

} // namespace pessoa::connect
