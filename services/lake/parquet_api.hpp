// The interface of the module that has all uses of Apache Arrow. Its functions throw std::exception.
//
// Arrow's libparquet exports its own copy of OpenSSL, so the program must not link it.
#pragma once

#include "services/lake/fields.hpp"

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace pessoa::lake {

// Some values of one primitive field, with Parquet's levels. Nulls have only levels.
struct leaf_values {
  std::vector<int16_t> definitions, repetitions;
  std::vector<int64_t> integers; // of BOOLEAN, INT32 and INT64
  std::vector<double> reals;
  std::string bytes;        // of byte arrays, one after the other
  std::vector<size_t> ends; // in `bytes`

  void clear() {
    definitions.clear();
    repetitions.clear();
    integers.clear();
    reals.clear();
    bytes.clear();
    ends.clear();
  }
  void add_bytes(std::string_view value) {
    bytes += value;
    ends.push_back(bytes.size());
  }
  [[nodiscard]] std::string_view bytes_at(size_t index) const {
    const auto begin = index == 0 ? 0 : ends[index - 1];
    return std::string_view{bytes}.substr(begin, ends[index] - begin);
  }
};

// The size of a decimal's fixed-length array; 0 if it is stored as an integer.
constexpr int decimal_bytes(int32_t precision) {
  if (precision <= 18) return 0;
  __uint128_t limit = 1;
  for (int32_t i = 0; i < precision; ++i)
    limit *= 10;
  int size = 9;
  while (limit > (__uint128_t{1} << static_cast<unsigned>(8 * size - 1)))
    ++size;
  return size;
}

class parquet_writer {
public:
  virtual ~parquet_writer() = default;
  // One row group. The leaves are in the order of a depth-first walk.
  virtual void write_group(const std::vector<leaf_values>& leaves) = 0;
  virtual void close() = 0;
};

class parquet_reader {
public:
  virtual ~parquet_reader() = default;
  // A primitive field has the kind of its physical type.
  [[nodiscard]] virtual const fields& columns() const = 0;
  [[nodiscard]] virtual int64_t row_count() const = 0;
  // Replaces `into` with the leaf's next values, of which there are none at its end.
  virtual void read(size_t leaf, leaf_values& into) = 0;
};

// A callback returns false if it has failed.
class parquet_library {
public:
  using output = std::function<bool(std::string_view)>;
  using input = std::function<bool(int64_t position, std::span<char> into)>;

  virtual ~parquet_library() = default;
  [[nodiscard]] virtual std::unique_ptr<parquet_writer> open_writer(const fields& columns,
                                                                    output to) const = 0;
  [[nodiscard]] virtual std::unique_ptr<parquet_reader> open_reader(int64_t size, input from) const = 0;
};

// The module's only symbol, a function that returns a pointer to its library. The number changes with this header.
inline constexpr const char* parquet_entry_name = "pessoa_parquet_1";

} // namespace pessoa::lake
