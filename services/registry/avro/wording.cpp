#include "services/registry/avro/wording.hpp"

namespace pessoa::registry::avro {

namespace {

// In the order of logical_kind.
constexpr std::array<std::string_view, 9> logical_names{
    "", "decimal", "decimal", "uuid", "duration", "date", "time of day", "timestamp", "local timestamp"};

std::string describe_type(const type& described, bool with_logical) {
  const auto is_logical = [&](const type& of) { return with_logical && of.logical != logical_kind::none; };
  const auto name_of = [&](const type& of) {
    return shortened(is_logical(of) ? logical_names.at(static_cast<size_t>(of.logical)) : of.name);
  };
  if (is_logical(described)) return name_of(described);
  constexpr size_t branches_max = 6;
  std::string out{kind_names.at(static_cast<size_t>(described.is))};
  if (described.is_named()) return out + " " + shortened(described.name);
  for (size_t i = 0; i < described.branches.size(); ++i) {
    if (i == branches_max) return out + ", ...";
    out += (i == 0 ? " of " : ", ") + name_of(*described.branches[i]);
  }
  return out;
}

} // namespace

std::string describe(const type& described) { return describe_type(described, false); }
std::string describe_values(const type& described) { return describe_type(described, true); }

} // namespace pessoa::registry::avro
