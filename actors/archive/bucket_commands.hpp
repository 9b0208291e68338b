// Carries out the commands of operators: any number of surveys, and one claim or purge at a time.
#pragma once

#include "actors/archive/bucket_command.hpp"
#include "actors/archive/bucket_parts.hpp"

#include <deque>

namespace pessoa::actors {

class bucket_commands {
public:
  explicit bucket_commands(bucket_parts& parts) : parts_(&parts), callbacks_(parts.context) {}

  void handle(const bucket_command& command);
  void advance();

private:
  using positions = std::vector<protocol::log_position>;
  using step = std::function<void()>;

  struct running_command {
    bucket_command::action what;
    protocol::folder_id id;
    archive_id archive;
    std::vector<responder_ptr<bucket_outcome>> replies;
    bool is_for_restore = false;
    bucket_outcome outcome = {};
  };
  struct index_wait {
    metadata_index index;
    instant deadline;
    step next;
  };
  // The search for objects that are missing, in a bucket without catalogs.
  struct gap_search {
    struct partition {
      std::string name, newest_key;
      std::vector<protocol::object_number> numbers; // descending
    };
    std::deque<topic_id> topics;
    std::deque<partition> partitions = {}; // of the topic that was listed last
    bool found_objects = false;
  };

  // A callback that ends the command at an error, or if the cluster has another archive by then.
  template <class T>
  std::function<void(result<T>)> then(std::function<void(T)> next);
  std::function<void(result<void>)> then(step next);
  [[nodiscard]] bool goes_on(const result<void>& outcome);
  void when_applied(metadata_index index, step next);
  void ask_controller(controller_request request, step next);
  void survey(responder_ptr<bucket_outcome> first_reply);
  void await_survey(const responder_ptr<bucket_outcome>& reply);
  void end(const result<void>& outcome);

  // bucket_claim.cpp
  void claim();
  void take_archive(const positions& listed);
  void end_claim();
  void search_gaps(const std::shared_ptr<gap_search>& search);
  void list_topic(const std::shared_ptr<gap_search>& search);
  void begin_anew();

  void purge();
  void purge_archive();
  void end_purge(uint64_t removed);

  [[nodiscard]] const bucket_context& context() const { return parts_->context; }

  struct survey_run {
    archive_id archive;
    std::vector<responder_ptr<bucket_outcome>> replies;
    std::optional<result<bucket_outcome>> outcome = {};
  };

  bucket_parts* parts_;
  bucket_callbacks callbacks_;
  std::optional<running_command> running_;
  std::optional<index_wait> wait_;
  std::shared_ptr<survey_run> newest_survey_;
};

template <class T>
std::function<void(result<T>)> bucket_commands::then(std::function<void(T)> next) {
  return callbacks_.of<T>([this, next = std::move(next)](result<T> outcome) {
    if (goes_on(success_of(outcome))) next(std::move(*outcome));
  });
}

// The answer to a command whose archive has ended under it.
inline error archive_changed() {
  return {ec::unknown_result, "the cluster has got another archive meanwhile: try again"};
}

} // namespace pessoa::actors
