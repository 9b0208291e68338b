// Asks all nodes where their partitions end, and how far they are uploaded. One survey serves all who wait for one.
#pragma once

#include "actors/archive/bucket_context.hpp"
#include "protocol/archive/offset_gate.hpp"

#include <functional>
#include <memory>
#include <set>
#include <vector>

namespace pessoa::actors {

class upload_survey {
public:
  using outcome = std::shared_ptr<const protocol::surveyed_uploads>;
  using handler = std::function<void(result<outcome>)>;

  explicit upload_survey(const bucket_context& context) : context_(&context) {}

  // `done` gets a survey that begins after this call, and never an error.
  void request(handler done) { next_.push_back(std::move(done)); }
  void advance();

private:
  void begin();
  void finish();

  const bucket_context* context_;
  std::vector<handler> running_, next_;
  std::set<node_id> awaited_;
  protocol::surveyed_uploads found_;
  instant deadline_{}, not_before_{};
};

} // namespace pessoa::actors
