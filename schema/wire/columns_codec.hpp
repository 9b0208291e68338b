// A topic's description of its columns in Cap'n Proto messages.
#pragma once

#include "schema/records/stored_columns.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::wire {

inline void write_columns(const stored_columns& columns, Columns::Builder out) {
  out.setPublisher({columns.publisher.c_str(), columns.publisher.size()});
  out.setOwner({columns.owner.c_str(), columns.owner.size()});
  out.setJson({columns.json.c_str(), columns.json.size()});
}

inline stored_columns read_columns(Columns::Reader in) {
  const auto copy = [](capnp::Text::Reader value) { return std::string{value.cStr(), value.size()}; };
  return {copy(in.getPublisher()), copy(in.getOwner()), copy(in.getJson())};
}

} // namespace pessoa::wire
