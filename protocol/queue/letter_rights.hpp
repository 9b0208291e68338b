// A queue writes its dead letters on behalf of the user who chose their topic. So they may only carry what that user could
// read from the job's topic and write to theirs. Pure.
#pragma once

#include "protocol/access/access_state.hpp"
#include "protocol/queue/queue_config.hpp"

namespace pessoa::protocol {

struct letter_verdict {
  std::string refusal = {}; // the cause. Not empty: no letter is written, and the jobs stay dying
  bool has_reasons = true;  // a worker's reason may quote its job
};

// For the jobs of topic `source`. Where the chooser is unknown, letters may carry what all readers of their topic can read anyway.
[[nodiscard]] letter_verdict judge_letters(const access_state& access, const std::string& queue,
                                           const queue_config& config, const letter_chooser& chooser,
                                           const std::string& source);

// The ways out of a refusal. `is_upgraded`: the cluster can record a chooser.
[[nodiscard]] std::string letter_remedy(const std::string& queue, const queue_config& config,
                                        const letter_chooser& chooser, bool is_upgraded);

} // namespace pessoa::protocol
