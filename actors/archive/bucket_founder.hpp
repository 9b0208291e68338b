// Begins an archive: draws its id, checks that the store refuses to create its first catalog twice, and has it committed.
#pragma once

#include "actors/archive/bucket_context.hpp"

namespace pessoa::actors {

class archive_founder {
public:
  explicit archive_founder(const bucket_context& context) : context_(&context), callbacks_(context) {}

  // On the controller's node it begins the first archive. Elsewhere it tries the bucket until there is one.
  void advance();
  // In place of the cluster's archive. Answers with the index of the record. Requires: registered(), and !is_running().
  void begin(std::function<void(result<metadata_index>)> done);

  [[nodiscard]] bool is_running() const { return running_; }
  // Only inside the answer of begin().
  [[nodiscard]] const archive_id& chosen() const { return drawn_; }
  [[nodiscard]] std::optional<error> problem() const { return attempts_.problem(); }

private:
  void try_listing();
  void create_again(const std::string& key, const bytes& content);
  void commit();
  void end(result<metadata_index> outcome);
  void remove_unchosen();

  const bucket_context* context_;
  bucket_callbacks callbacks_;
  bucket_attempts attempts_;
  archive_id drawn_, replaces_; // drawn_ stays over failed attempts, whose record may be committed yet
  std::function<void(result<metadata_index>)> done_;
  metadata_index committed_{-1};
  bool running_ = false, has_listed_ = false;
};

} // namespace pessoa::actors
