#include "client/rpc/queue_calls.hpp"

#include "client/rpc/admin_request.hpp"
#include "client/rpc/coordinator_call.hpp"
#include "schema/topic_config.hpp"
#include "schema/wire/convert.hpp"

#include <algorithm>

namespace pessoa::client {

namespace {

// The coordinator first applies the metadata that this client has seen, so it knows a topic that was just created.
template <class T, class Build, class Read>
kj::Promise<result<T>> ask_about_queue(engine& core, const char* doing, const std::string& queue, Build build,
                                       Read read) {
  const auto make_call = [queue, build](wire::Admin::Client& admin) {
    auto call = build(admin);
    call.setQueue(text(queue));
    return call;
  };
  const auto ask = [&core, make_call, read](link& at) {
    constexpr uint32_t catch_up_ms = 2'000;
    auto call = at.session().metadataRequest();
    call.initRequest().setAtLeast(core.metadata().index().value());
    call.getRequest().setTimeoutMs(catch_up_ms);
    return call.send().then([&at, make_call, read](auto&& caught_up) -> kj::Promise<result<T>> {
      if (caught_up.hasError()) return result<T>{ec::not_leader, error_of(caught_up.getError()).message};
      if (!at.ready()) return result<T>{ec::disconnected, "the connection has ended"};
      return request_admin<T>(at, make_call, read);
    });
  };
  return ask_coordinator_of<T>(core, offsets_topic, queue, doing + (" queue " + pessoa::quoted(queue)), ask);
}

constexpr auto read_success = [](const auto& /*answer*/) { return true; };

template <class Call>
void write_queue_topics(const std::vector<std::string>& topics, Call& call) {
  auto out = call.initTopics(static_cast<unsigned>(topics.size()));
  for (unsigned i = 0; i < out.size(); ++i)
    out.set(i, text(topics[i]));
}

void write_queue_place(const topic_partition& at, wire::TopicPartition::Builder out) {
  out.setTopic(text(at.topic));
  out.setPartition(at.partition);
}

share_settings read_queue_config(capnp::List<wire::Setting>::Reader in) {
  share_settings out;
  for (const auto setting : in)
    out[text(setting.getKey())] = text(setting.getValue());
  return out;
}

result<void> add_queue_partition(wire::QueuePartition::Reader in, stored_queue& out) {
  const topic_partition at{text(in.getAt().getTopic()), in.getAt().getPartition()};
  const queue_counts counts{in.getReady(),
                            in.getDelayed(),
                            in.getHeld(),
                            in.getDying(),
                            in.getDead(),
                            in.getExpired(),
                            std::max<int64_t>(in.getScheduled(), 0)};
  out.described.partitions.push_back({at, in.getStart(), in.getEnd(), counts, in.getLogStart(),
                                      in.getHighWatermark(), in.getNext(),
                                      in.getNextDue() >= 0 ? std::optional{in.getNextDue()} : std::nullopt,
                                      in.getScheduledUnread(), in.getOverdue(), in.getScheduled() >= 0});
  const auto id = wire::read<topic_id>(in.getTopicId());
  auto& topic =
      out.topics.try_emplace(at.topic, stored_queue_topic{id, in.getFirstPartitions()}).first->second;
  if (topic.id != id)
    return {ec::not_found, "topic " + at.topic + " was deleted and created again meanwhile"};
  if (in.getEnd() < 0) return {};
  auto data = in.getTimedProgress(); // nodes of release 0.6 use these two for the later versions
  if (data.size() == 0) data = in.getRangedProgress().size() > 0 ? in.getRangedProgress() : in.getProgress();
  PESSOA_TRY(topic.progress[at.partition], decode_queue_progress(as_text({data.begin(), data.size()})));
  return {};
}

kj::Promise<result<stored_queue>> describe_from(engine& core, const std::shared_ptr<stored_queue>& so_far,
                                                const topic_partition& from, bool with_bounds) {
  using next_page = std::optional<topic_partition>;
  const auto build = [from, with_bounds](wire::Admin::Client& admin) {
    auto call = admin.describeQueueRequest();
    write_queue_place(from, call.initFrom());
    call.setWithBounds(with_bounds);
    return call;
  };
  const auto read = [so_far](const auto& answer) -> result<next_page> {
    const auto in = answer.getDescription();
    auto& out = so_far->described;
    out.config = read_queue_config(in.getConfig());
    out.chosen_config = read_queue_config(in.getChosen());
    out.workers = in.getWorkers();
    so_far->created = in.getCreated();
    so_far->seek_revives_letters = in.getSeekRevivesLetters();
    out.hidden_topics = in.getHiddenTopics();
    out.letters_chosen_by = text(in.getLettersChosenBy());
    out.letter_refusal = text(in.getLetterRefusal());
    out.letter_remedy = text(in.getLetterRemedy());
    for (const auto partition : in.getPartitions())
      PESSOA_CHECK(add_queue_partition(partition, *so_far));
    if (!answer.hasNext()) return next_page{};
    return next_page{{text(answer.getNext().getTopic()), answer.getNext().getPartition()}};
  };
  return ask_about_queue<next_page>(core, "describing", so_far->described.name, build, read)
      .then([&core, so_far, from,
             with_bounds](const result<next_page>& next) -> kj::Promise<result<stored_queue>> {
        if (!next) return result<stored_queue>{next.error()};
        if (!*next) return result<stored_queue>{std::move(*so_far)};
        if (**next <= from)
          return result<stored_queue>{ec::malformed_message, "the node's pages make no progress"};
        return describe_from(core, so_far, **next, with_bounds);
      });
}

template <class Call>
kj::Promise<result<std::vector<letter_outcome>>>
send_letters(Call call, const std::string& queue, const topic_id& topic, const letter_batch& batch) {
  using outcomes = std::vector<letter_outcome>;
  call.setQueue(text(queue));
  wire::write(topic, call.initTopic());
  call.setPartition(batch.partition.partition);
  wire::write(batch.letter_topic, call.initLetterTopic());
  call.setSeries(batch.series);
  auto letters = call.initLetters(static_cast<unsigned>(batch.letters.size()));
  for (unsigned i = 0; i < letters.size(); ++i) {
    letters[i].setLetter(batch.letters[i].at);
    letters[i].setOffset(batch.letters[i].record);
    letters[i].setFrom(batch.letters[i].from);
  }
  return call.send().then([count = batch.letters.size()](auto&& answer) -> result<outcomes> {
    if (answer.hasError()) return error_of(answer.getError());
    if (answer.getOutcomes().size() > count)
      return {ec::malformed_message, "the node has sent too many outcomes"};
    outcomes out;
    for (const auto outcome : answer.getOutcomes())
      out.push_back(static_cast<letter_outcome>(outcome));
    return out;
  });
}

} // namespace

kj::Promise<result<bool>> create_queue(engine& core, const new_queue& queue, bool validate_only,
                                       queue_origin origin) {
  const auto build = [queue, validate_only, origin](wire::Admin::Client& admin) {
    auto call = admin.createQueueRequest();
    write_queue_topics(queue.topics, call);
    write_config(queue.config, call.initConfig(static_cast<unsigned>(queue.config.size())));
    call.setRestored(origin == queue_origin::backup);
    call.setValidateOnly(validate_only);
    return call;
  };
  return ask_about_queue<bool>(core, "creating", queue.name, build,
                               [](const auto& answer) { return answer.getCreated(); });
}

kj::Promise<result<std::vector<std::string>>> open_queue(engine& core, const std::string& queue,
                                                         const std::vector<std::string>& topics) {
  const auto build = [topics](wire::Admin::Client& admin) {
    auto call = admin.openQueueRequest();
    write_queue_topics(topics, call);
    return call;
  };
  return ask_about_queue<std::vector<std::string>>(core, "opening", queue, build, [](const auto& answer) {
    std::vector<std::string> out;
    for (const auto name : answer.getTopics())
      out.push_back(text(name));
    return out;
  });
}

kj::Promise<result<stored_queue>> describe_queue(engine& core, const std::string& queue, bool with_bounds) {
  return describe_from(core, std::make_shared<stored_queue>(stored_queue{{queue}}), {}, with_bounds);
}

kj::Promise<result<bool>> alter_queue(engine& core, const std::string& queue, const share_settings& changes,
                                      bool validate_only) {
  const auto build = [changes, validate_only](wire::Admin::Client& admin) {
    auto call = admin.alterQueueRequest();
    write_config(changes, call.initConfig(static_cast<unsigned>(changes.size())));
    call.setValidateOnly(validate_only);
    return call;
  };
  return ask_about_queue<bool>(core, "changing", queue, build, read_success);
}

kj::Promise<result<bool>> seek_queue(engine& core, const std::string& queue,
                                     const std::map<topic_partition, int64_t>& offsets,
                                     int64_t keeps_due_after_ms) {
  const auto build = [offsets, keeps_due_after_ms](wire::Admin::Client& admin) {
    auto call = admin.seekQueueRequest();
    call.setKeepsDueAfter(keeps_due_after_ms);
    call.setDropsScheduled(keeps_due_after_ms < 0);
    auto list = call.initOffsets(static_cast<unsigned>(offsets.size()));
    unsigned index = 0;
    for (const auto& [at, next] : offsets) {
      write_queue_place(at, list[index].initAt());
      list[index++].setOffset(next);
    }
    return call;
  };
  return ask_about_queue<bool>(core, "resetting", queue, build, read_success);
}

kj::Promise<result<bool>> delete_queue(engine& core, const std::string& queue,
                                       const std::vector<std::string>& topics) {
  const auto build = [topics](wire::Admin::Client& admin) {
    auto call = admin.deleteQueueRequest();
    write_queue_topics(topics, call);
    return call;
  };
  return ask_about_queue<bool>(core, "deleting", queue, build, read_success);
}

kj::Promise<result<bool>> restore_progress(engine& core, const std::string& queue,
                                           const std::vector<restored_partition>& partitions) {
  const auto build = [partitions](wire::Admin::Client& admin) {
    auto call = admin.restoreQueueRequest();
    auto list = call.initPartitions(static_cast<unsigned>(partitions.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      const auto& [key, first_partitions, progress] = partitions[i];
      wire::write(key.topic, list[i].initTopicId());
      list[i].initAt().setPartition(key.index.value());
      list[i].setFirstPartitions(first_partitions);
      list[i].setProgress(text(progress).asBytes());
    }
    return call;
  };
  return ask_about_queue<bool>(core, "restoring", queue, build, read_success);
}

kj::Promise<result<std::vector<letter_outcome>>> retry_letters(engine& core, const std::string& queue,
                                                               const letter_batch& batch) {
  using outcomes = std::vector<letter_outcome>;
  const bool is_selection = std::any_of(batch.letters.begin(), batch.letters.end(),
                                        [](const auto& letter) { return letter.from > 0; });
  const auto ask = [queue, batch, is_selection](link& at, const known_topic& topic) {
    if (batch.discards) return send_letters(at.consumer().discardLettersRequest(), queue, topic.id, batch);
    return is_selection ? send_letters(at.consumer().retrySelectedLettersRequest(), queue, topic.id, batch)
                        : send_letters(at.consumer().retryLettersRequest(), queue, topic.id, batch);
  };
  return core.ask_leader<outcomes>((batch.discards ? "discarding" : "retrying")
                                       + (" dead letters of queue " + pessoa::quoted(queue)),
                                   link_role::consume, batch.partition, ask);
}

} // namespace pessoa::client
