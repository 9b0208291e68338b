#include "protocol/metadata/bucket_choice.hpp"

#include "schema/base/joined.hpp"
#include "schema/feature_level.hpp"

namespace pessoa::protocol {

result<metadata_records> choose_bucket(const choose_bucket_request& request, const metadata_image& image) {
  if (request.archive.is_nil()) return error{ec::invalid_argument, "the archive has no id"};
  auto next = image.bucket();
  if (next.rehearsal)
    return error{ec::invalid_argument,
                 joined("this cluster rehearses a restore, and only reads archive ", next.archive)};
  if (next.archive != request.archive) {
    if (next.archive != request.replaces)
      return error{ec::invalid_argument,
                   joined("the cluster's archive has changed to ", next.archive, ": try again")};
    next = {request.archive, {}};
  }
  next.bucket = request.bucket;
  if (request.claims) next.restoring = false;
  if (request.owns) next.inherited = false;
  return metadata_records{next};
}

metadata_records inherit_if_moved(const node_registered& coming, const metadata_image& image) {
  auto next = image.bucket();
  const auto* known = image.find_node(coming.node);
  const bool has_moved = known != nullptr && known->registration.place != 0 && coming.place != 0
                         && known->registration.place != coming.place;
  if (!has_moved || next.archive.is_nil() || next.rehearsal || next.inherited
      || image.feature_level() < level_with_safe_defaults)
    return {};
  next.inherited = true;
  return {next};
}

} // namespace pessoa::protocol
