#include "services/lake/data_reader.hpp"

#include "schema/base/result.hpp"
#include "services/lake/leaf_tree.hpp"
#include "services/lake/parquet_loader.hpp"

#include <algorithm>
#include <stdexcept>

namespace pessoa::lake {

namespace {

// A smaller file is fetched with one request.
constexpr int64_t small_file_bytes = 1 << 20;

class row_assembler {
public:
  row_assembler(parquet_reader& from, const fields& wanted)
      : from_(from), trees_(leaf_tree::make(from.columns())), wanted_(wanted) {
    cursors_.resize(trees_.empty() ? 0 : trees_.back().end);
    for (const auto& each : wanted)
      sources_.push_back(index_of(from.columns(), each.id));
  }

  void next(row& into) {
    into.resize(wanted_.size());
    for (size_t i = 0; i < wanted_.size(); ++i) {
      into[i].is_null = true;
      if (sources_[i]) assemble(trees_[*sources_[i]], &wanted_[i], into[i], 0);
    }
  }

private:
  struct cursor {
    leaf_values values;
    size_t level = 0, value = 0;
  };

  // Null at the leaf's end.
  cursor* peek(size_t leaf) {
    auto& at = cursors_[leaf];
    if (at.level == at.values.definitions.size()) {
      from_.read(leaf, at.values);
      at.level = at.value = 0;
    }
    return at.values.definitions.empty() ? nullptr : &at;
  }

  cursor& expect(size_t leaf) {
    auto* at = peek(leaf);
    if (at == nullptr) throw std::runtime_error{"a column has too few values"};
    return *at;
  }

  // `wanted` is null for a field that the table no longer has, which is read into a spare cell.
  void assemble(const leaf_tree& at, const field* wanted, cell& into, int16_t definition) {
    const auto& stored = *at.of;
    auto& first = expect(at.begin);
    const auto defined = first.values.definitions[first.level];
    if (!stored.is_required) ++definition;
    into.is_null = defined < definition;
    const bool repeats = stored.kind == type_kind::list || stored.kind == type_kind::map;
    if (wanted != nullptr && (stored.is_nested() || wanted->is_nested())
        && (stored.kind != wanted->kind || (repeats && stored.parts.size() != wanted->parts.size())))
      throw std::runtime_error{"its column " + stored.name + " has another type than the table's"};
    if (into.is_null || (repeats && defined == definition)) {
      into.parts.clear();
      for (auto leaf = at.begin; leaf < at.end; ++leaf)
        ++expect(leaf).level;
    } else if (repeats) {
      assemble_elements(at, wanted, into, static_cast<int16_t>(definition + 1));
    } else if (stored.is_nested()) {
      assemble_fields(at, wanted, into, definition);
    } else {
      take_value(first, stored, wanted, into);
    }
  }

  void assemble_elements(const leaf_tree& at, const field* wanted, cell& into, int16_t definition) {
    size_t size = 0;
    for (const auto* next = &cursors_[at.begin];
         size == 0 || (next != nullptr && next->values.repetitions[next->level] == at.repetition);
         next = peek(at.begin))
      for (size_t i = 0; i < at.parts.size(); ++i, ++size) {
        if (size == into.parts.size()) into.parts.emplace_back();
        assemble(at.parts[i], wanted != nullptr ? &wanted->parts[i] : nullptr, into.parts[size], definition);
      }
    into.parts.resize(size);
  }

  void assemble_fields(const leaf_tree& at, const field* wanted, cell& into, int16_t definition) {
    into.parts.resize(wanted != nullptr ? wanted->parts.size() : 0);
    for (auto& each : into.parts)
      each.is_null = true;
    cell spare;
    for (const auto& part : at.parts) {
      const auto index = wanted != nullptr ? index_of(wanted->parts, part.of->id) : std::nullopt;
      assemble(part, index ? &wanted->parts[*index] : nullptr, index ? into.parts[*index] : spare,
               definition);
    }
  }

  static void take_value(cursor& from, const field& stored, const field* wanted, cell& into) {
    const auto index = from.value++;
    ++from.level;
    if (stored.kind == type_kind::float32 || stored.kind == type_kind::float64) {
      into.real = from.values.reals.at(index);
    } else if (stored.kind != type_kind::binary) {
      into.integer = from.values.integers.at(index);
    } else if (index >= from.values.ends.size()) {
      throw std::runtime_error{"a column has too few values"};
    } else if (const auto bytes = from.values.bytes_at(index);
               wanted != nullptr && wanted->kind == type_kind::decimal) {
      __uint128_t units = !bytes.empty() && static_cast<int8_t>(bytes.front()) < 0 ? ~__uint128_t{} : 0;
      for (const char byte : bytes)
        units = units << 8U | static_cast<uint8_t>(byte);
      into.integer = static_cast<__int128_t>(units);
    } else {
      into.text.assign(bytes);
    }
  }

  parquet_reader& from_;
  std::vector<leaf_tree> trees_;
  const fields& wanted_;
  std::vector<std::optional<size_t>> sources_; // for each wanted column, its place in the file
  std::vector<cursor> cursors_;
};

} // namespace

result<void> read_rows(const table& of, const data_file& file, const fields& columns,
                       const row_visitor& visit) {
  PESSOA_TRY(const auto* library, load_parquet());
  PESSOA_TRY(const auto name, of.name_of(file.path));
  std::string whole(
      file.bytes <= small_file_bytes ? static_cast<size_t>(std::max<int64_t>(file.bytes, 0)) : 0, '\0');
  if (!whole.empty()) PESSOA_CHECK(of.read_range(name, 0, whole));
  result<void> fetched;
  const auto fetch = [&](int64_t position, std::span<char> into) {
    if (whole.empty()) return (fetched = of.read_range(name, position, into)).ok();
    return whole.copy(into.data(), into.size(), static_cast<size_t>(position)) == into.size();
  };
  try {
    const auto reader = library->open_reader(file.bytes, fetch);
    if (reader->row_count() != file.rows)
      throw std::runtime_error{"it has another number of rows than the table says"};
    row_assembler rows{*reader, columns};
    row values;
    for (int64_t position = 0; position < file.rows; ++position) {
      rows.next(values);
      PESSOA_CHECK(visit(position, values));
    }
    return {};
  } catch (const std::exception& e) {
    return fetched ? connect::blocked(file.path + " cannot be read: " + e.what(),
                                      "restore that file, or roll the table back")
                   : fetched;
  }
}

} // namespace pessoa::lake
