// The exception by which a source's decoder refuses a table's row, and asks to delete the row's earlier version.
#pragma once

#include <stdexcept>

namespace pessoa::streams {

// The record is bad. If the worker goes on, it decodes the record again without its value, as a tombstone.
class bad_row : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

} // namespace pessoa::streams
