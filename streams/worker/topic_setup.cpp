#include "streams/worker/topic_setup.hpp"

#include "client/rpc/admin_calls.hpp"
#include "client/rpc/place_questions.hpp"
#include "client/rpc/producer_engine.hpp"
#include "streams/worker/topology_record.hpp"

namespace pessoa::streams {

namespace {

using client::engine;
using client::known_topic;
using topic_settings = std::map<std::string, std::string>;

constexpr duration setup_pause = std::chrono::milliseconds{20};

topic_settings internal_settings(bool compacted) {
  const auto unlimited = std::to_string(INT64_MAX);
  return {{"cleanup.policy", compacted ? "compact" : "delete"},
          {"retention.ms", "-1"},
          {"retention.bytes", "-1"},
          {"segment.bytes", std::to_string(64 << 20)},
          {"max.message.bytes", std::to_string(16 << 20)},
          {"message.timestamp.type", "CreateTime"},
          {"message.timestamp.before.max.ms", unlimited},
          {"message.timestamp.after.max.ms", unlimited}};
}

struct ensured_topic {
  known_topic topic;
  bool created = false;
};

routine<ensured_topic> ensure_topic(cluster_access& cluster, client::new_topic wanted) {
  for (bool created = false;;) {
    PESSOA_AWAIT(auto found, find_topic(cluster, wanted.name));
    if (found) co_return ensured_topic{std::move(*found), created};
    if (found.error().code != ec::unknown_topic) co_return found.error();
    PESSOA_AWAIT(const auto made, cluster.call<client::topic_info>(
                                      [wanted](engine& core) { return client::create_topic(core, wanted); }));
    if (!made && made.error().code != ec::topic_exists) co_return made.error();
    created = created || made.ok();
    if (!made) PESSOA_AWAIT_CHECK(cluster.sleep(setup_pause));
  }
}

routine<topology_record> read_record(cluster_access& cluster, known_topic topic) {
  const client::topic_partition at{topic.info.name, 0};
  PESSOA_AWAIT_TRY(const auto ends, cluster.call<std::vector<client::place_found>>([at](engine& core) {
    return client::find_places(core, {{at, client::at_end{}}});
  }));
  topology_record recorded;
  partition_reader reader{cluster, at, topic.id, -1};
  for (int64_t position = 0; position < ends.front().offset.value_or(0);) {
    PESSOA_CO_TRY(const auto slice, reader.read());
    for (const auto& record : slice.records)
      PESSOA_CO_CHECK(recorded.apply(record));
    position = slice.position.value_or(0);
    PESSOA_AWAIT_CHECK(cluster.yield(slice.records.empty() ? setup_pause : duration::zero()));
  }
  co_return recorded;
}

routine<void> write_records(cluster_access& cluster, std::string topic, std::vector<client::record> records) {
  if (records.empty()) co_return result<void>{};
  const attached<client::producer_engine> producer{
      cluster.core(), std::make_shared<client::producer_engine>(cluster.core(), cluster.config())};
  PESSOA_AWAIT_CHECK(cluster.call<bool>([records = producer.shared()](engine&) {
    auto pair = kj::newPromiseAndFulfiller<result<bool>>();
    records->start(
        [started = std::make_shared<decltype(pair.fulfiller)>(kj::mv(pair.fulfiller))](
            const result<void>& done) { (*started)->fulfill(done ? result<bool>{true} : done.error()); });
    return kj::mv(pair.promise);
  }));
  for (size_t next = 0; next < records.size();) {
    client::record_ref record;
    record.key = records[next].key;
    record.value = records[next].value;
    record.partition = records[next].partition;
    const auto taken = producer->append(topic, record, {});
    if (!taken && taken.error().code != ec::overloaded) co_return taken.error();
    if (taken) ++next;
    if (!taken) PESSOA_AWAIT_CHECK(cluster.yield(setup_pause));
  }
  for (auto marks = producer->flush(); !client::producer_engine::all_told(marks);)
    PESSOA_AWAIT_CHECK(cluster.yield(setup_pause));
  const auto failed = producer->take_first_error();
  co_return failed ? *failed : result<void>{};
}

class topic_preparation {
public:
  topic_preparation(cluster_access& cluster, const plan& of, const settings& options)
      : cluster_(cluster), plan_(of), options_(options) {}

  routine<topic_layout> run() {
    PESSOA_AWAIT_TRY(const auto partitions, find_inputs());
    PESSOA_CO_TRY(layout_.task_counts, count_tasks(plan_, partitions));
    const auto record_topic = topology_topic(plan_.application());
    PESSOA_AWAIT_TRY(const auto home, ensure_topic(cluster_, internal_topic(record_topic, 1, true)));
    PESSOA_AWAIT_TRY(recorded_, read_record(cluster_, home.topic));
    wanted_ = topology_record::of(plan_, layout_.task_counts);
    PESSOA_CO_CHECK(recorded_.check_successor(wanted_, plan_));
    for (const auto& part : plan_.names) {
      if (part.repartitions)
        PESSOA_AWAIT_CHECK(ensure_internal(part, plan_.graph.repartition_topic(part.name), false));
      if (part.has_changelog)
        PESSOA_AWAIT_CHECK(ensure_internal(part, changelog_topic(plan_.application(), part.name), true));
    }
    PESSOA_AWAIT_CHECK(ensure_outputs());
    PESSOA_AWAIT_CHECK(delete_forgotten());
    PESSOA_AWAIT_CHECK(write_records(cluster_, record_topic, recorded_.changes_to(wanted_)));
    report_new_names();
    co_return layout_;
  }

private:
  [[nodiscard]] client::new_topic internal_topic(std::string name, int32_t partitions, bool compacted) const {
    return {std::move(name), partitions, options_.replicas, internal_settings(compacted)};
  }

  routine<std::map<std::string, int32_t>> find_inputs() {
    std::map<std::string, int32_t> partitions;
    for (const auto& each : plan_.stages)
      for (const auto& input : each.inputs) {
        PESSOA_AWAIT(const auto found, find_topic(cluster_, input.topic));
        if (found) {
          partitions[input.topic] = static_cast<int32_t>(found->info.partitions.size());
          layout_.topics[input.topic] = *found;
        } else if (found.error().code != ec::unknown_topic) {
          co_return found.error();
        } else if (!input.written_by) {
          co_return with_remedy(ec::unknown_topic, "the input topic " + input.topic + " does not exist",
                                "check its name, or create it: pessoa topic create " + input.topic);
        }
      }
    co_return partitions;
  }

  routine<void> ensure_internal(const named_part& part, std::string name, bool compacted) {
    const auto partitions = layout_.task_counts[part.stage];
    PESSOA_AWAIT_TRY(const auto found, ensure_topic(cluster_, internal_topic(name, partitions, compacted)));
    const auto& info = found.topic.info;
    const auto start_over = "start over with: pessoa streams reset " + plan_.application() + " --yes";
    auto& ids = wanted_.names[part.name].topic_ids;
    if (const auto before = recorded_.names.find(part.name); before != recorded_.names.end())
      ids.insert(before->second.topic_ids.begin(), before->second.topic_ids.end());
    if (ids.try_emplace(name, info.id).first->second != info.id)
      co_return with_remedy(ec::invalid_config,
                            "topic " + name + " was deleted, with the data that the application kept there",
                            start_over);
    if (info.partitions.size() != static_cast<size_t>(partitions))
      co_return with_remedy(
          ec::invalid_config,
          joined("topic ", name, " has ", info.partitions.size(), " partitions instead of ", partitions),
          start_over);
    const auto policy = info.config.find("cleanup.policy");
    if (policy != info.config.end() && policy->second != (compacted ? "compact" : "delete"))
      co_return with_remedy(
          ec::invalid_config,
          "topic " + name + " has cleanup.policy=" + policy->second + ", and would lose data",
          joined("pessoa topic alter ", name, " -c cleanup.policy=", compacted ? "compact" : "delete"));
    layout_.topics[name] = found.topic;
    co_return result<void>{};
  }

  routine<void> ensure_outputs() {
    for (size_t i = 0; i < plan_.stages.size(); ++i)
      for (const auto& name : plan_.stages[i].outputs) {
        if (!plan_.outputs.contains(name)) continue;
        client::new_topic output{name, layout_.task_counts[i], options_.replicas, {}};
        PESSOA_AWAIT_TRY(const auto found, ensure_topic(cluster_, output));
        if (found.created)
          options_.log(
              joined("created the output topic ", name, " with ", layout_.task_counts[i], " partitions"));
      }
    if (options_.on_bad_record == bad_record_policy::dead_letter)
      PESSOA_AWAIT_CHECK(ensure_topic(cluster_, internal_topic(plan_.dead_letter_topic, 1, false)));
    co_return result<void>{};
  }

  routine<void> delete_forgotten() {
    for (const auto& entry : recorded_.names) {
      if (wanted_.names.contains(entry.first)) continue;
      for (const auto& topic : entry.second.topic_ids) {
        if (!is_internal_topic_of(plan_.application(), topic.first)) continue;
        PESSOA_AWAIT(const auto gone, cluster_.call<int64_t>([name = topic.first](engine& core) {
          return client::delete_topic(core, name);
        }));
        if (!gone && gone.error().code != ec::unknown_topic) co_return gone.error();
        options_.log("deleted topic " + topic.first + ", whose name is forgotten");
      }
    }
    co_return result<void>{};
  }

  void report_new_names() const {
    if (recorded_.stages.empty()) return;
    for (const auto& [name, wanted] : wanted_.names)
      if (!recorded_.names.contains(name))
        options_.log(name + " is new and starts empty: it does not see input that was processed before");
  }

  cluster_access& cluster_;
  const plan& plan_;
  const settings& options_;
  topic_layout layout_;
  topology_record recorded_, wanted_;
};

} // namespace

pending<known_topic> find_topic(cluster_access& cluster, const std::string& name) {
  return cluster.call<known_topic>([name](engine& core) {
    return core.topic(name).then([&core, name](result<known_topic> found) {
      if (found) core.follow(name);
      return found;
    });
  });
}

routine<topic_layout> set_up_topics(cluster_access& cluster, const plan& of, const settings& options) {
  topic_preparation preparation{cluster, of, options};
  PESSOA_AWAIT(auto layout, preparation.run());
  co_return layout;
}

} // namespace pessoa::streams
