// Kubernetes's objects as JSON: their fields, and comparisons of a live object with a rendered one. Pure.
#pragma once

#include "services/program/json.hpp"

#include "pessoa/error.hpp"

#include <functional>
#include <string>
#include <vector>

namespace pessoa::kubernetes {

using field_path = std::initializer_list<const char*>;
// Null, an empty text or 0 if the object lacks that field.
const program::json& field_at(const program::json& object, field_path path);
std::string text_at(const program::json& object, field_path path);
int32_t number_at(const program::json& object, field_path path);
std::string name_of(const program::json& object);
bool has_condition(const program::json& object, std::string_view type);
// The element of a list of containers, volumes or variables. Null if there is none.
const program::json& find_named(const program::json& list, std::string_view name);

// `read_page` gets the token of the page before, which is empty at first. A page that is not the last one may be empty.
client::result<bool>
has_any_item(const std::function<client::result<program::json>(const std::string&)>& read_page);

// Removes what `earlier` has and `wanted` lacks. Defaults, and the fields of other programs, stay.
void remove_stale_fields(program::json& live, const program::json& earlier, const program::json& wanted);

// The traces that the secret of nodes that do not answer has left in Kubernetes's objects.
enum class nodes_secret : uint8_t {
  none,    // they are new, or open
  mounted, // they have one
  unknown, // they have data, and may have one
};
// Before the chart's objects are applied. `stateful_set` is null if there is none.
nodes_secret find_secret_before_apply(const program::json& stateful_set,
                                      const std::vector<program::json>& claims);
// Afterwards the StatefulSet mounts the Secret in any case, and has claims at once.
nodes_secret find_secret_after_apply(const program::json& stateful_set,
                                     const std::vector<program::json>& claims,
                                     const std::vector<program::json>& pods, bool has_rolled_out);

// Both take the `spec` of the plain manifests' pods, and that of the chart's.
// The values that would keep what the pods have, such as "nodeSelector: {disk: ssd}".
std::vector<std::string> find_missing_values(const program::json& live, const program::json& wanted);
// The containers, volumes and variables that no value can keep, such as "the volume extra". Settings do not count.
std::vector<std::string> find_foreign_parts(const program::json& live, const program::json& wanted);

// Takes the `metadata` of both pods, and returns the missing values podLabels and podAnnotations.
std::vector<std::string> find_missing_metadata(const program::json& live, const program::json& wanted);

} // namespace pessoa::kubernetes
