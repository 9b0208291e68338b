#include "tools/cli/apply/execution.hpp"

#include "client/access_control.hpp"
#include "client/queue_setup.hpp"
#include "schema/access/scram.hpp"
#include "services/registry/store/store.hpp"
#include "services/registry/store/topic_guards.hpp"
#include "tools/cli/apply/identities.hpp"

#include "pessoa/threads.hpp"

#include <span>

namespace pessoa::cli::apply {

namespace {

constexpr size_t access_batch_max = 500; // a node accepts 1,000 entries
constexpr std::chrono::milliseconds retry_pause{100};

using change_span = std::span<const change>;

bool has_identity(const resource& what) { return what.kind != kinds::rule && what.kind != kinds::quota; }

// Neighbouring changes of users, rules and quotas are one atomic request.
change_span next_batch(change_span rest) {
  const auto can_join = [first = std::get_if<access_update>(&rest[0].how)](const change& next) {
    const auto* access = std::get_if<access_update>(&next.how);
    return first != nullptr && access != nullptr && access->may_end_login == first->may_end_login;
  };
  size_t count = 1;
  while (count < std::min(rest.size(), access_batch_max) && can_join(rest[count]))
    ++count;
  return rest.first(count);
}

access_changed merge_access(change_span batch) {
  access_changed out;
  const auto append = [](auto& to, const auto& more) { to.insert(to.end(), more.begin(), more.end()); };
  for (const auto& each : batch) {
    const auto& update = std::get<access_update>(each.how);
    append(out.users, update.change.users);
    append(out.added, update.change.added);
    append(out.removed, update.change.removed);
    append(out.quotas, update.change.quotas);
    if (update.password)
      out.users.back().verifiers = {make_verifier(digest_kind::sha256, *update.password),
                                    make_verifier(digest_kind::sha512, *update.password)};
  }
  return out;
}

registry::outcome<> update_subject(registry::store& store, const std::string& name,
                                   const subject_update& update) {
  const auto part = registry::guarded_part::of_subject(name);
  if (update.required == false) PESSOA_CHECK(store.stop_requiring(part->topic, part->keys));
  if (update.sets_level)
    PESSOA_CHECK(store.write([&](const registry::store_view& view) {
      return registry::decide_compatibility(view.state, name, update.level);
    }));
  if (update.schema) PESSOA_CHECK(store.add({name, *update.schema}));
  if (update.required == true) PESSOA_CHECK(store.require(part->topic, part->keys));
  if (update.removes) PESSOA_CHECK(store.remove(name, std::nullopt, false));
  return {};
}

class executor {
public:
  executor(const plan& planned, const client::cluster& cluster, ownership_log& log,
           std::chrono::steady_clock::time_point deadline)
      : plan_(planned), cluster_(cluster), log_(log), deadline_(deadline), owned_(planned.owned),
        schemas_(cluster) {}

  client::result<void> run(size_t& done) {
    PESSOA_CHECK(store_ownership());
    for (change_span rest{plan_.changes}; !rest.empty();) {
      const auto batch = next_batch(rest);
      for (const auto& each : batch)
        if (each.action == verb::create)
          owned_.creators[each.what] = {plan_.owner, "", has_identity(each.what)};
      PESSOA_CHECK(store_ownership());
      PESSOA_CHECK(with_retries([&] { return check_removals(batch); }));
      if (const auto made = with_retries([&] { return make(batch); }); !made)
        return give_up(batch, made.error());
      done += batch.size();
      PESSOA_CHECK(with_retries([&] { return confirm_creations(batch); }));
      for (const auto& each : batch)
        if (each.action == verb::remove) owned_.creators.erase(each.what);
      PESSOA_CHECK(store_ownership());
      rest = rest.subspan(batch.size());
    }
    return {};
  }

private:
  client::result<void> with_retries(const std::function<client::result<void>()>& attempt) const {
    for (;; sleep_for(retry_pause))
      if (auto outcome = attempt(); outcome || !may_pass_soon(outcome.error()) || now() >= deadline_)
        return outcome;
  }

  client::result<void> store_ownership() {
    return with_retries([this] { return log_.store(owned_); });
  }

  // Has at least `what`, if that exists. All users come at once, so a batch needs one call.
  client::result<identity_map> read_identities(const resource& what) {
    identity_map out;
    if (what.kind == kinds::topic) {
      const auto topic = find_confirmed_topic(cluster_, what.name);
      if (!topic && topic.error().code != ec::unknown_topic) return topic.error();
      if (topic) out[what.name] = {topic->id, false};
    } else if (what.kind == kinds::queue) {
      const auto queue = client::read_stored_queue(cluster_, what.name);
      if (!queue && queue.error().code != ec::not_found) return queue.error();
      if (queue) out[what.name] = identity_of(*queue);
    } else if (what.kind == kinds::user) {
      PESSOA_TRY(const auto listed, client::access_control{cluster_}.list());
      for (const auto& user : listed.users)
        out[user.name] = identity_of(user);
    } else {
      const auto read = schemas_.read([&out](const registry::store_view& view) {
        out = subject_identities(view.state);
        return registry::outcome<>{};
      });
      if (!read) return read.error().to_error();
    }
    return out;
  }

  // A deletion goes by name, so the identity is compared once more just before it.
  client::result<void> check_removals(change_span batch) {
    std::optional<identity_map> present;
    for (const auto& each : batch) {
      if (each.action != verb::remove || !has_identity(each.what)) continue;
      if (!present) {
        PESSOA_TRY(present, read_identities(each.what));
      }
      const auto found = present->find(each.what.name);
      if (found != present->end() && !owned_.creators.at(each.what).has_created(found->second))
        return {each.what.kind == kinds::topic ? ec::topic_exists : ec::invalid_argument,
                each.what.text() + ": it was deleted and created again meanwhile"};
    }
    return {};
  }

  // One that the node does not show yet stays pending, until the next run finds it.
  client::result<void> confirm_creations(change_span batch) {
    std::optional<identity_map> present;
    for (const auto& each : batch) {
      if (each.action != verb::create || !owned_.creators.at(each.what).is_pending) continue;
      if (!present) {
        PESSOA_TRY(present, read_identities(each.what));
      }
      if (const auto found = present->find(each.what.name); found != present->end())
        owned_.creators.at(each.what) = {plan_.owner, found->second.id};
    }
    return {};
  }

  // After a refusal, a thing of this name is somebody else's. A subject takes several requests, so it may exist all the same.
  client::error give_up(change_span batch, client::error why) {
    if (!why.in_doubt() && why.code != ec::timed_out) {
      for (const auto& each : batch)
        if (each.action == verb::create && each.what.kind != kinds::subject) owned_.creators.erase(each.what);
      (void)log_.store(owned_); // the first error is the one to report
    }
    why.message = (batch.size() == 1 ? batch[0].what.text() : "users, rules and quotas") + ": " + why.message;
    return why;
  }

  client::result<void> make(change_span batch) {
    return std::visit([&](const auto& how) { return perform(batch, how); }, batch[0].how);
  }

  client::result<void> perform(change_span batch, const client::new_topic& topic) {
    PESSOA_TRY(const auto created, client::admin{cluster_}.create_topic(topic));
    owned_.creators.at(batch[0].what) = {plan_.owner, created.id};
    return {};
  }

  client::result<void> perform(change_span /*batch*/, const client::topic_change& request) {
    PESSOA_CHECK(client::admin{cluster_}.alter_topic(request));
    return {};
  }

  client::result<void> perform(change_span batch, const topic_removal& /*removal*/) {
    const auto deleted = client::admin{cluster_}.delete_topic(batch[0].what.name);
    return !deleted && deleted.error().code == ec::unknown_topic ? client::result<void>{} : deleted;
  }

  client::result<void> perform(change_span /*batch*/, const client::new_queue& queue) {
    PESSOA_TRY(const bool is_new, client::queue_admin{cluster_}.create(queue));
    if (!is_new) return {ec::invalid_argument, "somebody else has created it meanwhile"};
    return {};
  }

  client::result<void> perform(change_span batch, const queue_update& update) {
    const auto& name = batch[0].what.name;
    if (!update.config.empty()) PESSOA_CHECK(client::queue_admin{cluster_}.alter(name, update.config));
    if (update.new_topics.empty()) return {};
    return client::add_topics_to_queue(cluster_, name, update.new_topics);
  }

  client::result<void> perform(change_span batch, const queue_removal& /*removal*/) {
    return client::queue_admin{cluster_}.remove(batch[0].what.name);
  }

  client::result<void> perform(change_span batch, const access_update& /*first*/) {
    return client::access_control{cluster_}.store(merge_access(batch));
  }

  client::result<void> perform(change_span batch, const subject_update& update) {
    const auto updated = update_subject(schemas_, batch[0].what.name, update);
    return updated ? client::result<void>{} : updated.error().to_error();
  }

  const plan& plan_;
  const client::cluster& cluster_;
  ownership_log& log_;
  const std::chrono::steady_clock::time_point deadline_;
  ownership owned_;
  registry::store schemas_;
};

} // namespace

bool may_pass_soon(const client::error& why) { return why.retriable() && why.code != ec::disk_full; }

progress carry_out(const plan& planned, const client::cluster& cluster, ownership_log& log,
                   std::chrono::steady_clock::time_point deadline) {
  PESSOA_ASSERT(planned.mistakes.empty(), planned.mistakes.size());
  progress out;
  if (const auto ended = executor{planned, cluster, log, deadline}.run(out.done); !ended)
    out.failure = ended.error();
  return out;
}

} // namespace pessoa::cli::apply
