// The schema store of a cluster, read and changed with the rights of one connection. docs/internals/protocols/schemas.md
//
// Any thread may call. Refusals of all functions: denied, store_failed (the cluster does not answer, or the store has a
// later release's format). Changes are also refused with timed_out, and may then have been stored.
#pragma once

#include "schema/schema_guard.hpp"
#include "services/registry/store/rules.hpp"

#include "pessoa/cluster.hpp"

#include <chrono>
#include <functional>

namespace pessoa::registry {

class store_copy;
class store_log;
class topic_guards;
struct guarded_part;

inline constexpr std::chrono::seconds change_time_max{10};

// The folded records in memory. The stores of several users of one cluster can share it.
std::shared_ptr<store_copy> make_store_copy();

// A stored schema with its id.
struct known_schema {
  int32_t id = 0;
  schema_text source;
  bool is_in_use = false; // see store_state::is_in_use()
  outcome<schema_ptr> parsed;
  std::string guid = {};
};

class store {
public:
  // Sends nothing yet.
  explicit store(client::cluster cluster, std::shared_ptr<store_copy> copy = make_store_copy());
  store(const store&) = delete;
  store& operator=(const store&) = delete;
  ~store();

  // Calls `look` with a state that has every change that was answered before, and returns its outcome. The view is valid
  // only during the call.
  template <class Look>
  std::invoke_result_t<Look, const store_view&> read(const Look& look) {
    std::optional<std::invoke_result_t<Look, const store_view&>> seen;
    PESSOA_CHECK(catch_up_and([&](const store_view& view) { seen = look(view); }));
    return std::move(*seen);
  }
  // From memory if the id is known, also while the cluster is down. Refusal: schema_not_found.
  outcome<known_schema> find(int32_t id);
  // Calls `look` with the state in memory, which may be some seconds old. Unless it returns true, it is called as by read().
  outcome<> recall(const std::function<bool(const store_view&)>& look);

  [[nodiscard]] const client::cluster& cluster() const { return cluster_; }

  // Calls `decide`, which returns outcome<decision<T>>, until its steps are stored. If they change the versions of
  // `subject`, name it, and call update_guard() afterwards: nothing is then stored unless the caller may do that.
  template <class Decide>
  auto write(const Decide& decide, const std::string& subject = {})
      -> outcome<decltype(decide(std::declval<const store_view&>())->answer)> {
    decltype(decide(std::declval<const store_view&>())->answer) answer{};
    PESSOA_CHECK(commit(subject, [&](const store_view& view) -> outcome<std::vector<step>> {
      PESSOA_TRY(auto decided, decide(view));
      answer = std::move(decided.answer);
      return std::move(decided.steps);
    }));
    return answer;
  }

  // These two write the decisions of rules.hpp, and then call update_guard().
  outcome<registered> add(const registration& wanted);
  outcome<std::vector<int32_t>> remove(const std::string& subject, std::optional<int32_t> version,
                                       bool permanent);

  // If a topic requires the schemas of this subject, gives it the present ids, and waits until its leaders have them.
  // With `enough`, a guard that has this id stays as it is, which needs no right to change it.
  outcome<> update_guard(const std::string& subject, std::optional<int32_t> enough = {});
  // From its return on the topic refuses values, or keys, without an id of TOPIC-value, or TOPIC-key. Returns these ids.
  // Refusals: subject_not_found, and store_failed with the cause unknown_topic.
  outcome<std::vector<int32_t>> require(const std::string& topic, bool keys);
  outcome<> stop_requiring(const std::string& topic, bool keys);

private:
  outcome<> catch_up_and(const std::function<void(const store_view&)>& look);
  outcome<> commit(const std::string& subject,
                   const std::function<outcome<std::vector<step>>(const store_view&)>& decide);
  outcome<bool> mark_guarded(const std::string& subject, bool guarded);
  [[nodiscard]] bool is_marked(const std::string& subject) const;
  outcome<std::optional<schema_guard>> find_guard(const guarded_part& part);
  outcome<> check_right_to_guard(const std::string& subject);
  outcome<std::vector<int32_t>> set_guard(const guarded_part& part, bool only_if_set,
                                          std::optional<int32_t> enough);

  client::cluster cluster_;
  std::shared_ptr<store_copy> copy_;
  std::shared_ptr<store_log> log_;
  std::unique_ptr<topic_guards> guards_;
};

} // namespace pessoa::registry
