// A queue's default settings must not let its creator write or copy records where it could not by itself.
#pragma once

#include "api/front.hpp"

namespace pessoa::api {

// The settings of dead letters that take the place of the defaults, for a caller that gives the queue `given` and these topics.
// Letters go to a spare topic if the usual one is another's or unfit, and have copies only with the rights that a user would need for them.
share_settings letter_defaults(const front& node, const std::string& queue, const share_settings& given,
                               const std::vector<std::string>& topics);
// The same for a request, which may create its queue.
share_settings first_queue_settings(const front& node, const protocol::share_request& request);

// The caller, as a queue stores it. It is unknown without a login, and below level_with_safe_defaults.
letter_chooser chooser_of(const front& node);
// The same for a request, which may create its queue. A restore only passes on the choice of somebody else.
letter_chooser first_queue_chooser(const front& node, const protocol::share_request& request);
// Error: unsupported_version, if letters with these settings need a chooser, which the cluster cannot record yet.
result<void> check_choice_can_work(const front& node, const std::string& queue, share_settings settings,
                                   const std::vector<std::string>& topics);

// For a dead-letter topic that the caller names. Errors: topic_denied; invalid_config, if it has an owner.
result<void> permit_letter_topic(const front& node, const std::string& name);

} // namespace pessoa::api
