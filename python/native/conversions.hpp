// The client's values as Python objects, and back. All functions need the GIL.
#pragma once

#include "pessoa/access.hpp"
#include "pessoa/client.hpp"
#include "pessoa/dead_jobs.hpp"
#include "pessoa/keyed_topic.hpp"

#include <nanobind/nanobind.h>
#include <nanobind/stl/map.h>
#include <nanobind/stl/optional.h>
#include <nanobind/stl/pair.h>
#include <nanobind/stl/string.h>
#include <nanobind/stl/string_view.h>
#include <nanobind/stl/vector.h>

#include <type_traits>

namespace pessoa::python {

namespace nb = nanobind;

using setting_map = std::map<std::string, std::string>;
using partition_name = std::pair<std::string, int32_t>;
using offset_map = std::map<partition_name, int64_t>;

// Raises pessoa.Error.
[[noreturn]] void raise_error(const client::error& why);

template <class T>
T value_or_raise(client::result<T> outcome) {
  if (!outcome) raise_error(outcome.error());
  return std::move(outcome).value();
}

client::settings to_settings(const setting_map& entries);
client::topic_partition to_partition(const partition_name& name);
std::vector<client::topic_partition> to_partitions(const std::vector<partition_name>& names);
std::map<client::topic_partition, int64_t> to_offsets(const offset_map& offsets);
// Raises ValueError for a negative time and for NaN.
std::chrono::milliseconds to_timeout(double seconds);

// Takes the result of a function of the C API, and raises its error.
inline nb::object steal_or_raise(PyObject* made) {
  if (made == nullptr) nb::raise_python_error();
  return nb::steal(made);
}
inline nb::object optional_bytes(std::optional<std::string_view> data) {
  if (!data) return nb::none();
  return steal_or_raise(PyBytes_FromStringAndSize(data->data(), static_cast<Py_ssize_t>(data->size())));
}
// A class of the module pessoa.types.
nb::object python_type(const char* name);

// Bytes that are not UTF-8 become U+FFFD.
nb::object to_python(std::string_view text);
nb::object to_python(const client::error& why);
nb::object to_python(const client::topic_partition& at);
nb::object to_python(const client::received& record);
nb::object to_python(const client::delivery& stored);
nb::object to_python(const client::keyed_record& record);
nb::object to_python(const client::history_page& page);
nb::object to_python(const client::offset_range& range);
nb::object to_python(const client::omission& left_out);
nb::object to_python(const client::offset_gap& gap);
nb::object to_python(const client::producer::statistics& counts);
nb::object to_python(const client::node_info& node);
nb::object to_python(const client::cluster_info& cluster);
nb::object to_python(const client::cluster_health& health);
nb::object to_python(const client::partition_info& partition);
nb::object to_python(const client::topic_origin& origin);
nb::object to_python(const client::topic_info& topic);
nb::object to_python(const client::partition_description& partition);
nb::object to_python(const client::topic_description& topic);
nb::object to_python(const client::published_columns& columns);
nb::object to_python(const client::group_info& group);
nb::object to_python(const client::group_member& member);
nb::object to_python(const client::group_description& group);
nb::object to_python(const client::job_counts& counts);
nb::object to_python(const client::queue_counts& counts);
nb::object to_python(const client::queue_partition_description& partition);
nb::object to_python(const client::queue_description& queue);
nb::object to_python(const client::expired_letter& letter);
nb::object to_python(const client::retry_report& report);
nb::object to_python(const client::dead_job& job);
nb::object to_python(const client::dead_job_page& page);
nb::object to_python(const client::transaction_info& transaction);
nb::object to_python(const client::decision& decision);
nb::object to_python(const client::move_info& move);
nb::object to_python(const client::removal_info& removal);
nb::object to_python(const client::load_move& move);
nb::object to_python(const client::move_report& report);
nb::object to_python(const client::load_info& load);
nb::object to_python(const client::node_load& node);
nb::object to_python(const client::topic_load& topic);
nb::object to_python(const client::partition_load& partition);
nb::object to_python(const client::cluster_load& load);
nb::object to_python(const client::bucket_lack& lack);
nb::object to_python(const client::bucket_node& node);
nb::object to_python(const client::bucket_partition& partition);
nb::object to_python(const client::bucket_status& status);
nb::object to_python(const client::partition_verification& verified);
nb::object to_python(const client::remaining_copy& copy);
nb::object to_python(const client::topic_compaction& done);
nb::object to_python(const client::node_event& event);
nb::object to_python(const client::event_position& position);
nb::object to_python(const client::event_page& page);
nb::object to_python(const client::actor_info& actor);
nb::object to_python(const client::user_info& user);
nb::object to_python(const client::acl_rule& rule);
nb::object to_python(const client::access_verdict& verdict);
nb::object to_python(const client::quota_info& quota);
nb::object to_python(const setting_map& entries);

template <class T>
requires std::is_arithmetic_v<T> nb::object to_python(T number) { return nb::cast(number); }

template <class T>
nb::object to_python(const std::optional<T>& value) {
  return value ? to_python(*value) : nb::none();
}

template <class T>
nb::object to_python(const std::vector<T>& values) {
  nb::list out;
  for (const auto& value : values)
    out.append(to_python(value));
  return out;
}

} // namespace pessoa::python
