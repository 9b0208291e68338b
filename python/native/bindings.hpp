// The parts of the module pessoa._native. python/pessoa/_native.pyi describes them for Python.
#pragma once

#include "python/native/worker.hpp"

namespace pessoa::python {

struct connection {
  // Runs a call beside all others.
  template <class Call>
  future submit(Call call) const {
    value_or_raise(process.check());
    return worker{}.submit(std::move(call));
  }

  client::cluster cluster;
  client::home_process process;
};
inline nb::object to_python(connection connected) { return nb::cast(std::move(connected)); }

void bind_access(nb::class_<connection>& type);
void bind_admin(nb::class_<connection>& type);
void bind_keyed_topic(nb::module_& module, nb::class_<connection>& type);
void bind_producer(nb::module_& module);
void bind_consumer(nb::module_& module);
void bind_queue_worker(nb::module_& module);

} // namespace pessoa::python
