// Begins an archive: draws its id, writes its first catalog, and has it committed. The first archive waits for the probe.
#pragma once

#include "actors/archive/store_probe.hpp"

namespace pessoa::actors {

class archive_founder {
public:
  archive_founder(const bucket_context& context, store_probe& probe)
      : context_(&context), probe_(&probe), callbacks_(context) {}

  // On the controller's node it begins the first archive. Elsewhere it tries the bucket until there is one.
  void advance();
  // In place of the cluster's archive. Answers with the index of the record. Requires: registered(), and !is_running().
  void begin(std::function<void(result<metadata_index>)> done);

  [[nodiscard]] bool is_running() const { return running_; }
  // Inside the answer of begin(), and until the first advance() after the routes have it.
  [[nodiscard]] const archive_id& chosen() const { return drawn_; }
  [[nodiscard]] std::optional<error> problem() const {
    return probe_->problem() ? probe_->problem() : attempts_.problem();
  }

private:
  void try_listing();
  void draw();
  void commit();
  void end(result<metadata_index> outcome);
  void remove_unchosen();

  const bucket_context* context_;
  store_probe* probe_;
  bucket_callbacks callbacks_;
  bucket_attempts attempts_;
  archive_id drawn_, replaces_; // drawn_ stays over failed attempts, whose record may be committed yet
  std::function<void(result<metadata_index>)> done_;
  metadata_index committed_{-1};
  bool running_ = false, has_listed_ = false;
};

} // namespace pessoa::actors
