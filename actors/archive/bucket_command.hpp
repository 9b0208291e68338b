// Requests of operators and restores to the bucket actor. Any node with --bucket takes them. Free of CAF.
#pragma once

#include "actors/responder.hpp"
#include "schema/ids.hpp"

#include <string>
#include <vector>

namespace pessoa::actors {

struct bucket_outcome {
  archive_id archive;                  // of the cluster, afterwards
  uint64_t removed = 0;                // foreign catalogs of a claim; objects of a purge
  std::vector<std::string> notes = {}; // for the operator, one sentence each
};

// Answered when all is done and node_bucket::status() shows it. Each may be repeated. Errors: those of the store and the controller,
// not_found (no such folder), invalid_argument (refused, with the reason), overloaded (another claim or purge runs).
struct bucket_command {
  enum class action : uint8_t {
    survey,       // lists the catalogs and the folders now
    await_survey, // gives the outcome of the newest such listing, and begins one only if there was none
    claim, // removes the foreign catalogs; in a bucket without catalogs it writes one, or begins a new archive
    purge  // removes the stray folder `id`; it needs the permit
  };

  action what = action::survey;
  std::array<uint8_t, 16> id = {}; // of a topic or an archive, from parse_uuid()
  responder_ptr<bucket_outcome> reply;
  bool is_for_restore = false; // of a claim: the archive stays inherited
};

} // namespace pessoa::actors
