#include "client/backup/cut_calls.hpp"

#include "client/backup/batch_calls.hpp"
#include "client/rpc/admin_request.hpp"
#include "schema/internal_topics.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::client {

namespace {

using answered = kj::Promise<result<bool>>;

struct question_list {
  size_t count = 0;
  std::function<answered(size_t index)> ask;
  size_t next = 0;
  std::optional<error> failed = {};
};

kj::Promise<void> ask_remaining(const std::shared_ptr<question_list>& list) {
  if (list->failed || list->next == list->count) return kj::READY_NOW;
  return list->ask(list->next++).then([list](const result<bool>& answer) {
    if (!answer && !list->failed) list->failed = answer.error();
    return ask_remaining(list);
  });
}

// Returns the first error, when no question is under way any more.
answered ask_each(size_t count, std::function<answered(size_t index)> ask) {
  // Enough to keep every leader busy, few enough to leave room for other calls on the connection.
  constexpr size_t at_once_max = 256;
  const auto list = std::make_shared<question_list>(question_list{count, std::move(ask)});
  auto rows = kj::heapArrayBuilder<kj::Promise<void>>(std::min(at_once_max, count));
  while (rows.size() < rows.capacity())
    rows.add(ask_remaining(list));
  return kj::joinPromises(rows.finish()).then([list]() -> result<bool> {
    if (list->failed) return *list->failed;
    return true;
  });
}

template <class T, class Build, class Read>
kj::Promise<result<T>> ask_coordinator_in(engine& core, const char* what, std::string_view topic,
                                          size_t partition, Build build, Read read) {
  return core.ask_leader<T>(
      what, link_role::control, {std::string{topic}, static_cast<int32_t>(partition)},
      [build, read](link& at, const known_topic& /*topic*/) { return request_admin<T>(at, build, read); });
}

answered resume_one(engine& core, size_t partition, const commit_pause& pause) {
  const auto build = [partition, pause](wire::Admin::Client& to) {
    auto out = to.resumeCommitsRequest();
    out.setPartition(static_cast<int32_t>(partition));
    out.initPause().setEpoch(pause.epoch);
    out.getPause().setNumber(pause.number);
    return out;
  };
  return ask_coordinator_in<bool>(core, "resuming commits", transactions_topic, partition, build,
                                  [](auto& /*answer*/) { return true; });
}

using topics_by_id = std::shared_ptr<const std::map<std::string, cut_topic*>>;

// `cut` keeps the topics alive.
answered read_offset_pages(engine& core, size_t partition, const std::string& from,
                           const std::shared_ptr<cluster_cut>& cut, const topics_by_id& topics) {
  const auto build = [partition, from](wire::Admin::Client& to) {
    auto out = to.listGroupOffsetsRequest();
    out.setPartition(static_cast<int32_t>(partition));
    out.setFrom(kj::arrayPtr(as_bytes(from).data(), from.size()));
    return out;
  };
  const auto read = [cut, topics](auto& answer) {
    for (const auto in : answer.getOffsets()) {
      const auto found = topics->find(pessoa::to_string(wire::read<topic_id>(in.getTopic())));
      if (found == topics->end() || in.getCommitted() < 0) continue;
      auto& topic = *found->second;
      if (static_cast<size_t>(in.getPartition()) >= topic.info.partitions.size()) continue;
      topic.groups[text(in.getGroup())].push_back(
          {{topic.info.name, in.getPartition()}, in.getCommitted(), text(in.getMetadata())});
    }
    return std::string{answer.getNext().begin(), answer.getNext().end()};
  };
  return ask_coordinator_in<std::string>(core, "reading the offsets of groups", offsets_topic, partition,
                                         build, read)
      .then([&core, partition, cut, topics](const result<std::string>& next) -> answered {
        if (!next) return result<bool>{next.error()};
        if (next->empty()) return result<bool>{true};
        return read_offset_pages(core, partition, *next, cut, topics);
      });
}

cut_partition read_cut(wire::PartitionCut::Reader in) {
  cut_partition out{in.getStart(), in.getEnd()};
  for (const auto open : in.getOpen())
    out.open.push_back(
        {producer_id{open.getProducerId()}, offset{open.getFirst()}, offset{open.getMarker()}});
  return out;
}

kj::Promise<result<cut_partition>> ask_for_cut(engine& core, const topic_info& topic, int32_t partition,
                                               metadata_index at_least) {
  auto ask = [id = topic.id, partition,
              at_least](link& at, const known_topic& known) -> kj::Promise<result<cut_partition>> {
    if (known.info.id != id) return result<cut_partition>{topic_replaced(known.info.name)};
    const auto build = [&](wire::Admin::Client& to) {
      auto out = to.cutPartitionRequest();
      wire::write(known.id, out.initTopic());
      out.setPartition(partition);
      out.setAtLeast(at_least.value());
      return out;
    };
    return request_admin<cut_partition>(at, build, [](auto& answer) { return read_cut(answer.getCut()); });
  };
  const topic_partition at{topic.name, partition};
  return core.ask_leader<cut_partition>("finding the end of " + to_string(at), link_role::control, at, ask);
}

} // namespace

answered pause_commits(engine& core, const commit_pauses& pauses, duration lease) {
  return ask_each(pauses->size(), [&core, pauses, lease](size_t partition) {
    const auto build = [partition, lease](wire::Admin::Client& to) {
      auto out = to.pauseCommitsRequest();
      out.setPartition(static_cast<int32_t>(partition));
      out.setLeaseMs(static_cast<uint32_t>(lease / std::chrono::milliseconds{1}));
      return out;
    };
    const auto read = [pauses, partition](auto& answer) {
      (*pauses)[partition] = {answer.getPause().getEpoch(), answer.getPause().getNumber()};
      return true;
    };
    return ask_coordinator_in<bool>(core, "pausing commits", transactions_topic, partition, build, read);
  });
}

answered resume_commits(engine& core, const commit_pauses& pauses) {
  return ask_each(pauses->size(), [&core, pauses](size_t partition) -> answered {
    const auto pause = std::exchange((*pauses)[partition], {});
    if (pause.epoch < 0) return result<bool>{true};
    return resume_one(core, partition, pause);
  });
}

answered read_group_offsets(engine& core, size_t count, const std::shared_ptr<cluster_cut>& into) {
  const auto topics = std::make_shared<std::map<std::string, cut_topic*>>();
  for (auto& topic : into->topics)
    topics->emplace(topic.info.id, &topic);
  return ask_each(count, [&core, into, topics](size_t partition) {
    return read_offset_pages(core, partition, {}, into, topics);
  });
}

answered read_partition_ends(engine& core, const std::shared_ptr<cluster_cut>& into) {
  std::vector<std::pair<cut_topic*, size_t>> all;
  for (auto& topic : into->topics) {
    topic.partitions.resize(topic.info.partitions.size());
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      all.emplace_back(&topic, i);
  }
  const auto count = all.size();
  return ask_each(count,
                  [&core, into, all = std::move(all), at_least = core.metadata().index()](size_t index) {
                    auto* topic = all[index].first;
                    const auto partition = all[index].second;
                    return ask_for_cut(core, topic->info, static_cast<int32_t>(partition), at_least)
                        .then([into, topic, partition](result<cut_partition> cut) -> result<bool> {
                          PESSOA_TRY(topic->partitions[partition], std::move(cut));
                          return true;
                        });
                  });
}

} // namespace pessoa::client
