// `pessoa set-aside`: reads what a node has set aside, whether it runs or not. Changes nothing.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <functional>
#include <string>
#include <vector>

namespace pessoa::node {

struct set_aside_summary {
  std::string file, topic;
  partition_id partition;
  offset first_offset = no_offset, end_offset = no_offset; // no_offset without a record
  uint64_t records = 0, bytes = 0, damaged_bytes = 0;
  uint64_t aborted_records = 0; // left out, also of `records`
  // Of transactions whose marker is not in the file. They get the header pessoa.transaction=undecided.
  uint64_t undecided_records = 0;
  // Only of a partition's folder:
  bool journal_is_damaged = false; // or missing
  uint64_t missing_offsets = 0;    // before its local start
  uint64_t lost_offsets = 0;       // from there on, as far as its files say that they were durable
  bool is_folder = false;
};

using set_aside_visitor =
    std::function<void(const set_aside_summary& of, offset at, const record_view& record)>;

// Errors: invalid_argument (no data directory), those of reading.
result<std::vector<set_aside_summary>> list_set_aside(const std::string& data);
// `file` is a name from the list, or its path. Or it is the folder of a partition or a file in it. That folder is read
// together with the journal; then the node must not run, and the topic is named by its id. Errors: as above, not_found and
// directory_in_use.
result<set_aside_summary> read_set_aside(const std::string& data, std::string file,
                                         const set_aside_visitor& visit);
// Of an object that was downloaded from the bucket. It names its topic by the id. Errors: corrupt_data, unsupported_version.
result<set_aside_summary> read_downloaded_object(const std::string& file, const bytes& content,
                                                 const set_aside_visitor& visit);

} // namespace pessoa::node
