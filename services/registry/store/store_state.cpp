#include "services/registry/store/store_state.hpp"

#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"
#include "services/registry/store/guid.hpp"

#include <algorithm>
#include <set>

namespace pessoa::registry {

std::vector<int32_t> subject_entry::version_numbers(bool with_deleted) const {
  std::vector<int32_t> out;
  for (const auto& [version, entry] : versions)
    if (with_deleted || !entry.deleted) out.push_back(version);
  return out;
}

bool store_state::apply(const change& next) {
  if (next.revision != revision() + 1) return false;
  tokens_.push_back(next.token);
  offset_ = next.offset;
  for (const auto& each : next.steps)
    std::visit([this](const auto& one) { take(one); }, each);
  return true;
}

bool store_state::has_counted(const change& sent) const {
  return sent.revision >= 1 && sent.revision <= revision()
         && tokens_[static_cast<size_t>(sent.revision - 1)] == sent.token;
}

void store_state::take(const put_schema& next) {
  if (!schemas_.try_emplace(next.id, next.schema).second) return;
  auto guid = guid_of(next.schema);
  // The same text means something else once a referenced version's number has been used again.
  if (guids_.contains(guid)) guid = guid_of(next.schema, joined('\0', next.id));
  guids_.emplace(guid, next.id);
  ids_[next.id] = {next.origin, next.source_cluster, offset_, std::move(guid)};
  if (next.origin == id_origin::imported)
    for (auto& each : provenance_)
      each.second.foreign_ids.erase(next.id);
}

void store_state::take(const put_version& next) {
  if (!schemas_.contains(next.id)) return;
  auto& entry = subjects_[next.subject];
  if (!next.deleted
      && std::ranges::all_of(entry.versions, [](const auto& each) { return each.second.deleted; })) {
    entry.created = revision();
    if (entry.first_created == 0) entry.first_created = entry.created;
  }
  take(remove_version{next.subject, next.version});
  entry.versions[next.version] = {next.id, next.deleted};
  ++uses_[next.id];
}

void store_state::take(const remove_version& next) {
  const auto subject = subjects_.find(next.subject);
  if (subject == subjects_.end()) return;
  const auto removed = subject->second.versions.extract(next.version);
  if (removed && --uses_.at(removed.mapped().id) == 0) uses_.erase(removed.mapped().id);
}

void store_state::take(const set_compatibility& next) { subjects_[next.subject].level = next.level; }
void store_state::take(const set_mode& next) { subjects_[next.subject].mode = next.mode; }
void store_state::take(const set_guarded& next) { subjects_[next.subject].guarded = next.guarded; }
void store_state::take(const set_validation& next) { subjects_[next.subject].validates = next.validates; }
void store_state::take(const set_fixed_scales& next) {
  subjects_[next.subject].has_fixed_scales = next.are_fixed;
}
void store_state::take(const set_provenance& next) { provenance_[next.topic] = next.known; }

const subject_entry& store_state::subject(const std::string& name) const {
  static const subject_entry none;
  const auto found = subjects_.find(name);
  return found == subjects_.end() ? none : found->second;
}

compatibility store_state::level_of(const std::string& name) const {
  return subject(name).level.value_or(subject("").level.value_or(compatibility::backward));
}

write_mode store_state::mode_of(const std::string& name) const {
  return subject(name).mode.value_or(subject("").mode.value_or(write_mode::read_write));
}

bool store_state::validates_new_schemas(const std::string& name) const {
  return subject(name).validates.value_or(subject("").validates.value_or(true));
}

bool store_state::has_fixed_scales(const std::string& name) const {
  return subject(name).has_fixed_scales.value_or(subject("").has_fixed_scales.value_or(true));
}

int32_t store_state::id_of_guid(const std::string& guid) const {
  const auto found = guids_.find(guid);
  return found == guids_.end() ? 0 : found->second;
}

const topic_provenance& store_state::provenance_of(const std::string& topic) const {
  static const topic_provenance none;
  const auto found = provenance_.find(topic);
  return found == provenance_.end() ? none : found->second;
}

outcome<subject_version> store_state::find_version(const std::string& name, int32_t version,
                                                   bool with_deleted) const {
  const auto& entry = subject(name);
  const auto numbers = entry.version_numbers(with_deleted);
  if (numbers.empty())
    return refusal{refusal_code::subject_not_found,
                   joined("Subject ", pessoa::quoted(name, 300), " not found.")};
  if (version == latest_version) version = numbers.back();
  if (!std::ranges::binary_search(numbers, version))
    return refusal{refusal_code::version_not_found, joined("Version ", version, " not found.")};
  const auto& found = entry.versions.at(version);
  return subject_version{name, version, found.id, found.deleted};
}

std::vector<subject_version> store_state::versions_with_id(int32_t id, bool with_deleted) const {
  std::vector<subject_version> out;
  for (const auto& [name, entry] : subjects_)
    for (const auto& [version, found] : entry.versions)
      if (found.id == id && (with_deleted || !found.deleted))
        out.push_back({name, version, id, found.deleted});
  return out;
}

std::vector<int32_t> store_state::referrers(const std::string& name, int32_t version,
                                            bool with_deleted) const {
  const auto is_target = [&](const reference& to) { return to.version == version && to.subject == name; };
  std::set<int32_t> ids;
  for (const auto& each : subjects_)
    for (const auto& [number, found] : each.second.versions)
      if ((with_deleted || !found.deleted)
          && std::ranges::any_of(schemas_.at(found.id).references, is_target))
        ids.insert(found.id);
  return {ids.begin(), ids.end()};
}

} // namespace pessoa::registry
