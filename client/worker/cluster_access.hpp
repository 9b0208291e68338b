// A worker's way to the client's engines: calls on their loop, fetching by partition, and waiting. For the worker's thread.
#pragma once

#include "client/rpc/consumer_engine.hpp"
#include "client/worker/reader_position.hpp"
#include "client/worker/routine.hpp"

namespace pessoa::client {

// A part of the engine for as long as this lives.
template <class Part>
class attached {
public:
  attached(std::shared_ptr<engine> core, std::shared_ptr<Part> part)
      : core_(std::move(core)), part_(std::move(part)) {
    core_->loop().post([core = core_, part = part_] { core->add(part); });
  }
  attached(const attached&) = delete;
  attached& operator=(const attached&) = delete;
  ~attached() {
    auto& loop = core_->loop();
    loop.post([core = std::move(core_), part = std::move(part_)] {
      part->end({ec::shutting_down, "the worker has closed it"});
      core->remove(part.get());
    });
  }

  Part* operator->() const { return part_.get(); }
  [[nodiscard]] const std::shared_ptr<Part>& shared() const { return part_; }

private:
  std::shared_ptr<engine> core_;
  std::shared_ptr<Part> part_;
};

// The answer to a call on another thread.
template <class T>
class pending {
public:
  bool poll() const { return slot_->given.load(std::memory_order_acquire); }
  result<T> take() { return std::move(*slot_->value); }

private:
  friend class cluster_access;
  struct slot {
    std::optional<result<T>> value;
    std::atomic<bool> given{false};
  };
  std::shared_ptr<slot> slot_ = std::make_shared<slot>();
};

// Awaited, it lets the worker's step end; the routine goes on in the next.
class step_end {
public:
  bool poll() { return std::exchange(polled_, true); }
  static result<void> take() { return {}; }

private:
  bool polled_ = false;
};

class cluster_access {
public:
  cluster_access(std::shared_ptr<engine> core, client_config config);

  [[nodiscard]] const std::shared_ptr<engine>& core() const { return core_; }
  [[nodiscard]] const client_config& config() const { return consumer_->config(); }
  [[nodiscard]] instant now() const { return core_->now(); }
  // A call has found the cluster's connection closed.
  [[nodiscard]] bool closed() const { return *closed_; }

  // The function that gives the answer, once and from any thread.
  template <class T>
  auto giver_of(const pending<T>& answer) const {
    return [slot = answer.slot_, wake = waker()](result<T> value) {
      slot->value.emplace(std::move(value));
      slot->given.store(true, std::memory_order_release);
      wake();
    };
  }

  // `ask` runs on the loop, and may do so after the caller has gone: it must own what it uses.
  template <class T>
  pending<T> call(std::function<kj::Promise<result<T>>(engine&)> ask) {
    pending<T> answer;
    auto give = giver_of(answer);
    core_->loop().post([core = core_, closed = closed_, ask = std::move(ask), give] {
      if (core->stopped()) {
        *closed = true;
        return give(error{ec::shutting_down, "the cluster's connection was closed"});
      }
      core->run(ask(*core).then([give](result<T> value) { give(std::move(value)); },
                                [give](kj::Exception&& e) {
                                  give(error{ec::internal, e.getDescription().cStr()});
                                }));
    });
    return answer;
  }

  // -- waiting ---
  // The next step comes with any news, at the latest after this time.
  void step_within(duration time) { wait_max_ = std::min(wait_max_, time); }
  step_end yield(duration at_most = duration::max());
  routine<void> sleep(duration time);
  // May be called from any thread, also after the worker's end.
  [[nodiscard]] std::function<void()> waker() const;
  void begin_step();
  // Blocks until the next step is due.
  void wait();
  // For the log: why fetches have got nothing for longer than a failover takes. Each reason is given once.
  std::optional<std::string> take_trouble();
  // The last of those reasons, for as long as fetches get nothing; otherwise empty.
  [[nodiscard]] const std::string& lasting_trouble() const { return told_trouble_; }
  // Another reason for take_trouble().
  void note_trouble(std::string reason) { noted_troubles_.push_back(std::move(reason)); }

private:
  friend class partition_reader;

  std::shared_ptr<engine> core_;
  attached<consumer_engine> consumer_;
  std::map<topic_partition, topic_id> assigned_;
  std::shared_ptr<std::atomic<bool>> closed_ = std::make_shared<std::atomic<bool>>(false);
  uint64_t seen_changes_ = 0;
  duration wait_max_{};
  instant check_trouble_at_{};
  std::string seen_trouble_, told_trouble_;
  std::vector<std::string> noted_troubles_;
};

// Reads the committed records of one partition. One reader for a partition at a time.
class partition_reader {
public:
  // Each fetch has the position judged again. Requires: its offsets are those of `topic`.
  partition_reader(cluster_access& cluster, topic_partition at, topic_id topic,
                   const reader_position& from = {});
  partition_reader(const partition_reader&) = delete;
  partition_reader& operator=(const partition_reader&) = delete;
  ~partition_reader();

  struct slice {
    client::records records;
    std::optional<int64_t> position; // behind them
    std::optional<instant> at_end_as_of;
    // As in partition_read. A reader that stops for `missed` must not store this slice's position.
    std::optional<offset_gap> gap = {};
    std::optional<missed_deletions> missed = {};
    bool has_met_compaction = false; // records below `position` may have been replaced by later ones
  };
  // The next records that are fetched; there may be none.
  result<slice> read();
  // A paused partition leaves the fetch budget to the others.
  void pause(bool paused);

  [[nodiscard]] const topic_partition& at() const { return at_; }
  [[nodiscard]] int64_t end() const { return fetched_.end; }
  [[nodiscard]] int32_t epoch(int64_t position) const { return cluster_.consumer_->epoch(at_, position); }
  // It has the mark that is to be stored with positions.
  [[nodiscard]] deletion_watch deletions() const { return cluster_.consumer_->deletions(at_); }
  // After an error of read(): where the log was truncated, if that is the reason.
  [[nodiscard]] std::optional<int64_t> truncated_at() const { return cluster_.consumer_->truncated_at(at_); }

private:
  void assign();

  cluster_access& cluster_;
  topic_partition at_;
  partition_read fetched_;
  std::optional<chunk_reader> chunk_;
  int64_t taken_end_ = 0; // of the chunks so far
  bool paused_ = false;
};

// Whether trying again cannot mend this error of the cluster.
bool is_permanent(const error& e);

} // namespace pessoa::client
