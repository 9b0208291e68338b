#include "simulations/workload/lease_clients.hpp"

#include "client/rpc/admin_calls.hpp"
#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::sim {

namespace {

constexpr int64_t lease_ms = 700;
// Each copy from replica to replica makes a record up to 50 ms younger.
constexpr int64_t lease_slack_ms = 300;
constexpr world_time lease_pause = 120 * millisecond;

} // namespace

lease_clients::lease_clients(world& of)
    : world_(of), is_compacted_(chance(of.random().knobs, 30)),
      changes_retention_(chance(of.random().knobs, 40)) {}

void lease_clients::adjust_topic(std::map<std::string, std::string>& settings) const {
  key_clients::suit_index(settings, is_compacted_);
  settings["index.keys"] = "true";
  settings["cleanup.policy"] = is_compacted_ ? "compact,delete" : "delete";
  settings["retention.ms"] = std::to_string(lease_ms);
}

void lease_clients::start(int32_t clients, const key_clients::process_maker& add_process) {
  watch_clocks();
  world_.after_step.emplace_back([this](process& /*stepped*/) { watch_clocks(); });
  for (int32_t i = 1; i <= clients; ++i) {
    auto& who = holders_.emplace_back(holder{&add_process(joined("lease client ", i), {})});
    who.in->connect([this, &who, i] {
      if (i == 1 && changes_retention_) pause_and_raise(*who.in);
      go_on(who);
    });
  }
}

void lease_clients::watch_clocks() {
  for (auto& node : world_.nodes()) {
    const auto lead = node.on().wall().value() - world_.now() / millisecond;
    lead_ms_min_ = std::min(lead_ms_min_, lead);
    lead_ms_max_ = std::max(lead_ms_max_, lead);
  }
}

std::optional<std::string> lease_clients::open() const {
  const auto waiting = std::ranges::find(holders_, false, &holder::is_done);
  return waiting == holders_.end() ? std::nullopt : std::optional{waiting->in->name() + " gets no answer"};
}

void lease_clients::end() {
  if (keys_.empty()) return;
  const auto skew = lead_ms_max_ - lead_ms_min_;
  // Later raises bound nothing, because a leader may not have heard that the retention was lowered before them.
  const lease_operations::lifetime allowed{lease_ms - skew - 1, lease_ms + skew + lease_slack_ms, raised_ms_};
  for (auto& [key, operations] : std::exchange(keys_, {}))
    if (const auto broken = operations.judge(allowed))
      return world_.fail(broken->check, joined("lease ", key, ' ', broken->what));
}

void lease_clients::pause_and_raise(client_process& in) {
  in.after(around(random(), 6 * second), [this, &in] {
    is_paused_ = true;
    in.after((lease_ms + 2 * lease_slack_ms) * millisecond, [this, &in] { change_retention(in, true); });
  });
}

void lease_clients::change_retention(client_process& in, bool raises) {
  if (stopped_) return;
  raised_ms_ = std::min(raised_ms_, next_moment().ms);
  if (std::ranges::any_of(world_.nodes(),
                          [](auto& node) { return node.feature_level() < level_with_safe_defaults; }))
    raised_ms_ = 0; // the controller cannot note the former retention
  const auto retention = std::to_string(raises ? -1 : lease_ms);
  in.run(client::alter_topic(*in.core(), {topic, std::nullopt, {{"retention.ms", retention}}})
             .then([this, &in, raises](const client::result<client::topic_info>& /*done*/) {
               is_paused_ = false;
               in.after(around(random(), raises ? second / 2 : 2 * second),
                        [this, &in, raises] { change_retention(in, !raises); });
             }));
}

void lease_clients::go_on(holder& who) {
  who.in->after(around(random(), lease_pause), [this, &who] {
    if (who.is_done) return;
    if (is_paused_ && !stopped_) return go_on(who);
    const auto key = joined("lease", random().below(1 + holders_.size() / 2));
    if (who.calls != nullptr) return chance(random(), 10) ? read_history(who, key) : get(who, key);
    who.in->run(client::key_calls::open(*who.in->core(), topic)
                    .then([this, &who](const client::result<std::shared_ptr<client::key_calls>>& opened) {
                      if (opened) who.calls = *opened;
                      go_on(who);
                    }));
  });
}

void lease_clients::get(holder& who, const std::string& key) {
  who.in->run(who.calls->get(*who.in->core(), {key})
                  .then([this, &who, key,
                         began = next_moment()](const client::result<client::key_calls::entries>& found) {
                    if (!found) return go_on(who);
                    const auto& record = found->front();
                    const auto offset = record ? record->offset : lease_operations::absent;
                    keys_[key].add(lease_operations::read{began, next_moment(), offset,
                                                          record ? record->value : std::nullopt});
                    who.is_done = stopped_;
                    // Keys stay absent for a while, and renewals come around the end of their lease.
                    if (stopped_ || !chance(random(), record ? 8 : 15)) return go_on(who);
                    who.in->after(record ? around(random(), lease_ms / 2 * millisecond) : 0,
                                  [this, &who, key, offset] { append(who, key, offset); });
                  }));
}

// Its last record is the key's newest.
void lease_clients::read_history(holder& who, const std::string& key) {
  constexpr size_t limit = 1000;
  who.in->run(
      who.calls->history(*who.in->core(), key, 0, limit)
          .then([this, &who, key, began = next_moment()](const client::result<client::history_page>& page) {
            if (page && page->records.empty()) keys_[key].add(lease_operations::read{began, next_moment()});
            if (page && !page->records.empty() && !page->has_more)
              keys_[key].add(lease_operations::read{began, next_moment(), page->records.back().offset,
                                                    page->records.back().value});
            go_on(who);
          }));
}

void lease_clients::append(holder& who, const std::string& key, int64_t expected) {
  const auto began = next_moment();
  auto& sent = keys_[key].add(lease_operations::write{joined("holder", began.number), expected, began});
  client::conditional_append asked{key, std::nullopt, {{.value = sent.value}}};
  if (expected != lease_operations::absent) asked.expected = expected;
  asked.records.front().timestamp_ms = static_cast<int64_t>(random().below(4'000'000'000'000));
  who.in->run(
      who.calls
          ->append_if(*who.in->core(), std::make_shared<const client::conditional_append>(std::move(asked)))
          .then([this, &who, key, began, &sent](const client::result<client::delivery>& done) {
            if (done) {
              sent.offset = done->offset;
              sent.shows_from = next_moment();
              ++acknowledged_;
            } else if (!done.error().in_doubt()) {
              sent.sent = {};
            }
            if (!done && done.error().code == ec::condition_failed)
              keys_[key].add(lease_operations::read{
                  began, next_moment(), done.error().present_offset.value_or(lease_operations::absent)});
            go_on(who);
          }));
}

} // namespace pessoa::sim
