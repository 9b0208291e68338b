#include "services/registry/store/rules.hpp"

#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"
#include "services/registry/formats/doubts.hpp"
#include "services/registry/store/matching.hpp"
#include "services/registry/store/provenance.hpp"
#include "services/registry/store/written_alike.hpp"

#include <algorithm>

namespace pessoa::registry {

namespace {

constexpr size_t subject_bytes_max = 1024, reasons_max = 20;

std::string subject_text(const std::string& subject) { return "Subject " + pessoa::quoted(subject, 300); }

outcome<> check_writable(const store_state& state, const std::string& subject) {
  if (state.mode_of(subject) != write_mode::read_only) return {};
  return refusal{refusal_code::not_permitted, (subject.empty() ? "The registry" : subject_text(subject))
                                                  + " is in read-only mode: set the mode READWRITE first"};
}

template <class Matches>
std::optional<subject_version> newest_match(const store_state& state, const std::string& subject,
                                            bool with_deleted, const Matches& matches) {
  const auto& versions = state.subject(subject).versions;
  for (auto each = versions.rbegin(); each != versions.rend(); ++each)
    if (const auto& [id, deleted] = each->second; (with_deleted || !deleted) && matches(id))
      return subject_version{subject, each->first, id, deleted};
  return std::nullopt;
}

std::optional<subject_version> newest_equal(const store_view& store, const std::string& subject,
                                            const candidate& wanted, bool with_deleted) {
  return newest_match(store.state, subject, with_deleted,
                      [&](int32_t id) { return store.cache.is_equal(store.state, id, wanted); });
}

// An imported schema that we cannot parse is still found by its text, so that its producers go on.
std::optional<subject_version> newest_with_text(const store_state& state, const std::string& subject,
                                                const schema_text& wanted, bool with_deleted) {
  return newest_match(state, subject, with_deleted,
                      [&](int32_t id) { return is_written_alike(state.schemas().at(id), wanted); });
}

bool is_transitive(compatibility level) {
  return level == compatibility::backward_transitive || level == compatibility::forward_transitive
         || level == compatibility::full_transitive;
}

void add_reasons(const store_view& store, compatibility level, const parsed_schema& next, int32_t version,
                 int32_t id, std::vector<std::string>& reasons) {
  const auto format = store.state.schemas().at(id).format;
  if (format != next.format())
    return reasons.push_back(joined("version ", version, " is ", to_string(format), " and the new schema is ",
                                    to_string(next.format()), ": only the level NONE allows another format"));
  const auto earlier = store.cache.parsed(store.state, id);
  if (!earlier)
    return reasons.push_back(joined("version ", version, " cannot be compared: ", earlier.error().message));
  if (level != compatibility::forward && level != compatibility::forward_transitive)
    for (const auto& reason : next.why_cannot_read(**earlier))
      reasons.push_back(joined("the new schema cannot read data of version ", version, ": ", reason));
  if (level != compatibility::backward && level != compatibility::backward_transitive)
    for (const auto& reason : (*earlier)->why_cannot_read(next))
      reasons.push_back(joined("version ", version, " cannot read data of the new schema: ", reason));
}

// The reasons are those of the newest version that has some.
std::vector<std::string> compare_by_level(const store_view& store, const std::string& subject,
                                          const parsed_schema& next, compatibility level,
                                          std::optional<int32_t> only = {}) {
  const auto& entry = store.state.subject(subject);
  auto versions = only ? std::vector{*only} : entry.version_numbers(false);
  std::vector<std::string> reasons;
  for (; level != compatibility::none && !versions.empty() && reasons.empty(); versions.pop_back()) {
    add_reasons(store, level, next, versions.back(), entry.versions.at(versions.back()).id, reasons);
    if (!is_transitive(level)) break;
  }
  if (const auto count = reasons.size(); count > reasons_max) {
    reasons.resize(reasons_max);
    reasons.push_back(joined("and ", count - reasons_max, " more"));
  }
  return reasons;
}

// Against the versions that the level compares, and against the newest one at the level NONE.
std::vector<std::string> find_changed_scales(const store_view& store, const std::string& subject,
                                             const parsed_schema& next, std::optional<int32_t> only = {}) {
  const auto& entry = store.state.subject(subject);
  auto versions = only ? std::vector{*only} : entry.version_numbers(false);
  std::vector<std::string> changes;
  for (; next.format() == schema_format::avro && !versions.empty() && changes.empty(); versions.pop_back()) {
    const auto earlier = store.cache.parsed(store.state, entry.versions.at(versions.back()).id);
    if (earlier && (*earlier)->format() == schema_format::avro)
      changes = changed_avro_scales(next, **earlier);
    if (!is_transitive(store.state.level_of(subject))) break;
  }
  return changes;
}

outcome<> check_scales(const store_state& state, const std::string& subject,
                       const std::vector<std::string>& changes) {
  if (changes.empty() || !state.has_fixed_scales(subject)) return {};
  auto message = joined("The schema is incompatible with subject ", pessoa::quoted(subject, 300),
                        ", whose scales are FIXED");
  for (const auto& change : changes)
    message.append(&change == &changes.front() ? ": " : "; ").append(change);
  return refusal{
      refusal_code::incompatible,
      message + ". It passes after 'pessoa schema scales SUBJECT --set FREE', which protects no consumer"};
}

outcome<> check_new_schema(const store_state& state, const std::string& subject, const parsed_schema& next) {
  const auto checked = next.check_strictly();
  if (checked || !state.validates_new_schemas(subject)) return {};
  return refusal{refusal_code::invalid_schema, "Invalid schema: " + checked.error().message};
}

compatibility strictest_passing_level(const store_view& store, const std::string& subject,
                                      const parsed_schema& next) {
  using enum compatibility;
  for (const auto level : {full, backward, forward})
    if (compare_by_level(store, subject, next, level).empty()) return level;
  return none;
}

// The version that registering the schema would repeat.
std::optional<subject_version> find_repeated(const store_view& store, const registration& request,
                                             const candidate& wanted) {
  if (auto equal = newest_equal(store, request.subject, wanted, false)) return equal;
  if (request.id) return std::nullopt;
  return newest_alike(store, request.subject, wanted,
                      request.normalizes ? leeway::normalized : leeway::inlined, false);
}

outcome<> check_compatible(const store_view& store, const std::string& subject, const parsed_schema& next) {
  const auto reasons = compare_by_level(store, subject, next, store.state.level_of(subject));
  if (reasons.empty()) return {};
  auto message = joined("The schema is incompatible with subject ", pessoa::quoted(subject, 300),
                        ", whose level is ", to_string(store.state.level_of(subject)));
  for (const auto& reason : reasons)
    message.append(&reason == &reasons.front() ? ": " : "; ").append(reason);
  const auto level = strictest_passing_level(store, subject, next);
  message += joined(". It passes after 'pessoa schema compatibility SUBJECT --set ", to_string(level), "'",
                    level == compatibility::forward    ? "; then upgrade producers before consumers"
                    : level == compatibility::backward ? "; then upgrade consumers before producers"
                    : level == compatibility::none     ? ", which protects no consumer"
                                                       : "");
  return refusal{refusal_code::incompatible, std::move(message)};
}

outcome<> check_mode_fits(const store_state& state, const registration& request) {
  PESSOA_CHECK(check_writable(state, request.subject));
  const bool imports = state.mode_of(request.subject) == write_mode::import;
  if (imports == request.id.has_value()) return {};
  return refusal{refusal_code::not_permitted,
                 subject_text(request.subject)
                     + (imports ? " is in import mode: give an id, or set the mode READWRITE"
                                : " is not in import mode: leave out the id, or set the mode IMPORT")};
}

outcome<int32_t> choose_id(const store_view& store, const registration& request, const candidate& wanted) {
  if (request.id) {
    if (*request.id < 1) return refusal{refusal_code::invalid_schema, "A schema id is at least 1"};
    if (!store.state.schemas().contains(*request.id)
        || store.cache.is_equal(store.state, *request.id, wanted))
      return *request.id;
    return refusal{
        refusal_code::not_permitted,
        joined("Id ", *request.id, " belongs to another schema, and is never used again: choose another")};
  }
  if (const auto before = newest_equal(store, request.subject, wanted, true)) return before->id;
  if (const auto ids = store.cache.ids_equal_to(store.state, wanted); !ids.empty()) return ids.back();
  if (store.state.schemas().empty()) return request.first_id;
  if (store.state.highest_id() < INT32_MAX) return store.state.highest_id() + 1;
  return refusal{refusal_code::not_permitted,
                 "The highest id is in use: choose a free one, in the mode IMPORT"};
}

outcome<int32_t> choose_version(const store_state& state, const registration& request) {
  const auto& subject = state.subject(request.subject);
  const auto last = subject.versions.empty() ? 0 : subject.versions.rbegin()->first;
  if (!request.version && last < INT32_MAX) return last + 1;
  const auto version = request.version.value_or(0);
  if (version < 1)
    return refusal{refusal_code::invalid_version, "A version is a number from 1 to 2147483647"};
  if (!request.id && version - 1 != last)
    return refusal{
        refusal_code::invalid_schema,
        joined("Version ", version, " does not follow the subject's last one, ", last, ": leave it out")};
  const auto taken = subject.versions.find(version);
  if (taken == subject.versions.end() || taken->second.id == request.id) return version;
  if (taken->second.deleted && state.referrers(request.subject, version, true).empty()) return version;
  return refusal{refusal_code::id_mismatch, joined("Version ", version, " has the id ", taken->second.id,
                                                   " already: choose another version")};
}

outcome<> check_unreferenced(const store_state& state, const std::string& subject, int32_t version,
                             bool permanent, bool with_whole_subject) {
  for (const auto id : state.referrers(subject, version, permanent))
    for (const auto& user : state.versions_with_id(id, permanent))
      if (!with_whole_subject || user.subject != subject)
        return refusal{refusal_code::reference_exists,
                       joined("Version ", user.version, " of subject ", pessoa::quoted(user.subject, 300),
                              " refers to version ", version, " of ", pessoa::quoted(subject, 300),
                              ": delete that first", permanent ? ", permanently" : "")};
  return {};
}

outcome<std::vector<int32_t>> versions_to_delete(const store_state& state, const std::string& subject,
                                                 std::optional<int32_t> version, bool permanent) {
  PESSOA_CHECK(state.find_version(subject, latest_version, true));
  const auto& entry = state.subject(subject);
  if (!version) {
    if (permanent == entry.version_numbers(false).empty()) return entry.version_numbers(permanent);
    if (permanent)
      return refusal{refusal_code::subject_not_soft_deleted,
                     subject_text(subject) + " was not deleted first before being permanently deleted"};
    return refusal{refusal_code::subject_soft_deleted,
                   subject_text(subject) + " was soft deleted. Set permanent=true to delete permanently"};
  }
  PESSOA_TRY(const auto found,
             state.find_version(subject, *version, permanent || *version != latest_version));
  if (permanent == found.deleted) return std::vector{found.version};
  const auto name = joined(subject_text(subject), " Version ", found.version);
  if (permanent)
    return refusal{refusal_code::version_not_soft_deleted,
                   name + " was not deleted first before being permanently deleted"};
  return refusal{refusal_code::version_soft_deleted,
                 name + " was soft deleted. Set permanent=true to delete permanently"};
}

outcome<> check_setting_change(const std::string& subject, bool removes, bool is_set) {
  if (subject.empty()) return {};
  if (removes && !is_set)
    return refusal{refusal_code::subject_not_found, subject_text(subject) + " not found."};
  return check_subject_name(subject);
}

} // namespace

outcome<> check_subject_name(const std::string& subject) {
  const auto is_control = [](unsigned char c) { return c < ' ' || c == 0x7f; };
  if (subject.empty() || subject.size() > subject_bytes_max || !is_utf8(subject)
      || std::ranges::any_of(subject, is_control))
    return refusal{refusal_code::invalid_subject,
                   joined(pessoa::quoted(subject), " is no subject: use 1 to ", subject_bytes_max,
                          " bytes of UTF-8 without control characters")};
  if (subject.starts_with(":.") || subject.starts_with(":*:"))
    return refusal{refusal_code::invalid_subject,
                   pessoa::quoted(subject)
                       + " names a context, and there is only the default one: leave out the prefix"};
  return {};
}

outcome<subject_version> look_up(const store_view& store, const std::string& subject,
                                 const schema_text& schema, bool with_deleted) {
  PESSOA_CHECK(store.state.find_version(subject, latest_version, with_deleted));
  const auto wanted = parse_candidate(store.state, schema, with_deleted);
  const auto found = wanted ? newest_equal(store, subject, *wanted, with_deleted)
                            : newest_with_text(store.state, subject, schema, with_deleted);
  if (found) return *found;
  PESSOA_CHECK(wanted);
  for (const auto allowed : {leeway::inlined, leeway::generated})
    if (auto alike = newest_alike(store, subject, *wanted, allowed, with_deleted)) return *alike;
  return refusal{refusal_code::schema_not_found,
                 "Schema not found" + describe_nearest(store, subject, *wanted)};
}

outcome<std::vector<std::string>> incompatibilities(const store_view& store, const std::string& subject,
                                                    const schema_text& schema,
                                                    std::optional<int32_t> version) {
  if (version == latest_version && !store.state.find_version(subject, latest_version)) version.reset();
  if (version) {
    PESSOA_TRY(const auto found, store.state.find_version(subject, *version));
    version = found.version;
  }
  PESSOA_TRY(const auto wanted, parse_candidate(store.state, schema));
  if (!version && find_repeated(store, {subject, {}}, wanted)) return std::vector<std::string>{};
  PESSOA_CHECK(check_new_schema(store.state, subject, *wanted.parsed));
  auto reasons = compare_by_level(store, subject, *wanted.parsed, store.state.level_of(subject), version);
  if (!reasons.empty() || !store.state.has_fixed_scales(subject)) return reasons;
  return find_changed_scales(store, subject, *wanted.parsed, version);
}

outcome<decision<registered>> decide_registration(const store_view& store, const registration& request) {
  const auto& [state, cache] = store;
  const auto& subject = request.subject;
  PESSOA_CHECK(check_subject_name(subject));
  const auto wanted = parse_candidate(state, request.schema);
  const auto present = wanted ? find_repeated(store, request, *wanted)
                              : newest_with_text(state, subject, request.schema, false);
  if (present && request.id.value_or(present->id) == present->id
      && (!request.id || request.version.value_or(present->version) == present->version))
    return decision<registered>{{present->id, present->version}};
  PESSOA_CHECK(check_mode_fits(state, request));
  PESSOA_CHECK(wanted);
  if (!request.id) PESSOA_CHECK(check_new_schema(state, subject, *wanted->parsed));
  std::vector<std::string> changed_scales;
  if (!request.id && !request.is_forced) {
    PESSOA_CHECK(check_compatible(store, subject, *wanted->parsed));
    changed_scales = find_changed_scales(store, subject, *wanted->parsed);
    PESSOA_CHECK(check_scales(state, subject, changed_scales));
  }
  PESSOA_TRY(const auto id, choose_id(store, request, *wanted));
  PESSOA_TRY(const auto version, choose_version(state, request));

  decision<registered> out{{id, version, true, std::move(changed_scales)}};
  if (!state.schemas().contains(id))
    out.steps.emplace_back(
        put_schema{id, wanted->source, request.id ? id_origin::imported : id_origin::assigned});
  if (state.schemas().empty())
    std::ranges::move(steps_to_add(state, request.earlier_records), std::back_inserter(out.steps));
  // As in Confluent's registry, a schema that comes back leaves no deleted version behind.
  for (const auto& [number, entry] : state.subject(subject).versions)
    if (!request.id && entry.deleted && entry.id == id && state.referrers(subject, number, true).empty())
      out.steps.emplace_back(remove_version{subject, number});
  out.steps.emplace_back(put_version{subject, version, id});
  return out;
}

outcome<decision<std::vector<int32_t>>> decide_deletion(const store_state& state, const std::string& subject,
                                                        std::optional<int32_t> version, bool permanent) {
  decision<std::vector<int32_t>> out;
  PESSOA_TRY(out.answer, versions_to_delete(state, subject, version, permanent));
  PESSOA_CHECK(check_writable(state, subject));
  const auto& entry = state.subject(subject);
  for (const auto number : out.answer) {
    PESSOA_CHECK(check_unreferenced(state, subject, number, permanent, !version));
    if (permanent)
      out.steps.emplace_back(remove_version{subject, number});
    else
      out.steps.emplace_back(put_version{subject, number, entry.versions.at(number).id, true});
  }
  if (!version || (!permanent && entry.version_numbers(false) == out.answer)) {
    if (entry.level) out.steps.emplace_back(set_compatibility{subject, std::nullopt});
    if (entry.mode) out.steps.emplace_back(set_mode{subject, std::nullopt});
    if (entry.validates) out.steps.emplace_back(set_validation{subject, std::nullopt});
    if (entry.has_fixed_scales) out.steps.emplace_back(set_fixed_scales{subject, std::nullopt});
  }
  return out;
}

outcome<decision<compatibility>> decide_compatibility(const store_state& state, const std::string& subject,
                                                      std::optional<compatibility> level) {
  const auto own = state.subject(subject).level;
  PESSOA_CHECK(check_setting_change(subject, !level, own.has_value()));
  PESSOA_CHECK(check_writable(state, subject));
  decision<compatibility> out{state.level_of(subject)};
  if (level != own) out.steps.emplace_back(set_compatibility{subject, level});
  return out;
}

outcome<decision<compatibility>> decide_config(const store_state& state, const std::string& subject,
                                               std::optional<compatibility> level,
                                               std::optional<bool> validates) {
  const auto& own = state.subject(subject);
  const bool removes = !level && !validates;
  PESSOA_CHECK(check_setting_change(subject, removes, own.level || own.validates));
  PESSOA_CHECK(check_writable(state, subject));
  decision<compatibility> out{state.level_of(subject)};
  if ((level || removes) && level != own.level) out.steps.emplace_back(set_compatibility{subject, level});
  if ((validates || removes) && validates != own.validates)
    out.steps.emplace_back(set_validation{subject, validates});
  return out;
}

outcome<decision<>> decide_fixed_scales(const store_state& state, const std::string& subject,
                                        std::optional<bool> are_fixed) {
  const auto own = state.subject(subject).has_fixed_scales;
  PESSOA_CHECK(check_setting_change(subject, !are_fixed, own.has_value()));
  PESSOA_CHECK(check_writable(state, subject));
  decision<> out;
  if (are_fixed != own) out.steps.emplace_back(set_fixed_scales{subject, are_fixed});
  return out;
}

outcome<decision<write_mode>> decide_mode(const store_state& state, const std::string& subject,
                                          std::optional<write_mode> mode, bool force) {
  const auto own = state.subject(subject).mode;
  PESSOA_CHECK(check_setting_change(subject, !mode, own.has_value()));
  const auto has_versions = [&](const auto& each) {
    return (subject.empty() || each.first == subject) && !each.second.version_numbers(false).empty();
  };
  if (mode == write_mode::import && state.mode_of(subject) != write_mode::import && !force
      && std::ranges::any_of(state.subjects(), has_versions))
    return refusal{refusal_code::not_permitted,
                   "There are schemas already, whose ids an import may need: force the mode if it does not"};
  decision<write_mode> out{state.mode_of(subject)};
  if (mode != own) out.steps.emplace_back(set_mode{subject, mode});
  return out;
}

} // namespace pessoa::registry
