// The arguments of a record, as the client takes them. Needs the GIL.
#pragma once

#include "python/native/conversions.hpp"

#include <cmath>

namespace pessoa::python {

// A record that borrows the bytes of Python objects.
class borrowed_record {
public:
  borrowed_record(nb::handle value, nb::handle key, nb::handle headers, nb::handle partition,
                  nb::handle timestamp_ms, nb::handle delay, nb::handle due_ms) {
    ref.value = view_of(value, "value");
    ref.key = view_of(key, "key");
    if (!headers.is_none()) add_headers(headers);
    ref.partition = number_of<int32_t>(partition, "partition must be an int of 32 bits, or None");
    ref.timestamp_ms = number_of<int64_t>(timestamp_ms, "timestamp_ms must be an int of 64 bits, or None");
    ref.due_ms = number_of<int64_t>(due_ms, "due_ms must be an int of 64 bits, or None");
    if (delay.is_none()) return;
    const auto given =
        nb::hasattr(delay, "total_seconds") ? delay.attr("total_seconds")() : nb::borrow(delay);
    const auto seconds = *number_of<double>(given, "delay must be a number of seconds, a timedelta, or None");
    constexpr double seconds_max = 1e12;
    if (std::isnan(seconds) || seconds < 0) throw nb::value_error("delay must be 0 or more");
    ref.delay = std::chrono::ceil<std::chrono::milliseconds>(
        std::chrono::duration<double>{std::min(seconds, seconds_max)});
  }

  [[nodiscard]] client::record copy() const { return client::to_record(ref); }

  static std::string_view text_of(nb::handle text, const char* name) {
    if (!PyUnicode_Check(text.ptr()))
      nb::raise_type_error("%s must be str, not %s", name, nb::inst_name(text).c_str());
    Py_ssize_t size = 0;
    const char* data = PyUnicode_AsUTF8AndSize(text.ptr(), &size);
    if (data == nullptr) throw nb::python_error{};
    return {data, static_cast<size_t>(size)};
  }

  client::record_ref ref;

private:
  template <class T>
  static std::optional<T> number_of(nb::handle given, const char* complaint) {
    if (given.is_none()) return std::nullopt;
    T number{};
    if (!nb::try_cast(given, number)) throw nb::type_error(complaint);
    return number;
  }

  std::optional<std::string_view> view_of(nb::handle given, const char* name) {
    auto* object = given.ptr();
    if (PyBytes_Check(object))
      return std::string_view{PyBytes_AsString(object), static_cast<size_t>(Py_SIZE(object))};
    if (given.is_none()) return std::nullopt;
    if (PyUnicode_Check(object)) return text_of(given, name);
    if (!PyObject_CheckBuffer(object))
      nb::raise_type_error("%s must be bytes, str or None, not %s: serialize it first", name,
                           nb::inst_name(given).c_str());
    return view_of(owners_.emplace_back(steal_or_raise(PyBytes_FromObject(object))), name);
  }

  void add_headers(nb::handle given) {
    const auto pairs = nb::hasattr(given, "items") ? given.attr("items")() : nb::borrow(given);
    for (const auto pair : pairs) {
      if (!(PyTuple_Check(pair.ptr()) || PyList_Check(pair.ptr())) || nb::len(pair) != 2)
        throw nb::type_error("headers must be a mapping, or pairs of name and value");
      const auto name = text_of(owners_.emplace_back(pair[0]), "a header's name");
      headers_.push_back({name, view_of(owners_.emplace_back(pair[1]), "a header's value")});
    }
    ref.headers = headers_;
  }

  std::vector<client::header_ref> headers_;
  std::vector<nb::object> owners_;
};

} // namespace pessoa::python
