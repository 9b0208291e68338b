// A source that knows the columns of its records.
#pragma once

#include <map>
#include <string>

namespace pessoa::connect {

struct source_description {
  std::string json; // as in docs/reference/columns.md; empty: the topic is to have none of this source
  bool is_published = true; // false: it is not true of the encoded values, and serves only `select`
};
using topic_descriptions = std::map<std::string, source_description>; // by topic

// A second base class of such a source.
class describing_source {
public:
  virtual ~describing_source() = default;
  // After each read: those that are new or have changed. They hold for the records of that batch, before `select`.
  virtual topic_descriptions take_descriptions() = 0;
};

} // namespace pessoa::connect
