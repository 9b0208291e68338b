#include "protocol/metadata/bucket_choice.hpp"

#include "schema/base/joined.hpp"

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
  return metadata_records{next};
}

} // namespace pessoa::protocol
