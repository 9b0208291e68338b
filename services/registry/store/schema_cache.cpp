#include "services/registry/store/schema_cache.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <set>

namespace pessoa::registry {

namespace {

// Parsed schemas take many times the memory of their texts.
constexpr size_t cached_text_bytes_max = size_t{16} << 20U;

refusal invalid_schema(const std::string& why) {
  return {refusal_code::invalid_schema, "Invalid schema: " + why};
}

// Orders the direct and indirect references of a schema for parse_schema().
class dependency_list {
public:
  explicit dependency_list(const store_state& state) : state_(state) {}

  outcome<std::vector<dependency>> collect(const schema_text& root) {
    PESSOA_CHECK(find_all(root));
    for (const auto& each : root.references)
      add(each.name);
    return std::move(ordered_);
  }

private:
  // By breadth, so that the nearest reference with a name decides which version it means.
  outcome<> find_all(const schema_text& root) {
    std::vector<const schema_text*> queue{&root};
    for (size_t next = 0; next < queue.size(); ++next)
      for (const auto& each : queue[next]->references) {
        if (by_name_.contains(each.name)) continue;
        const auto found = state_.schemas().find(each.id);
        if (found == state_.schemas().end() || found->second.format != root.format)
          return invalid_schema(joined("its reference ", pessoa::quoted(each.name), " is no ",
                                       to_string(root.format), " schema of this registry"));
        if (by_name_.size() == references_max)
          return invalid_schema(
              joined("it has more than ", references_max, " direct and indirect references"));
        by_name_.emplace(each.name, &found->second);
        queue.push_back(&found->second);
      }
    return {};
  }

  void add(const std::string& name) {
    if (!added_.insert(name).second) return;
    const auto& schema = *by_name_.at(name);
    for (const auto& each : schema.references)
      add(each.name);
    ordered_.push_back({name, schema.text});
  }

  const store_state& state_;
  std::map<std::string, const schema_text*> by_name_;
  std::set<std::string> added_;
  std::vector<dependency> ordered_;
};

outcome<schema_ptr> parse_with_references(const store_state& state, const schema_text& source,
                                          size_t& text_bytes) {
  PESSOA_TRY(const auto dependencies, dependency_list{state}.collect(source));
  text_bytes = source.text.size();
  for (const auto& each : dependencies)
    text_bytes += each.text.size();
  auto parsed = parse_schema(source.format, source.text, dependencies);
  if (parsed) return std::move(*parsed);
  if (parsed.error().code == ec::message_too_large)
    return refusal{refusal_code::schema_too_large, parsed.error().message};
  return invalid_schema(parsed.error().message);
}

std::vector<reference> sorted(std::vector<reference> references) {
  std::ranges::sort(references);
  return references;
}

outcome<std::vector<reference>> resolve(const store_state& state, std::vector<reference> given,
                                        bool with_deleted) {
  if (given.size() > references_max)
    return invalid_schema(joined("it has more than ", references_max, " references"));
  std::vector<reference> out;
  for (auto& each : given) {
    if (each.name.empty() || each.name.size() > 4096 || !is_utf8(each.name))
      return invalid_schema("a reference needs a name, in UTF-8 and of at most 4096 bytes");
    const auto found =
        state.find_version(each.subject, each.version, with_deleted && each.version != latest_version);
    if (!found)
      return invalid_schema(joined("its reference ", pessoa::quoted(each.name), " is to version ",
                                   each.version, " of subject ", pessoa::quoted(each.subject),
                                   ", which does not exist: register that first"));
    each.version = found->version;
    each.id = found->id;
    const auto earlier = std::ranges::find(out, each.name, &reference::name);
    if (earlier == out.end())
      out.push_back(std::move(each));
    else if (*earlier != each)
      return invalid_schema(joined("two different references are named ", pessoa::quoted(each.name)));
  }
  return out;
}

} // namespace

outcome<candidate> parse_candidate(const store_state& state, schema_text given, bool with_deleted) {
  PESSOA_TRY(given.references, resolve(state, std::move(given.references), with_deleted));
  size_t text_bytes = 0;
  PESSOA_TRY(auto parsed, parse_with_references(state, given, text_bytes));
  auto fingerprint = digest_of(digest_kind::sha256, parsed->normal_form());
  return candidate{std::move(given), std::move(parsed), std::move(fingerprint)};
}

outcome<schema_ptr> schema_cache::parsed(const store_state& state, int32_t id) {
  {
    const std::lock_guard lock{parsed_mutex_};
    if (const auto found = parsed_.find(id); found != parsed_.end()) return found->second;
  }
  const auto stored = state.schemas().find(id);
  if (stored == state.schemas().end())
    return refusal{refusal_code::schema_not_found, joined("Schema ", id, " not found")};
  size_t text_bytes = 0;
  PESSOA_TRY(auto made, parse_with_references(state, stored->second, text_bytes));
  const std::lock_guard lock{parsed_mutex_};
  if (parsed_text_bytes_ > cached_text_bytes_max) {
    parsed_.clear();
    parsed_text_bytes_ = 0;
  }
  if (parsed_.emplace(id, made).second) parsed_text_bytes_ += text_bytes;
  return made;
}

bool schema_cache::is_equal(const store_state& state, int32_t id, const candidate& wanted) {
  const auto& stored = state.schemas().at(id);
  if (stored.format != wanted.source.format || sorted(stored.references) != sorted(wanted.source.references))
    return false;
  const std::lock_guard lock{index_mutex_};
  const auto [entry, is_new] = fingerprints_.try_emplace(id);
  if (is_new)
    if (const auto schema = parsed(state, id))
      entry->second = digest_of(digest_kind::sha256, (*schema)->normal_form());
  return entry->second == wanted.fingerprint;
}

std::vector<int32_t> schema_cache::ids_equal_to(const store_state& state, const candidate& wanted) {
  std::vector<int32_t> ids;
  for (const auto& each : state.schemas())
    if (is_equal(state, each.first, wanted)) ids.push_back(each.first);
  return ids;
}

} // namespace pessoa::registry
