// CAF's type ids for our messages: one block, in the order of actors/messages.hpp. Messages stay inside the process, so
// the ids are no wire format and may change freely.
//
// Include this wherever messages are sent or actors are spawned (CAF_ENABLE_TYPE_ID_CHECKS makes forgetting an error).
#pragma once

#include "actors/interfaces.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/type_id.hpp>

#define PESSOA_MESSAGE(type) CAF_ADD_TYPE_ID(pessoa, (std::shared_ptr<pessoa::actors::type>))

CAF_BEGIN_TYPE_ID_BLOCK(pessoa, caf::first_custom_type_id)
PESSOA_MESSAGE(produce_command)
PESSOA_MESSAGE(fetch_command)
PESSOA_MESSAGE(fetch_abandoned)
PESSOA_MESSAGE(offset_query)
PESSOA_MESSAGE(epoch_query)
PESSOA_MESSAGE(status_query)
PESSOA_MESSAGE(index_query)
PESSOA_MESSAGE(index_answered)
PESSOA_MESSAGE(delete_records_command)
PESSOA_MESSAGE(settings_change)
PESSOA_MESSAGE(commit_written)
PESSOA_MESSAGE(commit_done)
PESSOA_MESSAGE(upkeep_done)
PESSOA_MESSAGE(compaction_done)
PESSOA_MESSAGE(links_changed)
PESSOA_MESSAGE(follower_read_admitted)
PESSOA_MESSAGE(follower_read)
PESSOA_MESSAGE(paced_fetch)
PESSOA_MESSAGE(proposal_answered)
PESSOA_MESSAGE(role_command)
PESSOA_MESSAGE(log_returned)
PESSOA_MESSAGE(epoch_failed)
PESSOA_MESSAGE(replica_stop)
PESSOA_MESSAGE(verify_command)
PESSOA_MESSAGE(log_job_done)
PESSOA_MESSAGE(table_query)
PESSOA_MESSAGE(table_job_done)
PESSOA_MESSAGE(replica_closed)
PESSOA_MESSAGE(metadata_committed)
PESSOA_MESSAGE(log_opened)
PESSOA_MESSAGE(partition_leading)
PESSOA_MESSAGE(replica_failed)
PESSOA_MESSAGE(failure_reported)
PESSOA_MESSAGE(replica_released)
PESSOA_MESSAGE(replica_wanted)
PESSOA_MESSAGE(replica_gone)
PESSOA_MESSAGE(loss_acceptance)
PESSOA_MESSAGE(replica_rebuilt)
PESSOA_MESSAGE(leftovers_found)
PESSOA_MESSAGE(broker_leave)
PESSOA_MESSAGE(broker_stop)
PESSOA_MESSAGE(index_wait)
PESSOA_MESSAGE(all_ready_wait)
PESSOA_MESSAGE(controller_command)
PESSOA_MESSAGE(controller_stop)
PESSOA_MESSAGE(metadata_commit_done)
PESSOA_MESSAGE(metadata_position_saved)
PESSOA_MESSAGE(metadata_snapshot_written)
PESSOA_MESSAGE(peer_word)
PESSOA_MESSAGE(peer_linked)
PESSOA_MESSAGE(link_lost)
PESSOA_MESSAGE(node_stop)
PESSOA_MESSAGE(group_command)
PESSOA_MESSAGE(transaction_command)
PESSOA_MESSAGE(transaction_message)
PESSOA_MESSAGE(coordinator_log_event)
PESSOA_MESSAGE(worker_command)
PESSOA_MESSAGE(task_finished)
PESSOA_MESSAGE(log_changed)
PESSOA_MESSAGE(evicted_fetch)
PESSOA_MESSAGE(archive_request)
PESSOA_MESSAGE(bucket_answer)
PESSOA_MESSAGE(bucket_command)
PESSOA_MESSAGE(producer_id_request)
PESSOA_MESSAGE(producer_ids_arrived)
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::broker_actor))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::tick_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::retire_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::upkeep_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::compact_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::fold_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::index_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::log_used_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::scrub_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::disk_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::poll_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::rebalance_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::routes_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::make_room_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::leaving_atom))
CAF_ADD_TYPE_ID(pessoa, (pessoa::actors::roles_atom))
CAF_END_TYPE_ID_BLOCK(pessoa)

#undef PESSOA_MESSAGE

namespace caf {
// Shared pointers to plain values never leave the process.
template <class T>
struct allowed_unsafe_message_type<std::shared_ptr<T>> : std::true_type {};
} // namespace caf
