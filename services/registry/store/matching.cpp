#include "services/registry/store/matching.hpp"

#include "schema/base/joined.hpp"
#include "services/registry/formats/outline.hpp"

namespace pessoa::registry {

namespace {

schema_outline outline_with_references(const schema_text& source, const parsed_schema& parsed, leeway allowed,
                                       const candidate& wanted) {
  auto out = parsed.outline(allowed);
  // Avro's outline has the referenced types, so the references count only if somebody registers them.
  if (source.format == schema_format::avro
      && (allowed == leeway::generated || wanted.source.references.empty()))
    return out;
  for (const auto& each : source.references)
    out["the reference " + each.name] = allowed == leeway::generated
                                            ? joined("schema ", each.id)
                                            : joined(each.subject, ':', each.version, ':', each.id);
  return out;
}

} // namespace

std::optional<subject_version> newest_alike(const store_view& store, const std::string& subject,
                                            const candidate& wanted, leeway allowed, bool with_deleted) {
  const auto given = outline_with_references(wanted.source, *wanted.parsed, allowed, wanted);
  const auto& versions = store.state.subject(subject).versions;
  for (auto each = versions.rbegin(); each != versions.rend(); ++each) {
    const auto [id, deleted] = each->second;
    const auto& source = store.state.schemas().at(id);
    const bool can_be_inlined = source.format == schema_format::avro && !source.references.empty();
    if ((deleted && !with_deleted) || source.format != wanted.source.format
        || (allowed == leeway::inlined && !can_be_inlined))
      continue;
    const auto parsed = store.cache.parsed(store.state, id);
    if (parsed && outline_with_references(source, **parsed, allowed, wanted) == given)
      return subject_version{subject, each->first, id, deleted};
  }
  return std::nullopt;
}

std::string describe_nearest(const store_view& store, const std::string& subject, const candidate& wanted) {
  constexpr size_t shown_max = 3;
  const auto given = outline_with_references(wanted.source, *wanted.parsed, leeway::generated, wanted);
  size_t fewest = SIZE_MAX;
  std::string out;
  for (const auto& [version, entry] : store.state.subject(subject).versions) {
    const auto& source = store.state.schemas().at(entry.id);
    const auto parsed = store.cache.parsed(store.state, entry.id);
    if (!parsed) continue;
    auto differences =
        outline_differences(outline_with_references(source, **parsed, leeway::generated, wanted), given);
    if (differences.size() > fewest) continue;
    fewest = differences.size();
    if (source.format != wanted.source.format)
      differences = {joined("its schemaType is ", to_string(source.format))};
    if (entry.deleted) differences.insert(differences.begin(), "it is deleted");
    out = joined("; the nearest is version ", version);
    for (size_t i = 0; i < std::min(differences.size(), shown_max); ++i)
      out.append(i == 0 ? ": " : "; ").append(differences[i]);
    if (differences.size() > shown_max) out += joined("; and ", differences.size() - shown_max, " more");
  }
  return out;
}

} // namespace pessoa::registry
