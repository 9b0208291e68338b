#include "client/settings_file.hpp"
#include "python/native/bindings.hpp"

namespace pessoa::python {

namespace {

setting_map read_settings(const std::string& path) {
  const auto read = [&] {
    const nb::gil_scoped_release others_run; // a pipe may wait for one of them
    return client::read_settings_file(path);
  }();
  if (read) return *read;
  client::error why{client::ec::invalid_config, read.error().message};
  why.hint = "'pessoa user create' prints such a file";
  raise_error(why);
}

future start_connecting(const setting_map& settings) {
  return worker{}.submit([settings = to_settings(settings)]() -> client::result<connection> {
    auto connected = client::cluster::connect(settings);
    if (!connected) return connected.error();
    return connection{std::move(*connected), {}};
  });
}

future start_closing(const connection& connected) {
  return connected.submit([cluster = connected.cluster]() mutable -> client::result<void> {
    cluster.close();
    return {};
  });
}

} // namespace

} // namespace pessoa::python

NB_MODULE(_native, module) {
  using namespace pessoa::python;
  nb::set_leak_warnings(false); // daemon threads keep their objects beyond the interpreter's end
  bind_futures(module);
  nb::class_<connection> type{module, "Connection"};
  type.def_prop_ro("id", [](const connection& connected) { return connected.cluster.id(); })
      .def_prop_ro("inherited", [](const connection& connected) { return connected.process.left(); })
      .def("close", &start_closing);
  bind_access(type);
  bind_admin(type);
  bind_keyed_topic(module, type);
  bind_consumer(module);
  bind_producer(module);
  bind_queue_worker(module);
  module.def("read_settings", &read_settings);
  module.def("connect", &start_connecting);
}
