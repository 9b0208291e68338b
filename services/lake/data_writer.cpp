#include "services/lake/data_writer.hpp"

#include "schema/base/result.hpp"
#include "schema/base/utf8.hpp"
#include "services/lake/parquet_loader.hpp"

#include <cmath>

namespace pessoa::lake {

namespace {

constexpr size_t bound_characters = 16;
// An estimate, so that many files with few rows count against the memory too.
constexpr size_t empty_leaf_bytes = 600;

bool is_real(const field& of) { return of.kind == type_kind::float32 || of.kind == type_kind::float64; }

// Readers disagree on the order of UUIDs.
bool has_bounds(const field& of) {
  return !of.is_nested() && !of.is_json && of.kind != type_kind::uuid && of.kind != type_kind::binary;
}

bool is_less(const field& of, const cell& a, const cell& b) {
  if (of.kind == type_kind::string) return a.text < b.text;
  return is_real(of) ? a.real < b.real || (a.real == b.real && std::signbit(a.real) && !std::signbit(b.real))
                     : a.integer < b.integer;
}

std::string big_endian(__int128_t value, int size) {
  std::string out(static_cast<size_t>(size), '\0');
  for (auto byte = out.rbegin(); byte != out.rend(); ++byte, value >>= 8)
    *byte = static_cast<char>(value);
  return out;
}

template <class Number>
std::string little_endian(Number value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

std::string encode_bound(const field& of, const cell& value) {
  switch (of.kind) {
  case type_kind::boolean:
    return little_endian(static_cast<int8_t>(value.integer));
  case type_kind::int32:
  case type_kind::date:
    return little_endian(static_cast<int32_t>(value.integer));
  case type_kind::float32:
    return little_endian(static_cast<float>(value.real));
  case type_kind::float64:
    return little_endian(value.real);
  case type_kind::string:
    return value.text;
  case type_kind::decimal: {
    int size = 1;
    while ((value.integer >> (8 * size - 1)) != 0 && (value.integer >> (8 * size - 1)) != -1)
      ++size;
    return big_endian(value.integer, size);
  }
  default:
    return little_endian(static_cast<int64_t>(value.integer));
  }
}

// A prefix is below the text, so a character of it is raised. None if no character can be without another length.
std::optional<std::string> upper_prefix(const std::string& text) {
  std::string prefix{first_characters(text, bound_characters)};
  if (prefix.size() == text.size()) return prefix;
  while (!prefix.empty()) {
    const auto last = static_cast<unsigned char>(prefix.back());
    if (last != 0x7f && last != 0xbf) {
      ++prefix.back();
      return prefix;
    }
    prefix.resize(first_characters(prefix, count_characters(prefix) - 1).size());
  }
  return std::nullopt;
}

} // namespace

const fields& position_columns() {
  static const fields columns{
      {.name = "file_path", .kind = type_kind::string, .id = 2147483546, .is_required = true},
      {.name = "pos", .kind = type_kind::int64, .id = 2147483545, .is_required = true}};
  return columns;
}

data_writer::data_writer(fields columns, std::string name, partition_value partition)
    : columns_(std::move(columns)), name_(std::move(name)), partition_(partition),
      trees_(leaf_tree::make(columns_)), leaves_(trees_.back().end), extremes_(columns_.size()),
      buffered_bytes_(leaves_.size() * empty_leaf_bytes) {}

void data_writer::add_levels(const leaf_tree& at, int16_t repetition, int16_t definition) {
  for (auto leaf = at.begin; leaf < at.end; ++leaf) {
    leaves_[leaf].repetitions.push_back(repetition);
    leaves_[leaf].definitions.push_back(definition);
    buffered_bytes_ += 2 * sizeof definition;
  }
}

void data_writer::shred(const leaf_tree& at, const cell& value, int16_t repetition, int16_t definition) {
  const auto& of = *at.of;
  if (value.is_null) return add_levels(at, repetition, definition);
  if (!of.is_required) ++definition;
  if (of.is_nested()) {
    if (value.parts.empty()) return add_levels(at, repetition, definition);
    if (of.kind != type_kind::record) ++definition;
    for (size_t i = 0; i < value.parts.size(); ++i)
      shred(at.parts[i % at.parts.size()], value.parts[i], i < at.parts.size() ? repetition : at.repetition,
            definition);
    return;
  }
  add_levels(at, repetition, definition);
  auto& leaf = leaves_[at.begin];
  const auto bytes_before = leaf.bytes.size();
  if (of.kind == type_kind::string || of.kind == type_kind::uuid || of.kind == type_kind::binary)
    leaf.add_bytes(value.text);
  else if (is_real(of))
    leaf.reals.push_back(value.real);
  else if (const auto size = decimal_bytes(of.precision); size > 0)
    leaf.add_bytes(big_endian(value.integer, size));
  else
    leaf.integers.push_back(static_cast<int64_t>(value.integer));
  buffered_bytes_ += sizeof(int64_t) + leaf.bytes.size() - bytes_before;
}

int64_t data_writer::add(const row& values) {
  for (size_t i = 0; i < columns_.size(); ++i) {
    const auto& of = columns_[i];
    const auto& value = values[i];
    auto& seen = extremes_[i];
    shred(trees_[i], value, 0, 0);
    if (value.is_null) {
      ++seen.nulls;
    } else if (is_real(of) && std::isnan(value.real)) {
      ++seen.nans;
    } else if (has_bounds(of)) {
      if (seen.lowest.is_null || is_less(of, value, seen.lowest)) seen.lowest = value;
      if (seen.highest.is_null || is_less(of, seen.highest, value)) seen.highest = value;
    }
  }
  return rows_++;
}

// Readers match a delete file with its data file by the bounds of the path, so these are not cut.
column_statistics data_writer::statistics() const {
  column_statistics out;
  for (size_t i = 0; i < columns_.size(); ++i) {
    const auto& of = columns_[i];
    const auto& seen = extremes_[i];
    if (of.is_nested()) continue;
    out.values[of.id] = rows_;
    out.nulls[of.id] = seen.nulls;
    if (is_real(of)) out.nans[of.id] = seen.nans;
    if (seen.lowest.is_null) continue;
    const bool is_cut = of.kind == type_kind::string && columns_ != position_columns();
    out.lower_bounds[of.id] = is_cut ? std::string{first_characters(seen.lowest.text, bound_characters)}
                                     : encode_bound(of, seen.lowest);
    if (auto upper = is_cut ? upper_prefix(seen.highest.text) : encode_bound(of, seen.highest))
      out.upper_bounds[of.id] = std::move(*upper);
  }
  return out;
}

result<void> data_writer::call_library(const std::function<void()>& call) {
  try {
    call();
    return {};
  } catch (const std::exception& e) {
    return spilled_ ? connect::blocked(std::string{"a Parquet file cannot be written: "} + e.what(),
                                       "raise memory if it has run out; else report it")
                    : spilled_;
  }
}

result<void> data_writer::flush() {
  if (buffered_bytes_ == 0) return {};
  PESSOA_TRY(const auto* library, load_parquet());
  PESSOA_CHECK(call_library([&] {
    if (!file_)
      file_ = library->open_writer(columns_, [this](std::string_view bytes) {
        return spilled_ && (spilled_ = spill_.append(bytes)).ok();
      });
    file_->write_group(leaves_);
  }));
  leaves_ = std::vector<leaf_values>(leaves_.size());
  buffered_bytes_ = 0;
  return {};
}

// The name is new, so a file that exists is from an attempt whose answer was lost.
result<file_ptr> data_writer::finish(file_store& in) {
  PESSOA_CHECK(flush());
  PESSOA_CHECK(call_library([this] { file_->close(); }));
  PESSOA_TRY(const auto content, spill_.map());
  PESSOA_CHECK(in.create(name_, content));
  return std::make_shared<const data_file>(data_file{in.path_of(name_), columns_ == position_columns(),
                                                     partition_, rows_, std::ssize(content), statistics()});
}

} // namespace pessoa::lake
