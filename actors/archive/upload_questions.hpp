// A node's part in the surveys of uploads, its own included. Any thread, and free of CAF.
#pragma once

#include "actors/environment.hpp"
#include "schema/records/upload_messages.hpp"

namespace pessoa::actors {

// Answers when each leader on this node has been confirmed, or has failed to be.
void answer_upload_question(const environment& env, node_id from, const peer::ask_uploads& question);
void deliver_upload_answer(const environment& env, node_id from, peer::uploads_told answer);

} // namespace pessoa::actors
