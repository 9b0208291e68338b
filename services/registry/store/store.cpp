#include "services/registry/store/store.hpp"

#include "client/runtime.hpp"
#include "schema/base/joined.hpp"
#include "services/registry/store/store_log.hpp"
#include "services/registry/store/topic_guards.hpp"

#include "pessoa/threads.hpp"
#include "schema/base/shell_word.hpp"

#include <utility>

#include <charconv>
#include <cstdlib>

namespace pessoa::registry {

namespace {

using namespace std::chrono_literals;

bool may_pass(const client::error& e) {
  return e.code != ec::disk_full && e.code != ec::topic_restoring
         && (e.retriable() || e.in_doubt() || e.code == ec::timed_out || e.code == ec::unknown_topic
             || e.code == ec::unknown_topic_id);
}

refusal change_timed_out(const std::string& why) {
  return {refusal_code::timed_out,
          "the change was not confirmed in time (" + why
              + "); it may be stored: look at the subject, and repeat it if it is not"};
}

// Random, so that writers who have collided do not collide again.
outcome<int32_t> choose_first_id() {
  constexpr uint64_t choices = 1U << 30U;
  const char* variable = std::getenv("PESSOA_FIRST_SCHEMA_ID");
  const std::string_view given = variable != nullptr ? variable : "";
  if (given.empty())
    return drawn_ids_min + static_cast<int32_t>(client::current_runtime().random().below(choices));
  int32_t id = 0;
  if (std::from_chars(given.begin(), given.end(), id).ptr == given.end() && id > 0) return id;
  return refusal{refusal_code::not_permitted,
                 "PESSOA_FIRST_SCHEMA_ID is not a number from 1 to 2147483647: correct or unset it"};
}

void back_off() { sleep_for(client::current_runtime().random().below(10'000) * 1us); }

refusal stored_but(const std::string& done, const std::string& subject, refusal why) {
  const auto part = guarded_part::of_subject(subject).value();
  why.message =
      joined(done, ", but ", why.message, "; ",
             cited(command_for("schema require", part.topic, part.keys ? "--keys" : "")), " completes it");
  return why;
}

} // namespace

std::shared_ptr<store_copy> make_store_copy() { return std::make_shared<store_copy>(); }

store::store(client::cluster cluster, std::shared_ptr<store_copy> copy)
    : cluster_(cluster), copy_(std::move(copy)), log_(std::make_shared<store_log>(cluster, copy_)),
      guards_(std::make_unique<topic_guards>(std::move(cluster))) {}

store::~store() = default;

outcome<> store::catch_up_and(const std::function<void(const store_view&)>& look) {
  for (;;) {
    const auto generation = log_->catch_up();
    if (!generation) return store_failure(generation.error());
    if (copy_->look(*generation, look)) return {};
  }
}

outcome<> store::recall(const std::function<bool(const store_view&)>& look) {
  bool is_enough = false;
  if (log_->may_read_copy())
    copy_->look(copy_->where().generation, [&](const store_view& view) { is_enough = look(view); });
  return is_enough ? outcome<>{} : catch_up_and(look);
}

outcome<known_schema> store::find(int32_t id) {
  std::optional<known_schema> found;
  const auto look = [&](const store_view& view) {
    found.reset();
    if (const auto stored = view.state.schemas().find(id); stored != view.state.schemas().end())
      found = {id, stored->second, view.state.is_in_use(id), view.cache.parsed(view.state, id),
               view.state.about(id).guid};
    return found && found->is_in_use;
  };
  PESSOA_CHECK(recall(look));
  if (found) return std::move(*found);
  return refusal{refusal_code::schema_not_found, joined("Schema ", id, " not found")};
}

// A decision depends only on the state, so all attempts for one revision have the same record, and may arrive in any order.
outcome<> store::commit(const std::string& subject,
                        const std::function<outcome<std::vector<step>>(const store_view&)>& decide) {
  const auto deadline = now() + change_time_max;
  change attempt{0, std::to_string(client::current_runtime().random().next()), {}};
  std::shared_ptr<void> turn;
  bool has_right = false;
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
    if (!std::exchange(has_right, true)) PESSOA_CHECK(check_right_to_guard(subject));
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

outcome<registered> store::add(const registration& wanted) {
  auto request = wanted;
  PESSOA_TRY(request.first_id, choose_first_id());
  PESSOA_TRY(
      const auto done,
      write([&](const store_view& view) { return decide_registration(view, request); }, request.subject));
  if (const auto updated = update_guard(request.subject, done.id); !updated)
    return stored_but(joined("the schema has the id ", done.id), request.subject, updated.error());
  return done;
}

outcome<std::vector<int32_t>> store::remove(const std::string& subject, std::optional<int32_t> version,
                                            bool permanent) {
  auto done =
      write([&](const store_view& view) { return decide_deletion(view.state, subject, version, permanent); },
            subject);
  if (!done && done.error().http_status() != 404) return done;
  // Also if it is gone already: an earlier attempt may have been stored without an answer.
  const auto updated = update_guard(subject);
  if (done && !updated) return stored_but("the deletion is stored", subject, updated.error());
  return done;
}

} // namespace pessoa::registry
