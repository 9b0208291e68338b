#include "protocol/group/moved_offsets.hpp"

#include "schema/base/joined.hpp"

#include <string_view>

namespace pessoa::protocol {

std::string metadata_after_move(const fetched_offset& before, const offset_to_commit& wanted) {
  constexpr std::string_view moved_label = " moved=", destination_label = " to=";
  const auto& old = before.metadata;
  const bool has_mark = old.starts_with("pessoa began=");
  if (!has_mark || (!wanted.metadata.empty() && wanted.metadata != "pessoa")) return wanted.metadata;
  if (before.next == wanted.next) return old;
  // If the worker has not left the place of an earlier move, the origin of that move stays.
  const auto origin = old.ends_with(joined(destination_label, before.next))
                          ? old.substr(0, old.rfind(destination_label))
                          : joined(old.substr(0, old.find(moved_label)), moved_label, before.next);
  return joined(origin, destination_label, wanted.next);
}

} // namespace pessoa::protocol
