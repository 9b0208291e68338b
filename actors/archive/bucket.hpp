// The BUCKET role: one for each node that has --bucket. It reads the routes at each tick, so neither broker nor controller ever
// waits for it, and publishes its findings in node_bucket. docs/internals/protocols/catalogs.md
#pragma once

#include "actors/environment.hpp"
#include "actors/interfaces.hpp"

#include <memory>

namespace pessoa::actors {

class bucket_commands;
struct bucket_parts;

struct bucket_state {
  static inline const char* name = "bucket";
  using pointer = bucket_actor::stateful_pointer<bucket_state>;

  explicit bucket_state(pointer self_pointer);
  ~bucket_state();
  bucket_state(const bucket_state&) = delete;
  bucket_state& operator=(const bucket_state&) = delete;

  void start(environment* env);
  void tick();
  void handle(const bucket_command& command);
  void handle(const bucket_answer& answer);

private:
  void follow_routes();
  void advance();
  void publish();

  pointer self;
  environment* env_ = nullptr;
  std::unique_ptr<bucket_parts> parts_;
  std::unique_ptr<bucket_commands> commands_;
  instant uploads_wait_since_{};
  bool has_problem_ = false; // the log says so
};

bucket_actor::behavior_type bucket(bucket_actor::stateful_pointer<bucket_state> self, environment* env);

} // namespace pessoa::actors
