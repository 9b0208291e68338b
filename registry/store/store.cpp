#include "registry/store/store.hpp"

#include "client/runtime.hpp"
#include "registry/store/store_log.hpp"
#include "registry/store/topic_guards.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include "pessoa/threads.hpp"

#include <set>

namespace pessoa::registry {

namespace {

using namespace std::chrono_literals;

constexpr auto change_time_max = 10s;

bool may_pass(const client::error& e) {
  return e.code != ec::disk_full
         && (e.retriable() || e.in_doubt() || e.code == ec::timed_out || e.code == ec::unknown_topic
             || e.code == ec::unknown_topic_id);
}

refusal change_timed_out(const std::string& why) {
  return {refusal_code::timed_out,
          "the change was not confirmed in time (" + why + "); it may be stored: repeat it"};
}

// Random, so that writers who have collided do not collide again.
void back_off() { sleep_for(client::current_runtime().random().below(10'000) * 1us); }

schema_guard guard_for(const store_state& state, const std::string& subject) {
  std::set<int32_t> ids;
  for (const auto& [version, entry] : state.subject(subject).versions)
    if (!entry.deleted) ids.insert(entry.id);
  return {state.revision(), {ids.begin(), ids.end()}};
}

refusal guard_failure(const guarded_part& part, const client::error& cause) {
  const auto code = store_failure(cause).code;
  return {code,
          joined(part.setting(), " of topic ", part.topic, " could not be updated: ", cause.message,
                 code == refusal_code::denied ? "; that needs the right alter-configs on the topic" : ""),
          cause};
}

refusal stored_but(const std::string& done, const std::string& subject, refusal why) {
  const auto part = guarded_part::of_subject(subject).value();
  why.message = joined(done, ", but ", why.message, "; 'pessoa schema require ", part.topic,
                       part.keys ? " --keys" : "", "' completes it");
  return why;
}

} // namespace

std::shared_ptr<store_copy> make_store_copy() { return std::make_shared<store_copy>(); }

store::store(client::cluster cluster, std::shared_ptr<store_copy> copy)
    : copy_(std::move(copy)), log_(std::make_shared<store_log>(cluster, copy_)),
      guards_(std::make_unique<topic_guards>(std::move(cluster))) {}

store::~store() = default;

outcome<> store::catch_up_and(const std::function<void(const store_view&)>& look) {
  for (;;) {
    const auto generation = log_->catch_up();
    if (!generation) return store_failure(generation.error());
    if (copy_->look(*generation, look)) return {};
  }
}

outcome<known_schema> store::find(int32_t id) {
  std::optional<known_schema> found;
  const auto look = [&](const store_view& view) {
    found.reset();
    if (const auto stored = view.state.schemas().find(id); stored != view.state.schemas().end())
      found = {id, stored->second, view.state.is_in_use(id), view.cache.parsed(view.state, id)};
  };
  if (log_->may_read_copy()) copy_->look(copy_->where().generation, look);
  if (!found || !found->is_in_use) PESSOA_CHECK(catch_up_and(look));
  if (found) return std::move(*found);
  return refusal{refusal_code::schema_not_found, joined("Schema ", id, " not found")};
}

// A decision depends only on the state, so all attempts for one revision have the same record, and may arrive in any order.
outcome<> store::commit(const std::function<outcome<std::vector<step>>(const store_view&)>& decide) {
  const auto deadline = now() + change_time_max;
  change attempt{0, std::to_string(client::current_runtime().random().next()), {}};
  std::shared_ptr<void> turn;
  std::string trouble = "other changes came first";
  for (;;) {
    outcome<std::vector<step>> steps;
    int64_t revision = 0;
    const auto looked = catch_up_and([&](const store_view& view) {
      revision = view.state.revision() + 1;
      steps = view.state.has_counted(attempt) ? std::vector<step>{} : decide(view);
    });
    const bool was_sent = attempt.revision > 0;
    if (!looked && (!was_sent || !may_pass(*looked.error().cause))) return looked.error();
    if (looked) {
      PESSOA_CHECK(steps);
      if (steps->empty()) return {};
    } else {
      trouble = looked.error().message;
    }
    if (now() >= deadline) return change_timed_out(trouble);
    if (!looked) continue;
    // Only here, so that requests that change nothing never wait for a writer.
    if (!turn) turn = copy_->take_turn(0s);
    if (!turn) {
      turn = copy_->take_turn(deadline - now());
      continue;
    }
    if (was_sent) back_off();
    attempt.revision = revision;
    attempt.steps = std::move(steps).value();
    if (const auto sent = log_->append(encode_change(attempt)); !sent) {
      if (!may_pass(sent.error())) return store_failure(sent.error());
      trouble = sent.error().message;
    }
  }
}

outcome<registered> store::add(const registration& request) {
  PESSOA_TRY(const auto done,
             write([&](const store_view& view) { return decide_registration(view, request); }));
  if (const auto updated = update_guard(request.subject); !updated)
    return stored_but(joined("the schema has the id ", done.id), request.subject, updated.error());
  return done;
}

outcome<std::vector<int32_t>> store::remove(const std::string& subject, std::optional<int32_t> version,
                                            bool permanent) {
  PESSOA_TRY(auto done, write([&](const store_view& view) {
               return decide_deletion(view.state, subject, version, permanent);
             }));
  if (const auto updated = update_guard(subject); !updated)
    return stored_but("the deletion is stored", subject, updated.error());
  return done;
}

outcome<> store::update_guard(const std::string& subject) {
  const auto part = guarded_part::of_subject(subject);
  if (!part) return {};
  const auto updated = set_guard(*part, true);
  if (updated) return {};
  const auto& cause = updated.error().cause;
  return cause && cause->code == ec::unknown_topic ? outcome<>{} : updated.error();
}

// Goes round until the topic's ids, which are read first, are those of the store.
outcome<std::vector<int32_t>> store::set_guard(const guarded_part& part, bool only_if_set) {
  for (const auto deadline = now() + change_time_max; now() < deadline;) {
    const auto present = guards_->read(part);
    if (!present) {
      bool is_marked = false;
      copy_->look(copy_->where().generation,
                  [&](const store_view& view) { is_marked = view.state.subject(part.subject()).guarded; });
      // A user may register schemas for a topic that is hidden from it.
      if (only_if_set && !is_marked && present.error().code == ec::topic_denied)
        return std::vector<int32_t>{};
      return guard_failure(part, present.error());
    }
    if (only_if_set && !*present) return std::vector<int32_t>{};
    schema_guard wanted;
    PESSOA_CHECK(
        catch_up_and([&](const store_view& view) { wanted = guard_for(view.state, part.subject()); }));
    if (*present && (*present)->ids == wanted.ids) {
      if (const auto seen = guards_->await_nodes(part, *present); !seen)
        return guard_failure(part, seen.error());
      return std::move(wanted.ids);
    }
    // A revision ahead of the store is that of an earlier store, and must not block this one.
    if (*present) wanted.revision = std::max(wanted.revision, (*present)->revision);
    if (const auto set = guards_->write(part, wanted); !set && !set.error().in_doubt())
      return guard_failure(part, set.error());
  }
  return guard_failure(part, {ec::timed_out, "its subject keeps changing"});
}

outcome<> store::mark_guarded(const std::string& subject, bool guarded) {
  return write([&](const store_view& view) -> outcome<decision<>> {
    if (view.state.subject(subject).guarded == guarded) return decision<>{};
    return decision<>{{}, {set_guarded{subject, guarded}}};
  });
}

outcome<std::vector<int32_t>> store::require(const std::string& topic, bool keys) {
  const guarded_part part{topic, keys};
  const auto before = guards_->read(part);
  if (!before) return guard_failure(part, before.error());
  PESSOA_CHECK(read([&](const store_view& view) -> outcome<> {
    if (*before || view.state.find_version(part.subject(), latest_version)) return {};
    return refusal{refusal_code::subject_not_found,
                   joined("subject ", part.subject(),
                          " has no schema, so the topic would refuse every record: run 'pessoa schema add ",
                          part.subject(), " FILE' first")};
  }));
  PESSOA_CHECK(set_guard(part, false));
  PESSOA_CHECK(mark_guarded(part.subject(), true));
  // For a registration that has come before the mark, by a user who cannot see the topic.
  return set_guard(part, false);
}

outcome<> store::stop_requiring(const std::string& topic, bool keys) {
  const guarded_part part{topic, keys};
  auto done = guards_->write(part, std::nullopt);
  if (done) done = guards_->await_nodes(part, std::nullopt);
  // The mark of a deleted topic goes too.
  if (done || done.error().code == ec::unknown_topic) PESSOA_CHECK(mark_guarded(part.subject(), false));
  return done ? outcome<>{} : guard_failure(part, done.error());
}

} // namespace pessoa::registry
