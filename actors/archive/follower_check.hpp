// A follower's own check of the objects whose records it is to give up. It runs in the replica's actor.
//
// The leader's check says nothing about this node's view of the bucket, which may be another directory or server.
#pragma once

#include "actors/archive/object_reader.hpp"
#include "protocol/partition/partition_follower.hpp"

namespace pessoa::actors {

class follower_check {
public:
  // Requires: the node has a bucket. After each function that `actor` runs, call take_passed() and advance().
  follower_check(environment& env, const partition_key& key, actor_executor actor);
  ~follower_check();
  follower_check(const follower_check&) = delete;
  follower_check& operator=(const follower_check&) = delete;

  // Begins the wanted check, unless one runs or has just failed.
  void advance(const std::optional<protocol::bucket_check>& wanted);
  // An eviction may end at an earlier object than was wanted.
  [[nodiscard]] std::optional<protocol::bucket_check> take_passed() {
    return std::exchange(passed_, std::nullopt);
  }
  [[nodiscard]] std::optional<instant> next_deadline() const { return pause_.end(env_.time->now()); }

private:
  struct reader {
    explicit reader(archive_context surroundings) : context(std::move(surroundings)) {}
    archive_context context;
    object_reader objects{context};
  };

  void open(const archive_id& archive);
  void on_listed(const result<header_ptr>& newest);
  void check_next(const header_ptr& newest);
  void pass();
  void fail(const error& why);
  void forget_failures();

  environment& env_;
  partition_key key_;
  actor_executor actor_;
  std::shared_ptr<reader> reader_;
  std::optional<protocol::bucket_check> running_, passed_;
  offset next_{0};        // the records of the check are found up to here; a failure keeps it
  header_ptr last_;       // the object that ends there
  instant checked_at_{};  // of that one
  bool restarts_ = false; // those checks are old, so they are repeated once the object at `next_` is found
  instant first_checked_at_{}; // of the objects up to `next_`
  size_t failures_ = 0;
  retry_pause pause_;
};

} // namespace pessoa::actors
