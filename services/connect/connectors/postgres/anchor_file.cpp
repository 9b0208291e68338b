#include "services/connect/connectors/postgres/anchor_file.hpp"

#include "schema/tls/trust_anchors.hpp"

#include <sys/mman.h>
#include <unistd.h>

namespace pessoa::connect {

anchor_file::anchor_file(const std::string& ca_file) {
  const auto listed = tls::read_pem_file(ca_file);
  const auto text = listed ? tls::mark_as_anchors(*listed) : std::nullopt;
  if (!text) return;
  descriptor_ = ::memfd_create("authorities", MFD_CLOEXEC);
  if (descriptor_ >= 0 && ::write(descriptor_, text->data(), text->size()) == std::ssize(*text))
    path_ = "/proc/self/fd/" + std::to_string(descriptor_);
}

anchor_file::~anchor_file() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

} // namespace pessoa::connect
