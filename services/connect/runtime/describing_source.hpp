// A source that knows the columns of its records.
#pragma once

#include <map>
#include <string>

namespace pessoa::connect {

// By topic, in the JSON form of docs/reference/columns.md. Empty text: the topic is to have no description of this source.
using topic_descriptions = std::map<std::string, std::string>;

// A second base class of such a source.
class describing_source {
public:
  virtual ~describing_source() = default;
  // After each read: those that are new or have changed. They hold for the records of that batch, before `select`.
  virtual topic_descriptions take_descriptions() = 0;
};

} // namespace pessoa::connect
