// The member actors of a node: one for each connection and consumer group in which that connection has a member.
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace pessoa::node {

// Holds the actors' handles, which must not outlive the actor system as a connection may. Any thread.
class member_registry {
public:
  member_registry(caf::actor_system& system, actors::environment* env) : system_(system), env_(env) {}

  caf::actor_id spawn(const std::string& group, std::function<void()> on_rebalance);
  // Requires: it was spawned, and not ended.
  [[nodiscard]] actors::member_actor handle(caf::actor_id id) const;
  void end(caf::actor_id id);
  // The number of actors, by group.
  [[nodiscard]] std::map<std::string, size_t> count_by_group() const;

private:
  struct entry {
    actors::member_actor actor;
    std::string group;
  };

  caf::actor_system& system_;
  actors::environment* env_;
  mutable std::mutex mutex_;
  std::map<caf::actor_id, entry> members_;
};

// The member actors of one connection, which end with it. For use on the connection's loop.
class connection_members {
public:
  // `on_rebalance` makes them native members. It is called on any thread.
  explicit connection_members(std::weak_ptr<member_registry> registry,
                              std::function<void()> on_rebalance = {})
      : registry_(std::move(registry)), on_rebalance_(std::move(on_rebalance)) {}
  connection_members(const connection_members&) = delete;
  connection_members& operator=(const connection_members&) = delete;
  ~connection_members() { end_all(); }

  // The actor for this group, spawned at the first call. Null when the connection has members in too many groups: the
  // loss of these is noticed when their sessions expire.
  actors::member_actor actor_for(const std::string& group);
  [[nodiscard]] bool are_native() const { return static_cast<bool>(on_rebalance_); }
  void end_all();

private:
  std::weak_ptr<member_registry> registry_;
  std::function<void()> on_rebalance_;
  std::map<std::string, caf::actor_id> by_group_;
};

} // namespace pessoa::node
