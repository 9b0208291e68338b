// A consumer for Python. Fetched records are handed out on the calling thread; calls that wait run on a worker.
#pragma once

#include "python/native/bindings.hpp"
#include "python/native/handover.hpp"

#include <algorithm>
#include <mutex>

namespace pessoa::python {

// The last batch of the client's poll(), and how far the program has come in it.
struct batch_cursor {
  void reset(client::records fetched);
  // The program has processed all records that it was given.
  void confirm() { confirmed = next; }
  // The first offset of each partition, from this index on.
  [[nodiscard]] client::consumer::backlog::offsets offsets_from(size_t index) const;
  // Forgets the records of a partition, from this index on.
  void drop(const client::topic_partition& at, size_t index = 0);

  std::shared_ptr<const client::records> batch;
  std::vector<const client::received*> entries;
  size_t confirmed = 0; // entries before this index may be committed
  size_t next = 0;      // entries before this index were handed out
  bool in_loop = false; // they were handed out by a loop, not by poll()
};

// The unfinished tasks of process(), by their numbers. Used under the GIL.
using task_table = std::map<uint64_t, client::consumer::task>;

class consumer_binding {
public:
  // Used by the worker, or under the GIL while that is idle.
  struct state {
    client::result<client::consumer> handle{ec::internal, "the consumer is being created"};
    batch_cursor cursor;
    std::optional<client::error> failure;       // of a wait, whose caller may be gone
    client::consumer::backlog::offsets backlog; // as the program last set it
    // begin_at(): the partition that the client has asked about, and the program's answers.
    std::optional<client::topic_partition> unplaced;
    std::map<client::topic_partition, int64_t> beginnings;
    std::shared_ptr<handover> processing; // while the client's process() runs
    std::mutex gaps_mutex;
    std::vector<client::offset_gap> gaps; // under it, so that Python can take them while the worker is busy
    std::atomic<bool> created{false};
    std::atomic<uint64_t> interruptions{0};
  };

  consumer_binding(const connection& connected, const setting_map& settings, std::vector<std::string> topics,
                   std::optional<std::string> pattern);

  // Runs `call(consumer, state)` on the worker, and ends a wait for records that is ahead of it.
  template <class Call>
  future submit(Call call) {
    return prepare_worker().submit(
        [call = std::move(call),
         shared = state_]() mutable -> std::invoke_result_t<Call&, client::consumer&, state&> {
          if (!shared->handle) return shared->handle.error();
          return call(*shared->handle, *shared);
        });
  }
  void interrupt();

  // Begins a loop or a poll. False: the worker is busy.
  bool begin();
  // For until_end(). False: another call or stop() has ended its wait for open transactions.
  future note_ends();
  // Whether the batch has a record to hand out. Never waits.
  // If `is_bounded`, it fetches no record beyond the ends that were noted for until_end().
  bool fill(bool is_bounded);
  // All records below those ends were handed out.
  [[nodiscard]] bool is_at_ends() const;
  // Ends when fill() may succeed, or after the timeout.
  future wait(double timeout, bool is_bounded);
  // For a loop: confirms the previous record. Invalid at the end of the batch, and after stop().
  nb::object next_record();
  // For a poll: the rest of the batch.
  nb::list take_batch();

  // The gaps that the client has reported since the last call.
  std::vector<client::offset_gap> take_gaps();

  // The partition that cannot be read before the program has said where it begins.
  [[nodiscard]] std::optional<client::topic_partition> unplaced() const;

  // -- process(): each request that is taken is followed by a release of the worker ---
  future begin_process(size_t credit);
  future request_arrival();
  // None, a partition, or a record with its task.
  nb::object take_request();
  void release_worker(void (handover::*release)());
  // Makes process() return without waiting for unfinished tasks. Their records are read again.
  void end_process();

  bool stop_requested = false;

private:
  // The worker for the next call. Raises if process() occupies the consumer.
  worker& prepare_worker();
  nb::object take_record();
  nb::object make_record(const client::received& record);

  worker worker_;
  std::shared_ptr<handover> handover_; // from begin_process() to end_process()
  bool in_callback_ = false;           // worker_ waits for Python, so callback_worker_ may use the state
  worker callback_worker_;
  std::shared_ptr<task_table> tasks_ = std::make_shared<task_table>();
  uint64_t last_task_ = 0;
  std::shared_ptr<state> state_ = std::make_shared<state>();
  nb::object record_type_ = python_type("Record");
  // Of the last record: the next one often has the same.
  std::string topic_;
  int64_t timestamp_ms_ = 0;
  nb::object topic_object_, timestamp_object_;
};

void bind_process(nb::module_& module, nb::class_<consumer_binding>& type);

} // namespace pessoa::python
