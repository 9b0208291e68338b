// The rights that changes of topics and of the cluster need, whichever protocol asks for them.
#pragma once

#include "api/front.hpp"

namespace pessoa::api {

// Each part of the request needs the right of Kafka's API for that part. Errors: those of front::permit().
result<void> permit_change(const front& to, const alter_topic_request& request);
result<void> permit_change(const front& to, const create_topic_request& request);
result<void> permit_change(const front& to, const operator_request& request);

} // namespace pessoa::api
