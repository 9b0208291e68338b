// A value that a query cannot use: a failed conversion, an overflow or a division by zero.
#pragma once

#include <stdexcept>

namespace pessoa::sql {

class data_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

} // namespace pessoa::sql
