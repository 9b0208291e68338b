// The messages of PostgreSQL's streaming replication, and of its plugin pgoutput in version 1. Pure; they borrow from the input.
#pragma once

#include "schema/base/result.hpp"

#include <optional>
#include <variant>
#include <vector>

namespace pessoa::connect::pgoutput {

using lsn = uint64_t;
std::string lsn_text(lsn position); // "16/B374D848"
std::optional<lsn> parse_lsn(std::string_view text);

struct cell {
  enum class kind : uint8_t { null, unchanged, text }; // unchanged: a large value that the update left out
  kind is = kind::null;
  std::string_view text;
};
using row = std::vector<cell>;

struct keepalive {
  lsn sent = 0; // the server has decoded its log up to here
  bool wants_reply = false;
};
struct begin {
  lsn commit = 0;
  int64_t time_ms = 0; // since 1970
  uint32_t transaction = 0;
};
struct commit {
  lsn end = 0;
};
struct column {
  std::string_view name;
  uint32_t type = 0;
  bool in_identity = false;
};
struct relation {
  uint32_t id = 0;
  std::string_view schema, name;
  char identity = 'd';
  std::vector<column> columns;
};
// For a domain, the name is that of its base type. The schema is empty for pg_catalog.
struct type {
  uint32_t id = 0;
  std::string_view schema, name;
};
// An insertion has no old row, a deletion no new one. An update has an old row if its identity is FULL or has changed.
struct change {
  uint32_t relation = 0;
  std::optional<row> before, after;
  bool is_update = false;
};
struct truncation {
  std::vector<uint32_t> relations;
};
struct origin {};

using message = std::variant<keepalive, begin, commit, relation, type, change, truncation, origin>;

// One CopyData of the server. Error: malformed_message.
pessoa::result<message> parse(std::string_view data);

// The client's status: the server may forget what lies before `confirmed`, unless that is 0.
std::string status_update(lsn received, lsn confirmed, int64_t now_ms, bool wants_reply);

} // namespace pessoa::connect::pgoutput
