#include "python/native/bindings.hpp"

namespace pessoa::python {

namespace {

using client::admin;
using client::queue_admin;
using node_ids = std::vector<int32_t>;

template <class Method, class... Arguments>
future call_admin(const connection& connected, Method method, Arguments... arguments) {
  return connected.submit([=, of = admin{connected.cluster}] { return (of.*method)(arguments...); });
}

// The binding of a method whose arguments Python passes as they are.
template <class... Arguments, class Method>
auto admin_method(Method method) {
  return [method](const connection& connected, Arguments... arguments) {
    return call_admin(connected, method, arguments...);
  };
}

// The binding of a method whose only argument is a partition.
template <class Method>
auto partition_method(Method method) {
  return [method](const connection& connected, const partition_name& at) {
    return call_admin(connected, method, to_partition(at));
  };
}

void bind_topics(nb::class_<connection>& type) {
  using count = std::optional<int32_t>;
  type.def(
          "create_topic",
          [](const connection& c, std::string name, count partitions, count replicas, setting_map config) {
            return call_admin(c, &admin::create_topic, client::new_topic{name, partitions, replicas, config});
          })
      .def("alter_topic",
           [](const connection& c, std::string name, count partitions, count replicas, setting_map config) {
             return call_admin(c, &admin::alter_topic,
                               client::topic_change{name, partitions, config, replicas});
           })
      .def("delete_topic", admin_method<std::string>(&admin::delete_topic))
      .def("describe_topic", admin_method<std::string>(&admin::describe_topic))
      .def("topic",
           [](const connection& c, const std::string& name) {
             return c.submit([name, of = c.cluster] { return of.topic(name); });
           })
      .def("columns", admin_method<std::string>(&admin::columns))
      .def("publish_columns",
           [](const connection& c, std::string topic, std::string publisher, std::string json,
              std::string owner, bool replace) {
             return call_admin(c, &admin::publish_columns, topic,
                               client::published_columns{publisher, json, owner}, replace);
           })
      .def("set_owner", admin_method<std::string, std::string>(&admin::set_owner))
      .def("set_committed_only", admin_method<std::string, bool>(&admin::set_committed_only))
      .def("list_topics", admin_method(&admin::list_topics))
      .def("compact_topic",
           [](const connection& c, const std::string& topic, double patience) {
             return call_admin(c, &admin::compact_topic, topic, to_timeout(patience));
           })
      .def("delete_records",
           [](const connection& c, const partition_name& at, std::optional<int64_t> before) {
             return call_admin(c, &admin::delete_records, to_partition(at), before);
           });
}

void bind_groups_and_transactions(nb::class_<connection>& type) {
  type.def("list_groups", admin_method(&admin::list_groups))
      .def("describe_group", admin_method<std::string>(&admin::describe_group))
      .def("delete_group", admin_method<std::string>(&admin::delete_group))
      .def("delete_group_offsets", admin_method<std::string, std::string>(&admin::delete_group_offsets))
      .def("seek_group",
           [](const connection& c, std::string group, const offset_map& offsets) {
             return call_admin(c, &admin::seek_group, group, to_offsets(offsets));
           })
      .def("list_transactions", admin_method(&admin::list_transactions))
      .def("describe_transaction", admin_method<std::string>(&admin::describe_transaction))
      .def("abort_transaction", admin_method<std::string>(&admin::abort_transaction));
}

template <class Method, class... Arguments>
future call_queue_admin(const connection& connected, Method method, Arguments... arguments) {
  return connected.submit([=, of = queue_admin{connected.cluster}] { return (of.*method)(arguments...); });
}

void bind_queues(nb::class_<connection>& type) {
  using names = std::vector<std::string>;
  type.def("create_queue",
           [](const connection& c, std::string name, names topics, setting_map config) {
             return call_queue_admin(c, &queue_admin::create, client::new_queue{name, topics, config});
           })
      .def("list_queues", [](const connection& c) { return call_queue_admin(c, &queue_admin::list); })
      .def("describe_queue",
           [](const connection& c, std::string name) {
             return call_queue_admin(c, &queue_admin::describe, name);
           })
      .def("alter_queue",
           [](const connection& c, std::string name, setting_map config) {
             return call_queue_admin(c, &queue_admin::alter, name, config);
           })
      .def(
          "seek_queue",
          [](const connection& c, std::string name, const offset_map& offsets,
             std::optional<int64_t> due_after_ms) {
            if (!due_after_ms)
              return call_queue_admin(c, &queue_admin::seek, name, to_offsets(offsets),
                                      client::scheduled_jobs::drop);
            return call_queue_admin(c, &queue_admin::seek_keeping_jobs, name, to_offsets(offsets),
                                    *due_after_ms);
          },
          nb::arg(), nb::arg(), nb::arg().none())
      .def("delete_queue",
           [](const connection& c, std::string name, names topics) {
             return call_queue_admin(c, &queue_admin::remove, name, topics);
           })
      .def("list_dead_jobs",
           [](const connection& c, std::string name, int64_t first, size_t limit) {
             return c.submit([=, on = c.cluster] { return client::list_dead_jobs(on, name, first, limit); });
           })
      .def("retry_dead_jobs",
           [](const connection& c, std::string name, std::vector<int64_t> letters, double timeout) {
             const client::retry_options options{to_timeout(timeout)};
             return c.submit(
                 [=, on = c.cluster] { return client::retry_dead_jobs(on, name, letters, options); });
           })
      .def(
          "discard_dead_jobs",
          [](const connection& c, const std::string& name,
             const std::optional<std::vector<int64_t>>& letters) {
            return c.submit([=, on = c.cluster] {
              return letters ? client::discard_dead_jobs(on, name, *letters) : queue_admin{on}.discard(name);
            });
          },
          nb::arg(), nb::arg().none())
      .def("retry_queue", [](const connection& c, std::string name, double timeout) {
        return call_queue_admin(c, &queue_admin::retry, name, client::retry_options{to_timeout(timeout)});
      });
}

void bind_cluster_state(nb::class_<connection>& type) {
  type.def("info", admin_method(&admin::info))
      .def("health", admin_method(&admin::health))
      .def("acknowledge_recovery", admin_method(&admin::acknowledge_recovery))
      .def("verify", partition_method(&admin::verify))
      .def("events",
           [](const connection& c, int32_t node, std::pair<uint64_t, uint64_t> after, double wait) {
             return call_admin(c, &admin::events, node, client::event_position{after.first, after.second},
                               to_timeout(wait));
           })
      .def("actors", admin_method<int32_t>(&admin::actors));
}

void bind_bucket(nb::class_<connection>& type) {
  using client::bucket_admin;
  type.def("bucket_status",
           [](const connection& c, bool survey) {
             return c.submit([survey, of = bucket_admin{c.cluster}] { return of.status(survey); });
           })
      .def(
          "claim_bucket",
          [](const connection& c) { return c.submit([of = bucket_admin{c.cluster}] { return of.claim(); }); })
      .def("purge_bucket", [](const connection& c, const std::string& folder) {
        return c.submit([folder, of = bucket_admin{c.cluster}] { return of.purge(folder); });
      });
}

void bind_nodes(nb::class_<connection>& type) {
  type.def("moves", admin_method(&admin::moves))
      .def("load", admin_method(&admin::load))
      .def("configure_moves",
           [](const connection& c, std::optional<bool> paused, std::optional<uint64_t> bytes_per_second) {
             return call_admin(c, &admin::configure_moves, client::move_settings{paused, bytes_per_second});
           })
      .def("move_partition",
           [](const connection& c, const partition_name& at, node_ids target) {
             return call_admin(c, &admin::move_partition, to_partition(at), target);
           })
      .def("cancel_move", partition_method(&admin::cancel_move))
      .def("unpin", partition_method(&admin::unpin))
      .def("elect_preferred", partition_method(&admin::elect_preferred))
      .def("stop_waiting", partition_method(&admin::stop_waiting))
      .def("elect_unclean",
           [](const connection& c, const partition_name& at, std::optional<int32_t> node, bool validate_only,
              bool from_bucket) {
             return call_admin(c, &admin::elect_unclean, to_partition(at),
                               client::unclean_election{node, validate_only, from_bucket});
           })
      .def("accept_loss", partition_method(&admin::accept_loss))
      .def("can_stop", admin_method<node_ids>(&admin::can_stop))
      .def("drain",
           [](const connection& c, int32_t node, bool force, double keep) {
             return call_admin(c, &admin::drain, node, client::drain_options{force, to_timeout(keep)});
           })
      .def("undrain", admin_method<int32_t>(&admin::undrain))
      .def("remove_nodes", admin_method<node_ids, bool>(&admin::remove_nodes))
      .def("cancel_removal", admin_method<node_ids>(&admin::cancel_removal));
}

} // namespace

void bind_admin(nb::class_<connection>& type) {
  bind_topics(type);
  bind_groups_and_transactions(type);
  bind_queues(type);
  bind_cluster_state(type);
  bind_bucket(type);
  bind_nodes(type);
}

} // namespace pessoa::python
