// The consumer's process(). It occupies the worker from begin_process() until it returns.
#include "python/native/consumer_binding.hpp"

namespace pessoa::python {

namespace {

// The task itself stays in the consumer's table, so that end_process() can give up those that the program still holds.
class task_binding {
public:
  task_binding(std::shared_ptr<task_table> table, uint64_t number)
      : table_(std::move(table)), number_(number) {}
  task_binding(task_binding&&) = default;
  ~task_binding() {
    if (table_) table_->erase(number_);
  }

  void done() {
    if (const auto entry = table_->extract(number_)) entry.mapped().done();
  }

private:
  std::shared_ptr<task_table> table_;
  uint64_t number_;
};

} // namespace

future consumer_binding::begin_process(size_t credit) {
  auto channel = std::make_shared<handover>();
  auto ended = submit([credit, channel](client::consumer& reader, state& own) -> client::result<void> {
    // The rest of a batch is read again, now as tasks.
    for (const auto& [at, first] : own.cursor.offsets_from(own.cursor.next))
      if (auto sought = reader.seek(at, first); !sought) return sought;
    own.cursor.reset({});
    if (auto failure = std::exchange(own.failure, {})) return *failure;
    own.unplaced.reset();
    own.processing = channel;
    auto outcome =
        reader.process(credit, [&](client::consumer::task task) { channel->offer(std::move(task)); });
    own.processing = nullptr;
    return outcome;
  });
  ended.state->watch([channel] { channel->close(); });
  handover_ = std::move(channel);
  return ended;
}

future consumer_binding::request_arrival() {
  worker_.check_process();
  if (!handover_) raise_error({ec::shutting_down, "the consumer was closed"});
  return handover_->arrival();
}

nb::object consumer_binding::take_request() {
  auto request = handover_ ? handover_->take() : std::nullopt;
  if (!request) return nb::none();
  in_callback_ = true;
  if (const auto* at = std::get_if<client::topic_partition>(&*request)) return to_python(*at);
  auto& task = std::get<client::consumer::task>(*request);
  auto record = make_record(*task);
  tasks_->emplace(++last_task_, std::move(task));
  return nb::make_tuple(std::move(record), task_binding{tasks_, last_task_});
}

void consumer_binding::release_worker(void (handover::*release)()) {
  worker_.check_process();
  in_callback_ = false;
  if (!handover_) return;
  if (callback_worker_.idle()) return ((*handover_).*release)();
  // An interrupted call of the callback still uses the consumer.
  callback_worker_.submit([channel = handover_, release] {
    ((*channel).*release)();
    return client::result<void>{};
  });
}

void consumer_binding::end_process() {
  interrupt();
  tasks_->clear();
  release_worker(&handover::close);
  handover_ = nullptr;
}

void bind_process(nb::module_& module, nb::class_<consumer_binding>& type) {
  nb::class_<task_binding>{module, "Task"}.def("done", &task_binding::done);
  type.def("begin_process", &consumer_binding::begin_process)
      .def("request_arrival", &consumer_binding::request_arrival)
      .def("take_request", &consumer_binding::take_request)
      .def("finish_request", [](consumer_binding& self) { self.release_worker(&handover::resume); })
      .def("end_process", &consumer_binding::end_process);
}

} // namespace pessoa::python
