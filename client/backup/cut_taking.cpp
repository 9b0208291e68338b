#include "client/backup/cut_taking.hpp"

#include "client/backup/cut_calls.hpp"
#include "client/backup/time_limit.hpp"
#include "schema/internal_topics.hpp"
#include "schema/probes.hpp"

namespace pessoa::client {

namespace {

constexpr duration pause_lease_min = std::chrono::seconds{2}, pause_lease_max = std::chrono::seconds{8};
constexpr duration cut_retry_min = std::chrono::milliseconds{200};

// Whether a later attempt may succeed.
bool may_pass(const error& why) {
  constexpr ec passing[] = {ec::timed_out, ec::not_found, ec::unknown_topic, ec::unknown_topic_id,
                            ec::unknown_partition};
  return std::ranges::find(passing, why.code) != std::end(passing);
}

class cut_attempt {
public:
  using step = kj::Promise<result<bool>>;

  cut_attempt(engine& core, std::shared_ptr<backup_hold> hold, topic_filter selected)
      : core_(core), hold_(std::move(hold)), selected_(std::move(selected)) {}

  // The caller keeps this alive.
  step run(duration time_left) {
    patience_ = std::max(time_left, pause_lease_min);
    return in_turn(
        {&cut_attempt::prepare, &cut_attempt::read_while_paused, &cut_attempt::check_coordinators});
  }

  // Of an attempt that has succeeded.
  cluster_cut finish() {
    for (const auto& topic : unselected_)
      hold_->release(topic);
    cut_->id = uuid_text(draw_uuid(core_.random()));
    return std::move(*cut_);
  }

  // For how long commits have waited.
  [[nodiscard]] duration paused_for() const { return paused_at_ ? core_.now() - *paused_at_ : duration{0}; }

private:
  using steps = std::vector<step (cut_attempt::*)()>;
  struct coordinators {
    topic_id topic;
    size_t count = 0;
    friend bool operator==(const coordinators&, const coordinators&) = default;
  };

  step in_turn(const steps& all, size_t next = 0) {
    if (next == all.size()) return result<bool>{true};
    return (this->*all[next])().then([this, all, next](result<bool> done) -> step {
      if (!done) return done;
      return in_turn(all, next + 1);
    });
  }

  step prepare() {
    return within(core_, patience_, "the controller, a coordinator or a partition has not answered",
                  in_turn({&cut_attempt::restore_hold, &cut_attempt::rehearse}));
  }

  step restore_hold() { return hold_->is_lost() ? hold_->begin() : step{result<bool>{true}}; }

  // The same reading without a pause opens the connections, and keeps commits from waiting for a partition that is down.
  step rehearse() {
    began_ = core_.now();
    return in_turn({&cut_attempt::read, &cut_attempt::find_coordinators});
  }

  step find_coordinators() {
    paused_ = transactions_;
    pauses_->resize(paused_.count);
    return pause_commits(core_, pauses_, duration{0});
  }

  step read_while_paused() {
    lease_ = std::clamp(4 * (core_.now() - began_), pause_lease_min, pause_lease_max);
    paused_at_ = core_.now();
    const char* late = "a coordinator or a partition has not answered while commits were paused";
    return within(core_, lease_, late, in_turn({&cut_attempt::pause, &cut_attempt::read}))
        .then([this, late](const result<bool>& reading) {
          return within(core_, lease_, late, resume_commits(core_, pauses_))
              .then([reading](const result<bool>& resumed) { return reading ? resumed : reading; });
        });
  }

  step pause() { return pause_commits(core_, pauses_, lease_); }

  // Offsets before ends, so that no group is ahead of its records. A topic is held before its end is read.
  step read() {
    return in_turn({&cut_attempt::list_topics, &cut_attempt::hold_topics, &cut_attempt::read_offsets,
                    &cut_attempt::read_ends});
  }
  step hold_topics() { return hold_->add_new_topics(); }
  step read_offsets() { return read_group_offsets(core_, offsets_partitions_, cut_); }
  step read_ends() { return read_partition_ends(core_, cut_); }

  using listing = result<std::vector<known_topic>>;

  // The confirmation brings the metadata up to date.
  kj::Promise<listing> current_topics() {
    return hold_->confirm()
        .then([this](const result<bool>& held) -> kj::Promise<listing> {
          if (!held) return listing{held.error()};
          return core_.all_topics();
        })
        .then([this](listing topics) { return add_hidden(std::move(topics), transactions_topic); })
        .then([this](listing topics) { return add_hidden(std::move(topics), offsets_topic); });
  }

  // A list lacks the internal topics that the user may not describe. By name, everybody gets them.
  kj::Promise<listing> add_hidden(listing topics, std::string_view name) {
    if (!topics || coordinators_in(*topics, name).count > 0) return topics;
    return core_.topic(std::string{name})
        .then([topics = std::move(topics)](result<known_topic> found) mutable -> listing {
          if (!found && found.error().code != ec::unknown_topic) return found.error();
          if (found) topics->push_back(std::move(*found));
          return std::move(topics);
        });
  }

  static coordinators coordinators_in(const std::vector<known_topic>& topics, std::string_view name) {
    for (const auto& topic : topics)
      if (topic.info.name == name) return {topic.id, topic.info.partitions.size()};
    return {};
  }

  step list_topics() {
    return current_topics().then([this](result<std::vector<known_topic>> topics) -> result<bool> {
      PESSOA_CHECK(topics);
      transactions_ = coordinators_in(*topics, transactions_topic);
      offsets_partitions_ = coordinators_in(*topics, offsets_topic).count;
      cut_ = std::make_shared<cluster_cut>();
      unselected_.clear();
      for (auto& topic : *topics) {
        if (is_internal_topic(topic.info.name) || !selected_(topic.info.name))
          unselected_.push_back(topic.id);
        else if (topic.info.restoring)
          cut_->restoring.push_back(topic.info.name);
        else
          cut_->topics.push_back({std::move(topic.info)});
      }
      for (const auto& topic : cut_->topics)
        for (const auto& partition : topic.info.partitions)
          if (partition.leader < 0)
            return error{ec::timed_out,
                         to_string(topic_partition{topic.info.name, partition.index}) + " has no leader"};
      return true;
    });
  }

  // A coordinator that was created meanwhile has not paused.
  step check_coordinators() {
    return current_topics().then([this](const result<std::vector<known_topic>>& topics) -> result<bool> {
      PESSOA_CHECK(topics);
      if (coordinators_in(*topics, transactions_topic) == paused_) return true;
      return error{ec::not_found, "transaction coordinators were created meanwhile"};
    });
  }

  engine& core_;
  const std::shared_ptr<backup_hold> hold_;
  const topic_filter selected_;
  instant began_;
  std::optional<instant> paused_at_;
  duration patience_{}, lease_{};
  coordinators transactions_, paused_;
  size_t offsets_partitions_ = 0;
  const commit_pauses pauses_ = std::make_shared<std::vector<commit_pause>>();
  std::shared_ptr<cluster_cut> cut_;
  std::vector<topic_id> unselected_;
};

} // namespace

kj::Promise<result<cluster_cut>> take_cut(engine& core, std::shared_ptr<backup_hold> hold,
                                          topic_filter selected, duration timeout) {
  const auto deadline = core.now() + timeout;
  const auto attempt = std::make_shared<cut_attempt>(core, hold, selected);
  return attempt->run(timeout)
      .then([&core, &made = *attempt, hold = std::move(hold), selected = std::move(selected),
             deadline](const result<bool>& done) -> kj::Promise<result<cluster_cut>> {
        if (done) return result<cluster_cut>{made.finish()};
        if (!may_pass(done.error())) return result<cluster_cut>{done.error()};
        if (core.now() >= deadline) {
          auto why = done.error();
          why.code = ec::timed_out;
          why.message = "the cluster could not be read at one moment: " + why.message;
          return result<cluster_cut>{std::move(why)};
        }
        PESSOA_PROBE("cut_begun_again");
        // Producers get at least as much time as they have waited.
        return delay(core, cut_retry_min + made.paused_for()).then([&core, hold, selected, deadline] {
          return take_cut(core, hold, selected, deadline - core.now());
        });
      })
      .attach(std::shared_ptr<cut_attempt>{attempt});
}

} // namespace pessoa::client
