// A topic's lookups and conditional appends for Python.
#include "python/native/bindings.hpp"
#include "python/native/borrowed_record.hpp"

#include <nanobind/stl/optional.h>
#include <nanobind/stl/string.h>

namespace pessoa::python {

struct keyed_binding {
  connection connected;
  client::keyed_topic topic;
};

static nb::object to_python(const keyed_binding& opened) { return nb::cast(opened, nb::rv_policy::copy); }

namespace {

std::string key_bytes(nb::handle key) {
  const auto none = nb::none();
  const borrowed_record record{none, key, none, none, none, none, none};
  if (!record.ref.key) throw nb::type_error("key must be bytes or str, not None");
  return std::string{*record.ref.key};
}

// `call` passes a callback to the client, so no thread waits.
template <class T, class Call>
future start_keyed_call(const keyed_binding& on, Call call) {
  value_or_raise(on.connected.process.check());
  auto promise = std::make_shared<promised<T>>();
  call([promise](const client::result<T>& outcome) { promise->set(outcome); });
  return {std::move(promise)};
}

future append_values(const keyed_binding& on, nb::handle key, nb::handle offset, const nb::tuple& values,
                     nb::handle headers) {
  // Python's bool is an int, so the result of a test such as `record is not None` would pass for offset 1.
  std::optional<int64_t> expected;
  if (nb::isinstance<nb::bool_>(offset) || !nb::try_cast(offset, expected))
    throw nb::type_error("expected must be the offset of the key's newest record, or None");
  const auto none = nb::none();
  std::vector<client::record> records;
  for (const auto value : values)
    records.push_back(borrowed_record{value, none, headers, none, none, none, none}.copy());
  return start_keyed_call<client::delivery>(on, [&](auto done) {
    on.topic.append_if(key_bytes(key), expected, std::move(records), std::move(done));
  });
}

} // namespace

void bind_keyed_topic(nb::module_& module, nb::class_<connection>& type) {
  using self = keyed_binding;
  const auto any = nb::arg().none();
  type.def("keyed_topic", [](const connection& c, const std::string& name) {
    return c.submit([c, name]() -> client::result<self> {
      PESSOA_TRY(auto topic, client::keyed_topic::open(c.cluster, name));
      return self{c, std::move(topic)};
    });
  });
  nb::class_<self>(module, "KeyedTopic")
      .def(
          "get",
          [](const self& on, nb::handle key) {
            return start_keyed_call<std::optional<client::keyed_record>>(
                on, [&](auto done) { on.topic.get(key_bytes(key), std::move(done)); });
          },
          any)
      .def("get_many",
           [](const self& on, const nb::list& given) {
             std::vector<std::string> keys;
             for (const auto key : given)
               keys.push_back(key_bytes(key));
             return on.connected.submit(
                 [topic = on.topic, keys = std::move(keys)] { return topic.get_many(keys); });
           })
      .def(
          "history",
          [](const self& on, nb::handle key, int64_t from, size_t limit) {
            return on.connected.submit([topic = on.topic, key = key_bytes(key), from, limit] {
              return topic.history(key, from, limit);
            });
          },
          any, nb::arg(), nb::arg())
      .def("append_if", &append_values, any, any, nb::arg(), any);
}

} // namespace pessoa::python
