// Shared by the commands of `pessoa queue`.
#pragma once

#include "pessoa/queue_admin.hpp"
#include "services/program/connection.hpp"

#include <set>

namespace pessoa::cli {

void add_queue(program::command root, program::invocation& inv);
void add_queue_dead(program::command queue, program::invocation& inv);
void add_queue_describe(program::command queue, program::invocation& inv);
void add_queue_discard(program::command queue, program::invocation& inv);
void add_queue_retry(program::command queue, program::invocation& inv);
void add_queue_seek(program::command queue, program::invocation& inv);
void add_queue_work(program::command queue, program::invocation& inv);

// The positional NAME, which is required.
void add_queue_name(program::command app, std::string& target);
// --from TOPIC[,TOPIC]..., which may be repeated. The names are checked, and none is kept twice.
void add_queue_topics(program::command app, std::vector<std::string>& target, std::string about);

// --letter NUMBER[,NUMBER]..., which may be repeated.
void add_queue_letters(program::command app, std::set<int64_t>& target, std::string about);

// As fail(). Workers or a consumer group that are in the way are no wrong use of the command, but a wrong setting is.
int fail_for_queue(program::console& term, const client::error& why);
// "1 job", "2 jobs"
std::string number_of(int64_t count, std::string_view thing);

} // namespace pessoa::cli
