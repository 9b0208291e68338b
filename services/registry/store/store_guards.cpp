// The part of `store` that keeps the guards of topics equal to their subjects.
#include "schema/base/joined.hpp"
#include "services/registry/store/store.hpp"
#include "services/registry/store/store_copy.hpp"
#include "services/registry/store/topic_guards.hpp"

#include "pessoa/threads.hpp"
#include "schema/base/shell_word.hpp"

#include <algorithm>
#include <set>

namespace pessoa::registry {

namespace {

schema_guard guard_for(const store_state& state, const std::string& subject) {
  std::set<int32_t> ids;
  for (const auto& [version, entry] : state.subject(subject).versions)
    if (!entry.deleted) ids.insert(entry.id);
  return {state.revision(), {ids.begin(), ids.end()}};
}

refusal guard_failure(const guarded_part& part, const client::error& cause) {
  const auto code = store_failure(cause).code;
  return {code,
          joined(part.setting(), " of topic ", part.topic, " cannot be changed: ", cause.message,
                 code == refusal_code::denied ? "; that needs the right alter-configs on the topic" : ""),
          cause};
}

} // namespace

bool store::is_marked(const std::string& subject) const {
  bool marked = false;
  copy_->look(copy_->where().generation,
              [&](const store_view& view) { marked = view.state.subject(subject).guarded; });
  return marked;
}

// A user may register schemas for a topic that does not exist, or is hidden from it.
outcome<std::optional<schema_guard>> store::find_guard(const guarded_part& part) {
  auto present = guards_->read(part);
  if (present) return std::move(*present);
  const auto code = present.error().code;
  if (code == ec::unknown_topic || (code == ec::topic_denied && !is_marked(part.subject())))
    return std::optional<schema_guard>{};
  auto why = guard_failure(part, present.error());
  if (code == ec::topic_denied)
    why.message +=
        joined("; if the topic is deleted, run ",
               cited(command_for("schema require", part.topic, part.keys ? "--keys" : "", "--off")));
  return why;
}

outcome<> store::check_right_to_guard(const std::string& subject) {
  const auto part = guarded_part::of_subject(subject);
  if (!part) return {};
  PESSOA_TRY(const auto present, find_guard(*part));
  if (!present) return {};
  const auto allowed = guards_->check_right(*part);
  return allowed ? outcome<>{} : guard_failure(*part, allowed.error());
}

outcome<> store::update_guard(const std::string& subject, std::optional<int32_t> enough) {
  const auto part = guarded_part::of_subject(subject);
  if (!part) return {};
  const auto updated = set_guard(*part, true, enough);
  if (updated) return {};
  const auto& cause = updated.error().cause;
  return cause && cause->code == ec::unknown_topic ? outcome<>{} : updated.error();
}

// Goes round until the topic's ids, which are read first, are those of the store.
outcome<std::vector<int32_t>> store::set_guard(const guarded_part& part, bool only_if_set,
                                               std::optional<int32_t> enough) {
  for (const auto deadline = now() + change_time_max; now() < deadline;) {
    PESSOA_TRY(auto present, find_guard(part));
    if (only_if_set && !present) return std::vector<int32_t>{};
    schema_guard wanted;
    PESSOA_CHECK(
        catch_up_and([&](const store_view& view) { wanted = guard_for(view.state, part.subject()); }));
    if (present
        && (present->ids == wanted.ids || (enough && std::ranges::binary_search(present->ids, *enough)))) {
      if (const auto seen = guards_->await_nodes(part, present); !seen)
        return guard_failure(part, seen.error());
      return std::move(present->ids);
    }
    // A revision ahead of the store is that of an earlier store, and must not block this one.
    if (present) wanted.revision = std::max(wanted.revision, present->revision);
    if (const auto set = guards_->write(part, wanted); !set && !set.error().in_doubt())
      return guard_failure(part, set.error());
  }
  return guard_failure(part, {ec::timed_out, "the controller has not confirmed it in time"});
}

// Returns whether that has changed the mark.
outcome<bool> store::mark_guarded(const std::string& subject, bool guarded) {
  return write([&](const store_view& view) -> outcome<decision<bool>> {
    if (view.state.subject(subject).guarded == guarded) return decision<bool>{false};
    return decision<bool>{true, {set_guarded{subject, guarded}}};
  });
}

// The mark comes first, so that a refusal leaves the topic as it was.
outcome<std::vector<int32_t>> store::require(const std::string& topic, bool keys) {
  const guarded_part part{topic, keys};
  if (const auto allowed = guards_->check_right(part); !allowed) return guard_failure(part, allowed.error());
  PESSOA_CHECK(read([&](const store_view& view) -> outcome<> {
    if (view.state.find_version(part.subject(), latest_version)) return {};
    return refusal{refusal_code::subject_not_found,
                   joined("subject ", part.subject(),
                          " has no schema, so the topic would refuse every record: run ",
                          cited(command_for("schema add", part.subject()) + " FILE"), " first")};
  }));
  PESSOA_CHECK(mark_guarded(part.subject(), true));
  return set_guard(part, false, std::nullopt);
}

outcome<> store::stop_requiring(const std::string& topic, bool keys) {
  const guarded_part part{topic, keys};
  auto done = guards_->write(part, std::nullopt);
  if (done) done = guards_->await_nodes(part, std::nullopt);
  if (!done && done.error().code != ec::unknown_topic) return guard_failure(part, done.error());
  // The mark of a deleted topic goes too.
  const auto unmarked = mark_guarded(part.subject(), false);
  if (unmarked) return done || *unmarked ? outcome<>{} : guard_failure(part, done.error());
  auto why = unmarked.error();
  why.message = "the topic has no guard any more, but its subject is still marked as guarded: " + why.message;
  return why;
}

} // namespace pessoa::registry
