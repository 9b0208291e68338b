#include "services/registry/avro/resolution.hpp"

#include "schema/base/joined.hpp"
#include "services/registry/avro/wording.hpp"
#include "services/registry/formats/parsed_schema.hpp"

#include <deque>

namespace pessoa::registry::avro {

namespace {

constexpr size_t reasons_max = 50, path_bytes_max = 1000;

bool is_promotion(kind reader, kind writer) {
  if (reader == kind::string || reader == kind::bytes) return writer == kind::string || writer == kind::bytes;
  return writer >= kind::int32 && writer < reader && reader <= kind::float64;
}

// Without a look at their parts.
bool matches(const type& reader, const type& writer) {
  if (reader.is != writer.is) return is_promotion(reader.is, writer.is);
  return !reader.is_named() || reader.short_name() == writer.short_name()
         || reader.aliases.contains(writer.name);
}

// Named types make cycles, and chains that are too long for recursion. So this lists each pair of types that the answer depends
// on once, and then passes failures on to the pairs that need them. The pairs that remain are compatible.
class resolution {
public:
  explicit resolution(bool compares_scales) : compares_scales_(compares_scales) {}

  std::vector<std::string> run(const type& reader, const type& writer) {
    const auto root = reader.is_named() ? member_step(reader.short_name()) : "." + reader.name;
    const auto root_path = root.substr(root.starts_with('.') ? 1 : 0);
    pairs_.push_back({&reader, &writer});
    known_[{&reader, &writer}] = &pairs_.front();
    for (size_t next = 0; next < pairs_.size(); ++next) {
      compare(pairs_[next]);
      if (steps_ > comparison_steps_max)
        return {joined(root_path, ": the comparison takes more than ", comparison_steps_max,
                       " steps: use fewer or smaller unions")};
    }
    spread_failures();
    return reasons(root_path);
  }

private:
  struct type_pair;
  struct need {
    type_pair* pair;
    const field* through; // null for items and branches
  };
  struct type_pair {
    const type* reader;
    const type* writer;
    std::vector<need> needs = {};
    std::vector<type_pair*> needed_by = {};
    size_t spare = 0; // so many needs may fail: one branch of a reader's union is enough
    bool has_failed = false, is_reported = false;
  };

  void add_need(type_pair& of, const type& reader, const type& writer, const field* through = nullptr) {
    ++steps_;
    auto& known = known_[{&reader, &writer}];
    if (known == nullptr) known = &pairs_.emplace_back(type_pair{&reader, &writer});
    known->needed_by.push_back(&of);
    of.needs.push_back({known, through});
  }

  // The writer's fields that have the name or an alias of the reader's.
  std::vector<const field*> sources(const field& wanted, const type& writer) {
    std::vector<const field*> found;
    const auto look_up = [&](const std::string& name) {
      ++steps_;
      if (const auto at = writer.positions.find(name); at != writer.positions.end())
        found.push_back(&writer.fields[at->second]);
    };
    look_up(wanted.name);
    for (const auto& alias : wanted.aliases)
      if (alias != wanted.name) look_up(alias);
    return found;
  }

  void add_needs(type_pair& pair) {
    const auto &reader = *pair.reader, &writer = *pair.writer;
    if (writer.is == kind::choice) {
      for (const auto* branch : writer.branches)
        add_need(pair, reader, *branch);
    } else if (reader.is == kind::choice) {
      steps_ += reader.branches.size();
      for (const auto* branch : reader.branches)
        if (matches(*branch, writer)) add_need(pair, *branch, writer);
      if (!pair.needs.empty()) pair.spare = pair.needs.size() - 1;
    } else if (matches(reader, writer)) {
      if (reader.items != nullptr) add_need(pair, *reader.items, *writer.items);
      for (const auto& wanted : reader.fields)
        if (const auto found = sources(wanted, writer); found.size() == 1)
          add_need(pair, *wanted.of, *found[0]->of, &wanted);
    }
  }

  // The faults that lie in the pair itself, up to `count`, each as the end of a path and a reason.
  std::vector<std::string> own_faults(const type_pair& pair, size_t count) {
    const auto &reader = *pair.reader, &writer = *pair.writer;
    if (writer.is == kind::choice || (reader.is == kind::choice && !pair.needs.empty())) return {};
    if (reader.is == kind::choice)
      return {": the reader's " + describe(reader) + " has no branch for the writer's " + describe(writer)};
    if (!matches(reader, writer))
      return {": the reader's " + describe(reader) + " cannot read the writer's " + describe(writer)
              + (reader.is == writer.is
                     ? ": keep the name, or give the reader the writer's full name as an alias"
                     : "")};
    if (reader.size != writer.size)
      return {joined(": the reader's ", describe(reader), " has ", reader.size,
                     " bytes, and the writer's has ", writer.size)};
    if (compares_scales_ && reader.logical != logical_kind::none && reader.logical == writer.logical
        && reader.scale != writer.scale)
      return {joined(": one version has ", reader.scale, " digits behind the point and the other ",
                     writer.scale,
                     ", so a reader with the other schema gets wrong values: add a new field instead")};
    if (compares_scales_ && reader.logical != logical_kind::none && writer.logical != logical_kind::none
        && reader.logical != writer.logical)
      return {": the versions have different logical types, so a reader with the other schema gets wrong "
              "values: add a new "
              "field instead"};
    std::vector<std::string> faults;
    steps_ += writer.symbols.size();
    for (const auto& symbol : writer.symbols)
      if (faults.size() < count && !reader.has_default_symbol && !reader.positions.contains(symbol))
        faults.push_back(": the reader's " + describe(reader) + " lacks the symbol " + in_quotes(symbol)
                         + ", and has no default");
    for (const auto& wanted : reader.fields) {
      if (faults.size() == count) break;
      const auto found = sources(wanted, writer);
      if (found.size() > 1)
        faults.push_back(member_step(wanted.name) + ": the reader's field matches both "
                         + in_quotes(found[0]->name) + " and " + in_quotes(found[1]->name)
                         + " of the writer: remove an alias");
      if (found.empty() && !wanted.default_value)
        faults.push_back(member_step(wanted.name)
                         + ": the writer lacks this field, and the reader has no default for it");
    }
    return faults;
  }

  void compare(type_pair& pair) {
    add_needs(pair);
    pair.has_failed = !own_faults(pair, 1).empty();
    if (pair.has_failed) failed_.push_back(&pair);
  }

  void spread_failures() {
    for (size_t next = 0; next < failed_.size(); ++next)
      for (auto* outer : failed_[next]->needed_by)
        if (outer->spare > 0)
          --outer->spare;
        else if (!std::exchange(outer->has_failed, true))
          failed_.push_back(outer);
  }

  static std::string longer_path(const std::string& path, const type_pair& from, const need& to) {
    if (path.size() > path_bytes_max) return path.ends_with("...") ? path : path + "...";
    if (to.through != nullptr) return path + member_step(to.through->name);
    return from.reader->items != nullptr && from.writer->items != nullptr ? path + "[]" : path;
  }

  // Each pair is named once, by its shortest path.
  std::vector<std::string> reasons(const std::string& root_path) {
    std::vector<std::string> found;
    std::deque<std::pair<type_pair*, std::string>> queue{{&pairs_.front(), root_path}};
    pairs_.front().is_reported = true;
    for (; !queue.empty() && found.size() < reasons_max; queue.pop_front()) {
      const auto& [pair, path] = queue.front();
      if (!pair->has_failed) continue;
      for (const auto& fault : own_faults(*pair, reasons_max - found.size()))
        found.push_back(path + fault);
      for (const auto& needed : pair->needs)
        if (needed.pair->has_failed && !std::exchange(needed.pair->is_reported, true))
          queue.emplace_back(needed.pair, longer_path(path, *pair, needed));
    }
    return found;
  }

  bool compares_scales_;
  std::deque<type_pair> pairs_;
  std::map<std::pair<const type*, const type*>, type_pair*> known_;
  std::vector<type_pair*> failed_;
  size_t steps_ = 0;
};

} // namespace

std::vector<std::string> why_cannot_read(const type& reader, const type& writer) {
  return resolution{false}.run(reader, writer);
}

std::vector<std::string> changed_scales(const type& next, const type& former) {
  if (why_cannot_read(next, former).empty()) return resolution{true}.run(next, former);
  if (why_cannot_read(former, next).empty()) return resolution{true}.run(former, next);
  return {};
}

} // namespace pessoa::registry::avro
