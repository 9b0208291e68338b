// JSON without a tree in between, for a struct whose members are strings, booleans, int32_t, int64_t, uint64_t and double:
//
//   struct order { std::string shop; int64_t cents = 0; };
//   PESSOA_FLAT_JSON(order, shop, cents)
//
// It stands in for NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE, in the struct's namespace. Each named member must be in a record, with a
// value that fits its type; other members of the record are ignored.
#pragma once

#include <nlohmann/json.hpp>

#include <array>
#include <span>
#include <string>
#include <variant>

namespace pessoa::streams::detail {

struct flat_field {
  std::string_view name;
  std::variant<std::string*, bool*, int32_t*, int64_t*, uint64_t*, double*> target;
};

// Both throw std::invalid_argument. At most 64 fields.
void read_flat_json(std::string_view bytes, std::span<const flat_field> fields);
std::string write_flat_json(std::span<const flat_field> fields);

} // namespace pessoa::streams::detail

#define PESSOA_FLAT_FIELD_(member) ::pessoa::streams::detail::flat_field{#member, &value.member},
#define PESSOA_FLAT_JSON(Type, ...)                                                                          \
  NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Type, __VA_ARGS__)                                                      \
  [[maybe_unused]] inline auto pessoa_flat_fields(Type& value) {                                             \
    return std::array{NLOHMANN_JSON_EXPAND(NLOHMANN_JSON_PASTE(PESSOA_FLAT_FIELD_, __VA_ARGS__))};           \
  }
