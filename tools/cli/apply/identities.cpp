#include "tools/cli/apply/identities.hpp"

namespace pessoa::cli::apply {

namespace {

identity identity_of_mark(int64_t created) {
  return created == 0 ? identity{} : identity{std::to_string(created), false};
}

} // namespace

identity identity_of(const user_change& user) { return identity_of_mark(user.created); }
identity identity_of(const client::stored_queue& queue) { return identity_of_mark(queue.created); }

identity_map subject_identities(const registry::store_state& schemas) {
  identity_map out;
  for (const auto& [name, subject] : schemas.subjects())
    if (!subject.version_numbers(false).empty())
      out[name] = {std::to_string(subject.created), subject.created == subject.first_created};
  return out;
}

} // namespace pessoa::cli::apply
