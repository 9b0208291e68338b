#include "services/registry/avro/columns.hpp"

#include "services/registry/avro/decoder.hpp"
#include "services/registry/avro/encoder.hpp"
#include "services/registry/avro/logical_values.hpp"
#include "services/registry/formats/schema_columns.hpp"

#include <algorithm>

namespace pessoa::registry::avro {

namespace {

using types::data_kind;

constexpr int32_t described_precision_max = 1000; // of a description's JSON

// Without the branch null.
std::vector<const type*> value_branches(const type& of) {
  auto out = of.is == kind::choice ? of.branches : std::vector{&of};
  std::erase_if(out, [](const type* branch) { return branch->is == kind::null; });
  return out;
}

types::data_type describe_logical_type(const type& of) {
  switch (of.logical) {
  case logical_kind::decimal:
    if (of.precision <= described_precision_max)
      return {.kind = data_kind::decimal, .precision = of.precision, .scale = of.scale};
    [[fallthrough]];
  case logical_kind::big_decimal:
    return {data_kind::decimal};
  case logical_kind::uuid:
    return {data_kind::uuid};
  case logical_kind::date:
    return {data_kind::date};
  case logical_kind::time:
    return {.kind = data_kind::time, .precision = of.scale};
  case logical_kind::duration: {
    types::data_type out{data_kind::record};
    for (const auto name : duration_members)
      out.parts.push_back({std::string{name}, {data_kind::integer}, false});
    return out;
  }
  default:
    return {
        .kind = data_kind::timestamp, .precision = of.scale, .has_zone = of.logical == logical_kind::instant};
  }
}

class avro_describer {
public:
  std::optional<types::record_description> run(const type& root) {
    std::vector<types::record_description> alternatives;
    for (const auto* branch : value_branches(root)) {
      if (branch->is != kind::record) return std::nullopt;
      const bool has_entered = budget_.enter(branch, 0, 0);
      alternatives.push_back({fields(*branch)});
      if (has_entered) budget_.leave();
    }
    return alternatives.empty() ? std::nullopt : std::optional{types::merge_alternatives(alternatives)};
  }

private:
  std::vector<types::described_column> fields(const type& record) {
    std::vector<types::described_column> out;
    for (const auto& each : record.fields) {
      auto printed = printed_default(each);
      auto& added = out.emplace_back(column(*each.of));
      added.name = each.name;
      added.default_json = std::move(printed);
    }
    return out;
  }

  // An older record may have the value under an alias, and the default must not hide that.
  std::optional<std::string> printed_default(const field& of) {
    if (!of.default_value || !of.aliases.empty()) return std::nullopt;
    std::string data, json;
    const bool is_printed = encode_default(of, data, default_steps_left_) && decode(*of.of, data, json);
    default_steps_left_ -= std::min(default_steps_left_, json.size());
    return is_printed ? std::optional{std::move(json)} : std::nullopt;
  }

  types::described_column column(const type& of) {
    if (!budget_.take(0, of.branches.size()) && of.branches.size() > 2) return {};
    const auto branches = value_branches(of);
    return {"", branches.size() == 1 ? single_type(*branches.front()) : types::data_type{},
            of.is == kind::null || branches.size() < of.branches.size()};
  }

  types::data_type single_type(const type& of) {
    if (of.logical != logical_kind::none) return describe_logical_type(of);
    switch (of.is) {
    case kind::boolean:
      return {data_kind::boolean};
    case kind::int32:
    case kind::int64:
      return {data_kind::integer, of.is == kind::int32 ? 32 : 64};
    case kind::float32:
    case kind::float64:
      return {data_kind::floating, of.is == kind::float32 ? 32 : 64};
    case kind::bytes:
    case kind::fixed:
      return {data_kind::bytes};
    case kind::string:
      return {data_kind::text};
    case kind::enumeration:
      if (!budget_.take(of.symbols.size(), name_bytes(of))) return {};
      return {.kind = data_kind::enumeration, .name = of.name, .labels = of.symbols};
    default:
      return nested_type(of);
    }
  }

  types::data_type nested_type(const type& of) {
    if (!budget_.enter(&of, of.fields.size() + 1, name_bytes(of))) return {};
    auto out =
        of.is == kind::record
            ? types::data_type{.kind = data_kind::record, .parts = fields(of)}
            : collection_type(of.is == kind::array ? data_kind::list : data_kind::map, column(*of.items));
    budget_.leave();
    return out;
  }

  size_t name_bytes(const type& of) {
    const auto [known, is_new] = name_bytes_.try_emplace(&of, of.name.size());
    if (is_new)
      for (const auto& each : of.positions)
        known->second += each.first.size();
    return known->second;
  }

  column_budget budget_;
  std::map<const type*, size_t> name_bytes_;
  size_t default_steps_left_ = 4'000'000; // a printed byte counts as a step
};

} // namespace

std::optional<types::record_description> columns_of(const type& root) { return avro_describer{}.run(root); }

} // namespace pessoa::registry::avro
