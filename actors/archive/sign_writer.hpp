// Renews this node's sign of life in the archive, so that a restore does not take it from a cluster that still runs.
#pragma once

#include "actors/archive/bucket_groups.hpp"

namespace pessoa::actors {

class sign_writer {
public:
  sign_writer(const bucket_context& context, const catalog_keeper& catalogs)
      : context_(&context), catalogs_(&catalogs), callbacks_(context) {}

  void advance(const group_savers& groups);
  [[nodiscard]] std::optional<error> problem() const {
    return is_wanted() ? outcomes_.problem() : std::nullopt;
  }

private:
  [[nodiscard]] bool is_wanted() const {
    return !catalogs_->rehearses() && !catalogs_->watch().catalogs().empty();
  }

  const bucket_context* context_;
  const catalog_keeper* catalogs_;
  bucket_callbacks callbacks_;
  bucket_attempts outcomes_;
  instant due_{};
  size_t running_ = 0;
};

} // namespace pessoa::actors
