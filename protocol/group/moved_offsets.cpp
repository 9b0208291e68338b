#include "protocol/group/moved_offsets.hpp"

#include "schema/base/joined.hpp"

#include <string_view>

namespace pessoa::protocol {

namespace {

constexpr std::string_view began_label = "pessoa began=", inherited_label = " inherited=",
                           moved_label = " moved=", destination_label = " to=";

// Removes the label and its value from the front of `text`, and returns both; nothing if `text` begins otherwise.
std::string_view take_field(std::string_view& text, std::string_view label) {
  const auto field = text.substr(0, text.starts_with(label) ? text.find(' ', label.size()) : 0);
  text.remove_prefix(field.size());
  return field;
}

} // namespace

// The fields behind these describe the old offset, and are dropped.
std::string metadata_after_move(const fetched_offset& before, const offset_to_commit& wanted) {
  std::string_view rest = before.metadata;
  const auto began = take_field(rest, began_label), inherited = take_field(rest, inherited_label),
             moved = take_field(rest, moved_label), destination = take_field(rest, destination_label);
  if (began.empty() || (!wanted.metadata.empty() && wanted.metadata != "pessoa")) return wanted.metadata;
  if (before.next == wanted.next) return joined(began, inherited, moved, destination);
  // If the worker has not left the place of an earlier move, the origin of that move stays.
  const auto origin = destination == joined(destination_label, before.next)
                          ? std::string{moved}
                          : joined(moved_label, before.next);
  return joined(began, inherited, origin, destination_label, wanted.next);
}

} // namespace pessoa::protocol
