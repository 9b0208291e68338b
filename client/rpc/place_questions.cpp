#include "client/rpc/place_questions.hpp"

#include "client/rpc/wire_words.hpp"
#include "schema/wire/convert.hpp"

namespace pessoa::client {

namespace {

// Enough to keep every leader busy, few enough to leave room for other calls on the connection.
constexpr size_t at_once_max = 256;

struct search {
  engine& core;
  std::vector<place_question> asked;
  std::vector<place_found> found;
  size_t next = 0;
  std::optional<error> failed;
};

kj::Promise<void> ask_one(const std::shared_ptr<search>& s) {
  auto index = s->next++;
  auto& question = s->asked[index];
  return s->core
      .ask_leader<place_found>(
          "finding an offset of " + to_string(question.at), link_role::consume, question.at,
          [question](link& to, const known_topic& topic) {
            return offset_call(to, topic.id, question.at.partition, question.place, question.committed);
          })
      .then([s, index](result<place_found> answer) {
        if (answer.ok())
          s->found[index] = *answer;
        else if (!s->failed)
          s->failed = answer.error();
      });
}

kj::Promise<void> ask_on(std::shared_ptr<search> s) {
  if (s->failed || s->next == s->asked.size()) return kj::READY_NOW;
  return ask_one(s).then([s] { return ask_on(s); });
}

// Returns the end of `epoch`, if that is below `position`.
kj::Promise<result<std::optional<int64_t>>> ask_beyond_end(engine& core, const std::string& activity,
                                                           const topic_partition& at, int64_t position,
                                                           int32_t epoch) {
  using outcome = result<std::optional<int64_t>>;
  auto ask = [partition = at.partition, position, epoch](link& to,
                                                         const known_topic& topic) -> kj::Promise<outcome> {
    auto call = to.consumer().fetchRequest();
    auto request = call.initRequest();
    request.setDetectTruncation(true);
    auto out = request.initPosition();
    wire::write(topic.id, out.initTopic());
    out.setPartition(partition);
    out.setEpoch(epoch);
    out.setOffset(INT64_MAX); // the refusal tells where the epoch ends
    return call.send().then([position](capnp::Response<wire::Consumer::FetchResults>&& in) -> outcome {
      if (auto why = error_of(in.getError()); why.code != ec::offset_out_of_range) return why;
      const auto end = in.hasResult() ? in.getResult().getNextOffset() : position;
      return end >= 0 && end < position ? std::optional{end} : std::nullopt;
    });
  };
  return core.ask_leader<std::optional<int64_t>>(activity + to_string(at), link_role::consume, at, ask);
}

} // namespace

kj::Promise<result<std::vector<place_found>>> find_places(engine& core, std::vector<place_question> asked) {
  if (asked.empty()) return result<std::vector<place_found>>{std::vector<place_found>{}};
  auto s = std::make_shared<search>(search{core, std::move(asked), {}, 0, {}});
  s->found.resize(s->asked.size());
  // The first goes alone: it brings the topic's metadata, which the others then need not ask for.
  return ask_one(s)
      .then([s] {
        auto rows = kj::heapArrayBuilder<kj::Promise<void>>(std::min(at_once_max, s->asked.size()));
        while (rows.size() < rows.capacity())
          rows.add(ask_on(s));
        return kj::joinPromises(rows.finish());
      })
      .then([s]() -> result<std::vector<place_found>> {
        if (s->failed) return *s->failed;
        return std::move(s->found);
      });
}

kj::Promise<result<std::optional<int64_t>>> find_truncation(engine& core, const topic_partition& at,
                                                            int64_t position, int32_t epoch) {
  const auto* known = core.metadata().topic(at.topic);
  const auto index = static_cast<size_t>(at.partition);
  if (epoch < 0
      || (known != nullptr && index < known->info.partitions.size()
          && known->info.partitions[index].epoch == epoch))
    return result<std::optional<int64_t>>{std::optional<int64_t>{}};
  return ask_beyond_end(core, "checking the position in ", at, position, epoch);
}

kj::Promise<result<bool>> check_right_to_read(engine& core, const topic_partition& at) {
  return ask_beyond_end(core, "reading ", at, 0, -1)
      .then([](const result<std::optional<int64_t>>& answer) -> result<bool> {
        if (!answer) return answer.error();
        return true;
      });
}

} // namespace pessoa::client
