// The list of reasons. A reason tells apart the causes that share one error code, so that no program has to search a message.
//
// Its name is stable and travels in the RPC's `Error`. Its number is not, and is never sent or stored. Each reason has a row in
// docs/reference/errors.md. Include this only in sources that set or test a reason, so that a new one recompiles little.
#pragma once

#include "schema/error.hpp"

#include <cstdint>

// One reason a line:
// clang-format off
#define PESSOA_ERROR_REASONS(REASON) \
  /* connections */ \
  REASON(connection_refused) \
  REASON(tls_refused) \
  REASON(tls_not_offered) \
  /* requests to a node */ \
  REASON(group_is_queue) \
  REASON(group_refuses_member) \
  REASON(unknown_topic_setting) \
  REASON(invalid_api_argument) \
  REASON(described_by_another) \
  REASON(table_cannot_grow) \
  REASON(partitioner_unknown) \
  REASON(too_many_producers) \
  /* reading */ \
  REASON(index_missing) \
  REASON(index_behind) \
  REASON(key_misplaced) \
  REASON(leader_cut_off) \
  REASON(overtaken_by_compaction) \
  /* records and schemas */ \
  /* stream applications and connectors */ \
  REASON(record_not_decodable) \
  REASON(record_time_out_of_range) \
  REASON(state_key_too_large) \
  REASON(foreign_repartition_record) \
  REASON(no_state_directory) \
  REASON(local_state_failed) \
  REASON(input_partitions_differ) \
  REASON(input_gained_partitions) \
  REASON(topology_changed) \
  REASON(foreign_records) \
  REASON(database_error) \
  /* end of the list */
// clang-format on

namespace pessoa {

enum class error_reason : uint16_t {
  none = 0,
#define PESSOA_ENUMERATOR(name) name,
  PESSOA_ERROR_REASONS(PESSOA_ENUMERATOR)
#undef PESSOA_ENUMERATOR
};

} // namespace pessoa
