#include "python/native/consumer_binding.hpp"

#include "client/consumer_state.hpp"

#include <span>

namespace pessoa::python {

void batch_cursor::reset(client::records fetched) {
  batch = std::make_shared<const client::records>(std::move(fetched));
  entries.clear();
  for (const auto& record : *batch)
    entries.push_back(&record);
  confirmed = next = 0;
}

client::consumer::backlog::offsets batch_cursor::offsets_from(size_t index) const {
  client::consumer::backlog::offsets out;
  for (; index < entries.size(); ++index) {
    const auto& record = *entries[index];
    out.try_emplace({std::string{record.topic}, record.partition}, record.offset);
  }
  return out;
}

void batch_cursor::drop(const client::topic_partition& at, size_t index) {
  for (auto i = entries.size(); i-- > index;) {
    if (entries[i]->partition != at.partition || entries[i]->topic != at.topic) continue;
    entries[i] = nullptr;
    if (i < next) --next;
    if (i < confirmed) --confirmed;
  }
  std::erase(entries, nullptr);
}

namespace {

using client::consumer;
using client::topic_partition;
using consumer_state = consumer_binding::state;
using partition_names = std::vector<partition_name>;

client::result<void> assign_topics(consumer& reader, const client::cluster& cluster,
                                   const std::vector<std::string>& topics) {
  std::vector<topic_partition> partitions;
  for (const auto& name : topics) {
    const auto topic = cluster.topic(name);
    if (!topic) return topic.error();
    for (const auto& partition : topic->partitions)
      partitions.push_back({name, partition.index});
  }
  return reader.assign(std::move(partitions));
}

// Rebalances take effect in poll(), which is called only after the whole batch is confirmed.
void fetch_batch(consumer_state& own, std::chrono::milliseconds timeout, bool is_bounded) {
  if (own.failure || own.unplaced || own.cursor.confirmed < own.cursor.entries.size()) return;
  auto fetched = own.handle->internals()->poll(timeout, is_bounded);
  if (own.unplaced) return;
  own.beginnings.clear();
  if (fetched)
    own.cursor.reset(std::move(*fetched));
  else
    own.failure = fetched.error();
}

// The client asks for all new partitions again after an error. So a poll ends at the first one that has no answer yet, and
// the next poll gets further. process() must not end, and waits for the answer instead.
client::result<int64_t> find_beginning(consumer_state& own, const topic_partition& at) {
  if (own.processing) own.processing->offer(at);
  if (const auto found = own.beginnings.find(at); found != own.beginnings.end()) {
    const auto offset = found->second;
    if (own.processing) own.beginnings.erase(found);
    return offset;
  }
  if (!own.processing) own.unplaced = at;
  return {ec::invalid_argument,
          "the function given to begin_at() has not answered for " + client::to_string(at)};
}

consumer::backlog::offsets unprocessed_offsets(const consumer_state& own) {
  auto out = own.cursor.offsets_from(own.cursor.confirmed);
  for (const auto& [at, offset] : own.backlog) {
    auto& first = out.try_emplace(at, offset).first->second;
    first = std::min(first, offset);
  }
  return out;
}

consumer::backlog::offsets release_partitions(consumer_state& own,
                                              const std::vector<topic_partition>& partitions) {
  auto out = unprocessed_offsets(own);
  for (const auto& at : partitions) {
    own.cursor.drop(at);
    own.backlog.erase(at);
  }
  return out;
}

} // namespace

consumer_binding::consumer_binding(const connection& connected, const setting_map& settings,
                                   std::vector<std::string> topics, std::optional<std::string> pattern) {
  value_or_raise(connected.process.check());
  auto merged = connected.cluster.settings();
  value_or_raise(merged.set_all(settings));
  worker_.submit([=, cluster = connected.cluster, own = state_]() -> client::result<void> {
    own->handle = consumer::create(cluster, merged);
    if (!own->handle) return {};
    auto& reader = *own->handle;
    reader.set_backlog(
        {[&kept = *own] { return unprocessed_offsets(kept); },
         [&kept = *own](const auto& partitions) { return release_partitions(kept, partitions); }});
    reader.on_gap(
        [&kept = *own](const client::offset_gap& gap) {
          const std::lock_guard lock{kept.gaps_mutex};
          kept.gaps.push_back(gap);
        },
        false);
    client::result<void> reading;
    if (pattern)
      reading = reader.subscribe_matching(*pattern);
    else if (merged.get("group.id")->empty())
      reading = assign_topics(reader, cluster, topics);
    else if (!topics.empty())
      reading = reader.subscribe(topics);
    if (!reading) own->handle = reading.error();
    own->created = reading.ok();
    return {};
  });
}

void consumer_binding::interrupt() {
  worker_.check_process();
  ++state_->interruptions;
  if (state_->created) state_->handle->stop();
}

worker& consumer_binding::prepare_worker() {
  worker_.check_process();
  if (in_callback_) return callback_worker_;
  if (handover_)
    raise_error(
        {ec::invalid_argument,
         "process() is running: call the consumer from the function that takes the tasks, or after stop()"});
  interrupt();
  return worker_;
}

std::optional<client::topic_partition> consumer_binding::unplaced() const {
  return worker_.idle() ? state_->unplaced : std::nullopt;
}

std::vector<client::offset_gap> consumer_binding::take_gaps() {
  worker_.check_process();
  const std::lock_guard lock{state_->gaps_mutex};
  return std::exchange(state_->gaps, {});
}

bool consumer_binding::begin() {
  worker_.check_process();
  if (!worker_.idle()) return false;
  auto& cursor = state_->cursor;
  // An iterator cannot tell a break from an exception, so the record at which a loop was left comes again.
  if (cursor.in_loop)
    cursor.next = cursor.confirmed;
  else
    cursor.confirm();
  return true;
}

bool consumer_binding::fill(bool is_bounded) {
  worker_.check_process();
  if (!worker_.idle()) return false;
  if (!state_->handle) raise_error(state_->handle.error());
  auto& cursor = state_->cursor;
  cursor.confirm();
  fetch_batch(*state_, {}, is_bounded);
  if (const auto failure = std::exchange(state_->failure, {})) raise_error(*failure);
  return cursor.next < cursor.entries.size();
}

bool consumer_binding::is_at_ends() const {
  const auto& own = *state_;
  return worker_.idle() && own.handle && !own.failure && own.cursor.next == own.cursor.entries.size()
         && own.handle->internals()->is_at_ends();
}

future consumer_binding::wait(double timeout, bool is_bounded) {
  // The client forgets a stop() that comes just before its poll() begins. This bounds the delay of that race.
  constexpr std::chrono::milliseconds wait_max{500};
  return submit([limit = std::min(to_timeout(timeout), wait_max), is_bounded,
                 expected = state_->interruptions + 1](consumer&, state& own) -> client::result<void> {
    if (own.interruptions == expected) fetch_batch(own, limit, is_bounded);
    return {};
  });
}

future consumer_binding::note_ends() {
  return submit([expected = state_->interruptions + 1](consumer& reader, state& own) {
    return reader.internals()->note_ends([&own, expected] { return own.interruptions != expected; });
  });
}

nb::object consumer_binding::next_record() {
  worker_.check_process();
  if (!worker_.idle()) return {};
  auto& cursor = state_->cursor;
  cursor.confirm();
  cursor.in_loop = true;
  return stop_requested ? nb::object{} : take_record();
}

nb::list consumer_binding::take_batch() {
  nb::list out;
  while (worker_.idle()) {
    state_->cursor.in_loop = false;
    const auto record = take_record();
    if (!record.is_valid()) break;
    out.append(record);
  }
  return out;
}

nb::object consumer_binding::take_record() {
  auto& cursor = state_->cursor;
  if (cursor.next == cursor.entries.size()) return {};
  const auto& record = *cursor.entries[cursor.next++];
  // Allocating the headers' tuples can run finalizers, and with them a thread that replaces the batch.
  const auto batch = record.headers.empty() ? nullptr : cursor.batch;
  return make_record(record);
}

namespace {

// Takes the fields. It bypasses the type's constructor, which is written in Python, and costs more than all
// the rest of a record.
nb::object make_named_tuple(PyTypeObject* type, std::span<nb::object> fields) {
  // A tuple caches its hash, which tp_alloc would leave at 0.
  static const auto new_tuple = reinterpret_cast<newfunc>(PyType_GetSlot(&PyTuple_Type, Py_tp_new));
  const auto plain = steal_or_raise(PyTuple_New(std::ssize(fields)));
  for (Py_ssize_t i = 0; auto& field : fields)
    PyTuple_SetItem(plain.ptr(), i++, field.release().ptr());
  return steal_or_raise(new_tuple(type, nb::make_tuple(plain).ptr(), nullptr));
}

} // namespace

nb::object consumer_binding::make_record(const client::received& record) {
  if (!topic_object_.is_valid() || topic_ != record.topic) {
    topic_object_ = to_python(record.topic);
    topic_ = record.topic;
  }
  if (!timestamp_object_.is_valid() || timestamp_ms_ != record.timestamp_ms) {
    timestamp_object_ = steal_or_raise(PyLong_FromLongLong(record.timestamp_ms));
    timestamp_ms_ = record.timestamp_ms;
  }
  auto topic = topic_object_, timestamp = timestamp_object_;
  auto headers = steal_or_raise(PyTuple_New(std::ssize(record.headers)));
  for (Py_ssize_t i = 0; const auto& header : record.headers) {
    auto pair = nb::make_tuple(to_python(header.key), optional_bytes(header.value));
    PyTuple_SetItem(headers.ptr(), i++, pair.release().ptr());
  }
  nb::object fields[] = {std::move(topic),
                         steal_or_raise(PyLong_FromLong(record.partition)),
                         steal_or_raise(PyLong_FromLongLong(record.offset)),
                         std::move(timestamp),
                         optional_bytes(record.key),
                         optional_bytes(record.value),
                         std::move(headers)};
  auto out = make_named_tuple(reinterpret_cast<PyTypeObject*>(record_type_.ptr()), fields);
  PyObject_GC_UnTrack(out.ptr()); // it cannot be part of a cycle
  return out;
}

namespace {

// A slot instead of a method, which would end each batch with a C++ exception.
PyObject* iterate_consumer(PyObject* self) {
  try {
    return nb::inst_ptr<consumer_binding>(self)->next_record().release().ptr();
  } catch (nb::python_error& e) {
    e.restore();
  } catch (const std::bad_alloc&) {
    PyErr_NoMemory();
  }
  return nullptr;
}

// Calls `seek` for each partition, or for all assigned ones, and drops their fetched records.
template <class Seek>
future seek_each(consumer_binding& self, const std::optional<partition_names>& names, Seek seek) {
  return self.submit([=](consumer& reader, consumer_state& own) -> client::result<void> {
    for (const auto& at : names ? to_partitions(*names) : reader.assignment()) {
      if (auto sought = seek(reader, at); !sought) return sought;
      own.cursor.drop(at);
    }
    return {};
  });
}

future assign_partitions(consumer_binding& self, const partition_names& names) {
  return self.submit([wanted = to_partitions(names)](consumer& reader, consumer_state& own) {
    auto assigned = reader.assign(wanted);
    for (const auto& [at, first] : own.cursor.offsets_from(0))
      if (assigned && std::ranges::find(wanted, at) == wanted.end()) own.cursor.drop(at);
    return assigned;
  });
}

future pause_partitions(consumer_binding& self, const partition_names& names) {
  return self.submit([paused = to_partitions(names)](consumer& reader, consumer_state& own) {
    auto outcome = reader.pause(paused);
    for (const auto& [at, first] : own.cursor.offsets_from(own.cursor.next))
      if (outcome && std::ranges::find(paused, at) != paused.end() && reader.seek(at, first))
        own.cursor.drop(at, own.cursor.next);
    return outcome;
  });
}

future find_positions(consumer_binding& self, const partition_names& names) {
  return self.submit([asked = to_partitions(names)](
                         consumer& reader, consumer_state& own) -> client::result<std::vector<int64_t>> {
    const auto fetched = own.cursor.offsets_from(own.cursor.next);
    std::vector<int64_t> out;
    for (const auto& at : asked) {
      const auto position = fetched.contains(at) ? fetched.at(at) : reader.position(at);
      if (!position) return position.error();
      out.push_back(*position);
    }
    return out;
  });
}

future leave_group(consumer_binding& self, double timeout, bool confirm_poll) {
  return self.submit([=, limit = to_timeout(timeout)](consumer& reader, consumer_state& own) {
    if (confirm_poll && !own.cursor.in_loop) own.cursor.confirm();
    auto left = reader.drain(limit);
    own.cursor.reset({});
    return left;
  });
}

future stay_in_group(consumer_binding& self) {
  return self.submit([](consumer& reader, consumer_state& own) -> client::result<void> {
    if (!own.cursor.in_loop) own.cursor.confirm();
    if (own.unplaced) return {};
    auto kept = reader.keep_alive();
    if (own.unplaced) return {};
    own.beginnings.clear();
    return kept;
  });
}

// The binding of a method that takes nothing and cannot fail.
template <class Method>
auto consumer_fact(Method method) {
  return [method](consumer_binding& self) {
    return self.submit([method](consumer& reader, auto&) { return client::result{(reader.*method)()}; });
  };
}

void bind_membership(nb::class_<consumer_binding>& type) {
  type.def("subscribe_matching",
           [](consumer_binding& self, const std::string& pattern) {
             return self.submit([=](consumer& reader, auto&) { return reader.subscribe_matching(pattern); });
           })
      .def("in_group", consumer_fact(&consumer::in_group))
      .def("member_id", consumer_fact(&consumer::member_id))
      .def("keep_alive", &stay_in_group)
      .def("set_backlog",
           [](consumer_binding& self, const offset_map& offsets) {
             return self.submit([backlog = to_offsets(offsets)](consumer&, consumer_state& own) {
               own.backlog = backlog;
               return client::result<void>{};
             });
           })
      .def("ask_for_beginnings",
           [](consumer_binding& self) {
             return self.submit([](consumer& reader, consumer_state& own) {
               reader.begin_at([&own](const topic_partition& at) { return find_beginning(own, at); });
               return client::result<void>{};
             });
           })
      .def("unplaced", [](const consumer_binding& self) { return to_python(self.unplaced()); })
      .def("set_beginning", [](consumer_binding& self, const partition_name& name, int64_t offset) {
        return self.submit([=](consumer&, consumer_state& own) {
          own.beginnings[to_partition(name)] = offset;
          own.unplaced.reset();
          return client::result<void>{};
        });
      });
}

void bind_positions(nb::class_<consumer_binding>& type) {
  using chosen = const std::optional<partition_names>&;
  type.def("seek",
           [](consumer_binding& self, const partition_name& name, int64_t offset) {
             return seek_each(self, partition_names{name},
                              [=](consumer& reader, auto& at) { return reader.seek(at, offset); });
           })
      .def("seek_to_start",
           [](consumer_binding& self, chosen names) {
             return seek_each(self, names,
                              [](consumer& reader, auto& at) { return reader.seek_to_start(at); });
           })
      .def("seek_to_end",
           [](consumer_binding& self, chosen names) {
             return seek_each(self, names, [](consumer& reader, auto& at) { return reader.seek_to_end(at); });
           })
      .def("seek_to_time",
           [](consumer_binding& self, int64_t ms, chosen names) {
             return seek_each(self, names,
                              [=](consumer& reader, auto& at) { return reader.seek_to_time(at, ms); });
           })
      .def("positions", &find_positions)
      .def("offsets_at_time",
           [](consumer_binding& self, const partition_names& names, int64_t ms) {
             return self.submit(
                 [=](consumer& reader, auto&) { return reader.offsets_at_time(to_partitions(names), ms); });
           })
      .def("offsets", [](consumer_binding& self, const partition_names& names) {
        return self.submit([=](consumer& reader, auto&) { return reader.offsets_of(to_partitions(names)); });
      });
}

void bind_assignment(nb::class_<consumer_binding>& type) {
  type.def("assign", &assign_partitions)
      .def("assignment", consumer_fact(&consumer::assignment))
      .def("subscribe",
           [](consumer_binding& self, const std::vector<std::string>& topics) {
             return self.submit([=](consumer& reader, auto&) { return reader.subscribe(topics); });
           })
      .def("pause", &pause_partitions)
      .def("resume", [](consumer_binding& self, const partition_names& names) {
        return self.submit([=](consumer& reader, auto&) { return reader.resume(to_partitions(names)); });
      });
}

} // namespace

void bind_consumer(nb::module_& module) {
  static const PyType_Slot slots[] = {{Py_tp_iter, reinterpret_cast<void*>(&PyObject_SelfIter)},
                                      {Py_tp_iternext, reinterpret_cast<void*>(&iterate_consumer)},
                                      {0, nullptr}};
  nb::class_<consumer_binding> type{module, "Consumer", nb::type_slots(slots)};
  type.def(nb::init<const connection&, const setting_map&, std::vector<std::string>,
                    std::optional<std::string>>())
      .def_rw("stop_requested", &consumer_binding::stop_requested)
      .def("interrupt", &consumer_binding::interrupt)
      .def("begin", &consumer_binding::begin)
      .def("take_batch", &consumer_binding::take_batch)
      .def("fill", &consumer_binding::fill)
      .def("wait", &consumer_binding::wait)
      .def("is_at_ends", &consumer_binding::is_at_ends)
      .def("note_ends", &consumer_binding::note_ends)
      .def("omissions",
           [](consumer_binding& self) {
             return self.submit([](consumer& reader, auto&) { return client::result{reader.omissions()}; });
           })
      .def("ready",
           [](consumer_binding& self) {
             return self.submit([](auto&, auto&) { return client::result<void>{}; });
           })
      .def("commit",
           [](consumer_binding& self) {
             return self.submit([](consumer& reader, consumer_state& own) {
               own.cursor.confirm();
               return reader.commit();
             });
           })
      .def("rewind",
           [](consumer_binding& self) {
             return self.submit([](consumer& reader, consumer_state& own) {
               auto rewound = reader.rewind();
               if (rewound) {
                 own.cursor.reset({});
                 own.backlog.clear();
               }
               return rewound;
             });
           })
      .def("take_gaps", [](consumer_binding& self) { return to_python(self.take_gaps()); })
      .def("troubles", consumer_fact(&consumer::troubles))
      .def("drain", &leave_group);
  bind_assignment(type);
  bind_membership(type);
  bind_positions(type);
  bind_process(module, type);
}

} // namespace pessoa::python
