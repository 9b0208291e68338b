// Finds out, once in each process, whether the store refuses a second creation and lists keys as the chains need it. Until then the
// node uploads and evicts nothing. docs/internals/protocols/catalogs.md
#pragma once

#include "actors/archive/bucket_context.hpp"

namespace pessoa::actors {

class store_probe {
public:
  explicit store_probe(const bucket_context& context) : context_(&context), callbacks_(context) {}

  // Goes on in this archive, which must be the cluster's or about to become it.
  void advance(const archive_id& archive);
  // The address may lead to another store from now on.
  void forget();

  [[nodiscard]] bool has_passed() const { return passed_; }
  [[nodiscard]] std::optional<error> problem() const;

private:
  enum class step : uint8_t {
    create_higher,
    create_lower,
    create_again,
    list_first,
    list_rest,
    clean_up,
    done
  };

  void restart(const archive_id& archive);
  void create(const std::string& key, step next);
  void create_again();
  void list(const std::string& after, const std::string& expected, step next);
  void clean_up();
  void go_to(step next);
  void reject(std::string why);

  const bucket_context* context_;
  bucket_callbacks callbacks_;
  bucket_attempts attempts_;
  archive_id archive_;
  std::string folder_;
  std::string stem_, lower_, higher_; // the two keys begin with the stem, which no other round has
  uint64_t round_ = 0;
  step step_ = step::create_higher;
  instant not_before_{};
  bool passed_ = false;
  std::optional<error> rejection_; // until a later round passes
};

} // namespace pessoa::actors
