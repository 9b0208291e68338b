#include "simulations/workload/group_churn.hpp"

#include "client/rpc/group_calls.hpp"

#include <algorithm>

namespace pessoa::sim {

namespace {

// Sessions end, coordinators read their logs, and clients wait between two attempts: all of it is over by then.
constexpr world_time settled_max = 300 * second; // members commit every minute at the latest
constexpr world_time leave_max = 15 * second;
constexpr const char* network = "10.0.4.";
constexpr int64_t stands_still_ms_max = 5000; // a static member that is replaced

} // namespace

group_churn::group_churn(world& of, history& past, settings_of settings, group_churn_options options)
    : world_(of), history_(past), settings_(std::move(settings)), options_(std::move(options)),
      group_(of, past) {
  add_slots("member", kind::native, options_.members);
  add_slots("kafka_member", kind::classic, options_.kafka_members);
  add_slots("static_member", kind::fixed, options_.static_members);
  add_slots("newer_member", kind::newer, options_.newer_members);
  add_slots("stale_committer", kind::stale_committer, options_.stale_committers);
  cooperative_ = chance(random(), 50);
  add_slots("watcher", kind::watcher, options_.watchers);
}

void group_churn::add_slots(const std::string& name, kind of, int32_t count) {
  for (int32_t i = 1; i <= count; ++i) {
    auto& made = *(of == kind::watcher ? watchers_ : slots_).emplace_back(std::make_unique<slot>());
    made.name = name + std::to_string(i);
    made.of = of;
    made.on = &world_.add_machine(network + std::to_string(slots_.size() + watchers_.size()));
  }
}

void group_churn::start() {
  for (auto& one : slots_) {
    if (one == slots_.front() || chance(random(), 70)) live(*one);
    change_later(*one);
  }
  for (auto& one : watchers_)
    live(*one);
}

// -- members ---

void group_churn::live(slot& in) {
  world_.say(in.name + " begins");
  ++in.lives;
  in.of == kind::native ? live_natively(in) : live_in_kafka(in);
}

void group_churn::live_in_kafka(slot& in) {
  in.process = std::make_unique<program>(world_, *in.on, in.name);
  group_kafka_member_options options;
  options.group = options_.group;
  options.cooperative = cooperative_;
  options.newer = in.of == kind::newer;
  options.commits_moved = in.of == kind::stale_committer;
  options.only_looks = in.of == kind::watcher;
  if (options.newer) options.session.lowest = group_kafka_member::lowest_to_follow();
  if (in.of == kind::fixed) {
    options.instance = in.name;
    options.session.lowest = group_kafka_member::lowest_to_stay();
  }
  options.session.topics = options_.topics;
  options.session.nodes.clear();
  for (auto& node : world_.nodes())
    options.session.nodes.push_back({node.on().address(), 9092});
  options.session.metadata_age = 2 * second;
  options.session_timeout = between(random(), 1, 6) * second;
  in.kafka_member = std::make_unique<group_kafka_member>(*in.process, history_, group_, options);
  in.process->loop().enter([&in] { in.kafka_member->start(); });
}

void group_churn::live_natively(slot& in) {
  auto settings = settings_(in.name);
  settings["group.id"] = options_.group;
  constexpr const char* sessions[] = {"1000", "3000", "6000"};
  settings["session.timeout.ms"] = sessions[random().below(std::size(sessions))];
  settings["max.poll.interval.ms"] = "20000";
  auto process = std::make_unique<client_process>(world_, *in.on, in.name, settings);
  group_member_options options;
  options.topics = options_.topics;
  in.member = std::make_unique<group_member>(*process, history_, group_, options);
  process->connect([member = in.member.get()] { member->start(); });
  in.process = std::move(process);
}

void group_churn::bury(slot& of) {
  if (!of.process) return;
  if (auto* client = dynamic_cast<client_process*>(of.process.get())) client->end();
  of.member.reset();
  of.kafka_member.reset();
  of.process.reset();
  of.leaves = false;
}

void group_churn::change_later(slot& of) {
  world_.time().after(around(random(), options_.change_mean), [this, &of] {
    if (settled_) return;
    change(of);
    change_later(of);
  });
}

void group_churn::change(slot& of) {
  if (!of.process) return live(of);
  if (of.leaves) return;
  if (of.of == kind::fixed && chance(random(), 60)) return replace(of);
  if (chance(random(), 50)) {
    world_.say(of.name + " is killed");
    return bury(of);
  }
  world_.say(of.name + " leaves");
  of.leaves = true;
  auto over = [this, &of, life = of.lives] {
    if (of.lives == life) bury(of);
  };
  world_.time().after(leave_max, over); // no wait is without end
  of.process->loop().enter([&] {
    auto gone = [this, over] { world_.time().after(0, over); }; // not from its own loop
    of.member ? of.member->leave(gone) : of.kafka_member->leave(gone);
  });
}

// The process seems dead and is replaced on another machine; later it wakes up, and goes on with its commit.
void group_churn::replace(slot& of) {
  world_.say(of.name + " is started on another machine");
  auto& old = *replaced_.emplace_back(std::make_unique<slot>());
  old.process = std::move(of.process);
  old.kafka_member = std::move(of.kafka_member);
  old.process->pause_until(world_.now() + between(random(), 0, stands_still_ms_max) * millisecond);
  of.on = &world_.add_machine(network + std::to_string(slots_.size() + watchers_.size() + replaced_.size()));
  live(of);
  world_.time().after(leave_max, [this, &of, &old, replaced_at = world_.now()] {
    // As in Kafka, the process that joins last gets the instance id. That can be the old one, if it had not joined before.
    if (of.kafka_member && !of.leaves && of.kafka_member->is_replaced() && !old.kafka_member->is_replaced()
        && old.kafka_member->joined_anew_since(replaced_at)) {
      world_.say(of.name + " was fenced by its earlier process, which stays");
      std::swap(of.process, old.process);
      std::swap(of.kafka_member, old.kafka_member);
    }
    bury(old);
  });
}

// -- peace ---

void group_churn::settle() {
  settled_ = true;
  auto stays = [](auto& one) { return one->process && !one->leaves; };
  if (std::none_of(slots_.begin(), slots_.end(), stays)) {
    auto empty = std::find_if(slots_.begin(), slots_.end(), [](auto& one) { return !one->process; });
    if (empty == slots_.end()) {
      bury(*slots_.front());
      empty = slots_.begin();
    }
    live(**empty);
  }
  await(0, world_.now());
}

void group_churn::await(size_t known, world_time since) {
  if (ended_ || world_.failed()) return;
  auto now = history_.acknowledged_count();
  if (now != known) since = world_.now();
  auto why = open();
  if (!why) return;
  if (world_.now() - since > settled_max) return world_.fail(settles, *why);
  world_.time().after(second, [this, now, since] { await(now, since); });
}

void group_churn::end() {
  settled_ = ended_ = true;
  for (auto* all : {&slots_, &watchers_, &replaced_})
    for (auto& one : *all)
      bury(*one); // and not away: what was arranged for later looks at them
}

void group_churn::look(client_process& in, std::function<void()> done) {
  in.run(client::describe_group(*in.core(), options_.group)
             .then([this, &in, done](client::result<client::group_description> got) {
               if (!got.ok()) {
                 if (std::exchange(last_error_, got.error().message) != got.error().message)
                   world_.say("the group cannot be described: " + got.error().message);
                 if (got.error().code != ec::not_found)
                   return in.after(200 * millisecond, [=, this, &in] { look(in, done); });
                 got = client::group_description{};
               }
               std::map<place, int64_t> stored;
               for (auto& offset : got->offsets)
                 stored[{offset.at.topic, offset.at.partition}] = offset.committed;
               auto forgets = [](auto& node) {
                 const auto retention = node.settings().offsets_retention;
                 return retention && *retention < std::chrono::hours{1};
               };
               bool expired = std::any_of(world_.nodes().begin(), world_.nodes().end(), forgets);
               for (auto& at : history_.places()) {
                 auto found = stored.find(at);
                 if (found == stored.end() && expired) continue; // the group was empty for so long
                 group_.told(in.name(), at, found == stored.end() ? -1 : found->second,
                             group_.acknowledged_end(at));
               }
               done();
             }));
}

} // namespace pessoa::sim
