// A sink that stores the tables of one owner in steps: one transaction from a cut to a later one. Topics without cuts come
// through write(). docs/internals/protocols/cuts.md
#pragma once

#include "pessoa/connect/connector.hpp"

#include <string>
#include <utility>

namespace pessoa::connect {

// No fault of a stepping sink: the task opens again at once, and its status stays as it is.
inline error starts_again(std::string why) { return {ec::condition_failed, std::move(why)}; }
inline bool is_new_start(const error& why) { return why.code == ec::condition_failed; }

// A second base class of such a sink. Its open() returns the committed offset. After an error, drop_step() follows.
class stepping_sink {
public:
  virtual ~stepping_sink() = default;
  // As write(), but nobody sees the batch before the commit. The first one begins the step. Rejections leave the earlier
  // batches in it.
  virtual result<rejections> write_in_step(const std::string& owner, const sink_batch& batch) = 0;
  // Requires: the step has a batch, and the last batch of each partition was taken.
  virtual result<void> commit_step(const std::string& owner) = 0;
  // There may be none.
  virtual void drop_step(const std::string& owner) = 0;
};

} // namespace pessoa::connect
