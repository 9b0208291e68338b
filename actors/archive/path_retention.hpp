// Finds how far retention raises the log start along the head's path.
//
// It remembers the oldest object that has to stay, so a partition costs no request until that one expires.
#pragma once

#include "actors/archive/object_chain.hpp"

namespace pessoa::actors {

class path_retention {
public:
  path_retention(const archive_context& context, object_reader& objects, const object_chain& chain);

  // Requires: the chain has a head.
  void advance();

private:
  [[nodiscard]] protocol::retention_limits limits() const;
  void raise_to(const protocol::object_header& object);

  const archive_context& context_;
  object_reader& objects_;
  const object_chain& chain_;
  offset raised_to_{0};
  std::optional<protocol::path_point> oldest_kept_;
  bool searching_ = false;
  retry_pause pause_;
};

} // namespace pessoa::actors
