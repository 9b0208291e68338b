#include "client/worker/topic_access.hpp"

#include "client/rpc/admin_calls.hpp"
#include "client/rpc/place_questions.hpp"

namespace pessoa::client {

namespace {

constexpr duration topic_pause = std::chrono::milliseconds{20};

} // namespace

pending<known_topic> find_topic(cluster_access& cluster, const std::string& name) {
  return cluster.call<known_topic>([name](engine& core) {
    return core.topic(name).then([&core, name](result<known_topic> found) {
      if (found) core.follow(name);
      return found;
    });
  });
}

routine<ensured_topic> ensure_topic(cluster_access& cluster, new_topic wanted) {
  for (bool created = false;;) {
    PESSOA_AWAIT(auto found, find_topic(cluster, wanted.name));
    if (found) co_return ensured_topic{std::move(*found), created};
    if (found.error().code != ec::unknown_topic) co_return found.error();
    PESSOA_AWAIT(const auto made,
                 cluster.call<topic_info>([wanted](engine& core) { return create_topic(core, wanted); }));
    if (!made && made.error().code != ec::topic_exists) co_return made.error();
    created = created || made.ok();
    if (!made) PESSOA_AWAIT_CHECK(cluster.sleep(topic_pause));
  }
}

routine<void> read_up_to(cluster_access& cluster, known_topic topic, int32_t partition,
                         std::optional<int64_t> end, record_visitor visit) {
  const topic_partition at{topic.info.name, partition};
  if (!end) {
    PESSOA_AWAIT_TRY(const auto ends, cluster.call<std::vector<place_found>>([at](engine& core) {
      return find_places(core, {{at, at_end{}}});
    }));
    end = ends.front().offset.value_or(0);
  }
  partition_reader reader{cluster, at, topic.id, -1};
  for (int64_t position = 0; position < *end;) {
    PESSOA_CO_TRY(const auto slice, reader.read());
    for (const auto& record : slice.records)
      if (record.offset < *end) PESSOA_CO_CHECK(visit(record));
    position = slice.position.value_or(0);
    PESSOA_AWAIT_CHECK(
        cluster.yield(slice.records.empty() && position < *end ? topic_pause : duration::zero()));
  }
  co_return result<void>{};
}

result<void> read_partition(const cluster& from, const topic_partition& at, const record_visitor& visit) {
  settings given;
  PESSOA_CHECK(given.set_all({{"isolation.level", "read_uncommitted"}, {"group.id", ""}}));
  PESSOA_TRY(auto reader, consumer::create(from, given));
  PESSOA_CHECK(reader.assign({at}));
  PESSOA_TRY(const auto range, reader.offsets(at));
  PESSOA_CHECK(reader.seek(at, range.start));
  for (int empty_polls = 0; empty_polls < 1000;) {
    PESSOA_TRY(const auto position, reader.position(at));
    if (position >= range.end) return {};
    PESSOA_TRY(const auto polled, reader.poll(std::chrono::milliseconds{50}));
    empty_polls += polled.empty() ? 1 : 0;
    for (const auto& record : polled)
      PESSOA_CHECK(visit(record));
  }
  return {ec::timed_out, "topic " + at.topic + " could not be read to its end"};
}

} // namespace pessoa::client
