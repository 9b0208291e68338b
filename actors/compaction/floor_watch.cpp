#include "actors/compaction/floor_watch.hpp"

#include "actors/queue/queue_calls.hpp"
#include "actors/routing.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/cut_offsets.hpp"

#include <algorithm>
#include <atomic>

namespace pessoa::actors {

namespace {

// A replica may wait longer for its node's turn to compact, and then asks again.
constexpr duration floors_lifetime = std::chrono::seconds{10};
constexpr duration glance_patience = std::chrono::seconds{1};

notice holder_notice(const reader_floor& holder, const topic_route& of, floor_watch::harm why) {
  const auto& topic = of.name;
  const auto subject = joined("holders/", topic, '/', holder.reader);
  const auto name = pessoa::quoted(holder.reader);
  if (const auto& owner = of.config.ownership.owner; holder.is_queue && holder.reader == cut_group_of(owner))
    return {subject,
            joined(owner, " holds up the compaction of topic ", pessoa::quoted(topic),
                   ", because it has not finished a snapshot or a transaction"),
            joined("let it run; if it is no longer in use, run: ", hand_over_command(topic, ""))};
  if (holder.is_queue)
    return {subject,
            joined("queue ", name, " holds up the compaction of topic ", pessoa::quoted(topic),
                   why == floor_watch::harm::fills_disk ? " while the disk fills"
                                                        : " with a job that is more than a week old"),
            joined("let a worker finish its jobs, or delete it with them: ",
                   command_for("queue delete", holder.reader, "--topic", topic, "--yes"))};
  return {subject,
          joined("group ", name, " has held tombstones in topic ", pessoa::quoted(topic),
                 " for more than a week, because it has not read them"),
          joined("let it read on, or run ",
                 cited(command_for("group delete", holder.reader, "--topic", topic, "--yes")))};
}

} // namespace

std::optional<floor_watch::report> floor_watch::look(const bounds& present) {
  if (env_.floors == nullptr) return report{{}, present};
  auto got = question_ != nullptr ? env_.floors->poll(env_, *question_) : std::nullopt;
  if (got && env_.time->now() > got->at + floors_lifetime) forget();
  if (question_ == nullptr) {
    // A restore sets the offsets of groups and the progress of queues last.
    const auto routes = env_.routes->load();
    const auto* topic = routes->find(partition_.topic);
    if (topic == nullptr || topic->restore.refuses_consumers()) return std::nullopt;
    asked_with_ = present;
    question_ = env_.floors->ask(partition_);
    got = env_.floors->poll(env_, *question_);
  }
  if (!got) return std::nullopt;
  if (!got->floors) {
    forget();
    return std::nullopt;
  }
  return report{std::move(*got->floors),
                {std::min(present.last_stable, asked_with_.last_stable),
                 std::min(present.cleaned_by_all, asked_with_.cleaned_by_all)}};
}

// A question to the holder's coordinator.
struct floor_watch::glance {
  instant deadline;
  std::shared_ptr<std::atomic<hold>> heard = std::make_shared<std::atomic<hold>>(hold::asking);
  responder_ptr<peer::queue_answer> call = {};
};

void floor_watch::note_holder(const reader_floor& queue, duration span) {
  holder_ = queue;
  holder_until_ = env_.time->now() + span;
}

std::optional<offset> floor_watch::held_from() const {
  return env_.time->now() < holder_until_ ? std::optional{holder_.at} : std::nullopt;
}

floor_watch::hold floor_watch::check_holder() {
  if (glance_ == nullptr) {
    glance_ = std::make_shared<glance>(glance{env_.time->now() + glance_patience});
    const peer::queue_answer unchanged = peer::floors_found{{{partition_, reader_floors{.queue = holder_}}}};
    glance_->call = make_responder<peer::queue_answer>(
        [heard = glance_->heard, unchanged](const result<peer::queue_answer>& answer) {
          heard->store(answer && *answer == unchanged ? hold::lasts : hold::may_have_ended);
        });
    send_queue_call(env_, {holder_.reader, peer::find_floors{.partitions = {partition_}}}, glance_->call);
  }
  const auto heard = glance_->heard->load();
  if (heard == hold::asking && env_.time->now() < glance_->deadline) return heard;
  glance_ = nullptr;
  if (heard == hold::lasts) return heard;
  holder_until_ = instant::min();
  return hold::may_have_ended;
}

void floor_watch::name_holders(const std::vector<reader_floor>& holders, harm why) {
  const auto before = std::exchange(subjects_, {});
  for (const auto& holder : holders) {
    const auto routes = env_.routes->load();
    const auto* topic = routes->find(partition_.topic);
    if (topic == nullptr) break;
    auto what = holder_notice(holder, *topic, why);
    subjects_.push_back(what.subject);
    env_.notices.note(std::move(what), env_.time->now(), env_.upkeep_interval + std::chrono::hours{1});
  }
  for (const auto& subject : before)
    if (std::ranges::count(subjects_, subject) == 0) env_.notices.clear(subject);
}

} // namespace pessoa::actors
