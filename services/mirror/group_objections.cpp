#include "services/mirror/group_objections.hpp"

#include "schema/base/joined.hpp"

namespace pessoa::mirror {

std::optional<group_objection> objection_to(const group_outcome& group,
                                            const std::vector<expired_offsets>& expired, bool is_kept) {
  const auto named = group_named(group.name);
  if (group.problem && is_transient(*group.problem))
    return group_objection{group.problem->message, "run the command again", true};
  if (group.is_unstable)
    return group_objection{"an open transaction at the source has offsets of " + named,
                           "stop its application, and run the command again when the transaction has ended",
                           true};
  if (is_kept) return std::nullopt;
  if (group.problem)
    return group_objection{group.problem->message,
                           "remove the cause, or do without its offsets with --keep-group NAME"};
  if (group.runs_at_source)
    return group_objection{
        named + " still has members at the source",
        "stop them, and allow for their session timeout with --timeout; or give --keep-group NAME if they "
        "no longer read these topics",
        true};
  if (group.runs_here) return std::nullopt;
  if (group.is_ahead)
    return group_objection{
        named + " is further in the destination than at the source, and would skip records",
        "'pessoa group delete NAME' in the destination lets it take the source's offsets; give "
        "--keep-group NAME if it has really moved on there"};
  for (const auto& [offset, copied] : group.offsets)
    for (const auto& [at, start, end] : expired)
      if (offset.committed >= start && offset.committed < end && at == offset.at)
        return group_objection{joined(named, " has yet to read the offsets ", offset.committed, " to ",
                                      end - 1, " of ", to_string(at), ", which have expired in the copy"),
                               "let it read them at the source, or do without them with --keep-group NAME"};
  return std::nullopt;
}

} // namespace pessoa::mirror
