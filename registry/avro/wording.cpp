#include "registry/avro/wording.hpp"

namespace pessoa::registry::avro {

std::string describe(const type& described) {
  constexpr size_t branches_max = 6;
  std::string out{kind_names.at(static_cast<size_t>(described.is))};
  if (described.is_named()) return out + " " + shortened(described.name);
  for (size_t i = 0; i < described.branches.size(); ++i) {
    if (i == branches_max) return out + ", ...";
    out += (i == 0 ? " of " : ", ") + shortened(described.branches[i]->name);
  }
  return out;
}

} // namespace pessoa::registry::avro
