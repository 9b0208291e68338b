// The changes that make a cluster match a file, in the order in which they are made. Planning is pure: it reads two states.
//
// A plan with a mistake must not be carried out. The plan for the state after a complete run has no change.
#pragma once

#include "tools/cli/apply/cluster_state.hpp"

#include <variant>

namespace pessoa::cli::apply {

struct topic_removal {};
struct queue_update {
  setting_map config;
  std::vector<std::string> new_topics;
};
struct queue_removal {};
// One user, rule or quota.
struct access_update {
  access_changed change;
  std::optional<std::string> password = {}; // its verifiers need a random salt, so the plan has none
  bool may_end_login = false; // or take a right that the run needs: such changes come last, in one request
};
struct subject_update {
  bool sets_level = false;
  std::optional<registry::compatibility> level = {};
  std::optional<registry::schema_text> schema = {};
  std::optional<bool> required = {};
  bool removes = false;
};
using step = std::variant<client::new_topic, client::topic_change, topic_removal, client::new_queue,
                          queue_update, queue_removal, access_update, subject_update>;

enum class verb : uint8_t { create, alter, remove };

struct change {
  verb action = verb::create;
  resource what;
  step how;
  std::vector<std::string> details = {}; // for people; never a password
  std::vector<std::string> risks = {};   // not empty: it is destructive
};

struct plan {
  std::string owner;
  ownership owned; // to be stored before the first change
  std::vector<change> changes;
  std::vector<std::string> notes;
  std::set<resource>
      leftovers; // the cluster differs from the file in these, also afterwards; each has a note
  mistake_list mistakes;
};

plan make_plan(const wanted_state& wanted, const cluster_state& found, bool prunes);

} // namespace pessoa::cli::apply
