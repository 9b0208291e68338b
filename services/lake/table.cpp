#include "services/lake/table.hpp"

#include "client/worker/cluster_access.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/printable.hpp"
#include "schema/base/result.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace pessoa::lake {

namespace {

constexpr int commit_attempts_max = 5;

std::string own_name(const char* folder, int64_t epoch, const std::string& uuid, const char* extension) {
  return joined(folder, "pessoa-", epoch, '-', uuid, extension);
}

// None unless the sink has written the file.
std::optional<int64_t> epoch_of(std::string_view name) {
  for (const std::string_view prefix : {"data/pessoa-", "metadata/pessoa-"}) {
    int64_t epoch = 0;
    if (name.starts_with(prefix)
        && std::from_chars(name.data() + prefix.size(), name.data() + name.size(), epoch).ec == std::errc{})
      return epoch;
  }
  return std::nullopt;
}

error plan_again(const std::string& why) {
  return connect::unavailable(why + ", so the sink goes on from the table's offsets");
}

error unreadable_file(const std::string& path, const error& why) {
  if (!why.hint.empty() && why.code == ec::invalid_config) return why;
  return connect::blocked(path + " cannot be read: " + why.message,
                          "restore that file, or roll the table back");
}

} // namespace

// One try at a commit. Its manifests depend on the version that it is based on.
struct table::attempt {
  json updates = json::array();
  std::vector<manifest_ptr> manifests;
  int64_t snapshot_id = 0;
  std::vector<std::string> written; // paths
};

// -- reading ---

result<bool> table::open(const std::string& topic) {
  PESSOA_TRY(auto loaded, catalog_->load());
  if (!loaded) return false;
  const std::string location = loaded->document.value("location", loaded->path);
  if (const auto other = loaded->property(topic_property); other != topic)
    return connect::blocked(
        location
            + (other.empty() ? " is a table that the sink has not made" : " is the table of topic " + other),
        "choose another place for topic " + topic);
  if (loaded->property(commits_property) != catalog_->commit_method())
    return connect::blocked(joined(location, " was made ",
                                   loaded->property(commits_property) == "files" ? "without" : "with",
                                   " a catalog, and commits in both ways would lose rows"),
                            "keep the setting catalog as it was, or write to a new table");
  PESSOA_TRY(store_, make_store_(location));
  if (store_->location() != normal_location(location))
    return connect::blocked(joined("the table in ", store_->location(), " was made in ", location,
                                   ", and its metadata names that place"),
                            "move it back, or write to a new table");
  PESSOA_CHECK(adopt(std::move(*loaded)));
  return true;
}

result<void> table::create(const std::string& topic, fields columns, json properties) {
  properties.update({{topic_property, topic}, {commits_property, catalog_->commit_method()}});
  PESSOA_CHECK(catalog_->create(std::move(columns), properties));
  PESSOA_TRY(const bool exists, open(topic));
  return exists ? announce() : connect::unavailable("the new table of topic " + topic + " cannot be found");
}

result<table_metadata> table::load_again() {
  PESSOA_TRY(auto loaded, catalog_->load());
  // A new table needs an empty place.
  if (!loaded && metadata_.property(commits_property) == "files")
    for (const auto& name : std::exchange(uncommitted_, {}))
      PESSOA_CHECK(remove_unused(name));
  if (!loaded || loaded->document.at("table-uuid") != metadata_.document.at("table-uuid"))
    return connect::unavailable("the table in " + store_->location() + " was dropped");
  return std::move(*loaded);
}

result<void> table::check_unchanged(const table_metadata& newer) const {
  PESSOA_TRY(const auto offsets, newer.offsets());
  if (newer.epoch() != metadata_.epoch()) return plan_again("another worker has taken over the table");
  if (offsets != offsets_) return plan_again("another worker has committed to the table");
  for (const auto* name : {"current-schema-id", "last-column-id", "default-spec-id", "last-partition-id"})
    if (newer.document.at(name) != metadata_.document.at(name))
      return plan_again("another writer has altered the table");
  return {};
}

result<void> table::refresh() {
  PESSOA_TRY(auto newer, load_again());
  PESSOA_CHECK(check_unchanged(newer));
  return adopt(std::move(newer));
}

result<void> table::adopt(table_metadata newer) {
  metadata_ = std::move(newer);
  if (metadata_.document.at("format-version") != 2)
    return connect::blocked("the table in " + store_->location() + " is no longer of format version 2",
                            "write to a new table");
  if (metadata_.bytes > metadata_bytes_max / 8)
    warn_once(
        "size",
        joined("the metadata of the table in ", store_->location(), " has ", metadata_.bytes >> 20U,
               " MiB, and the sink can load at most ", metadata_bytes_max >> 20U,
               " MiB from S3 or a catalog; expire its snapshots sooner, or raise the setting interval"));
  PESSOA_TRY(columns_, schema_from_json(metadata_.schema()));
  PESSOA_TRY(specs_, metadata_.specs());
  PESSOA_TRY(offsets_, metadata_.offsets());
  return read_current_manifests();
}

result<void> table::read_current_manifests() {
  const auto* snapshot = metadata_.current_snapshot();
  const auto id = snapshot != nullptr ? snapshot->at("snapshot-id") : json{};
  if (id == manifests_snapshot_) return {};
  std::map<std::string, manifest_ptr> known;
  for (auto& each : std::exchange(manifests_, {}))
    known[each->path] = each;
  PESSOA_TRY(auto listed, snapshot != nullptr ? read_list(*snapshot) : std::vector<manifest>{});
  for (auto& each : listed) {
    auto& found = known[each.path];
    if (!found) PESSOA_CHECK(read_entries(each));
    manifests_.push_back(found ? found : std::make_shared<manifest>(std::move(each)));
  }
  manifests_snapshot_ = id;
  return {};
}

result<std::string> table::name_of(const std::string& path) const {
  const auto normal = normal_location(path), root = store_->location() + '/';
  if (normal.starts_with(root)) return normal.substr(root.size());
  return connect::blocked("another writer has added " + path + ", which is outside the table's location",
                          "rewrite the table's files, such as with Spark's rewrite_data_files");
}

// Another writer may have expired it just now.
error table::missing_file(const std::string& path) const {
  const auto newest = catalog_->load();
  if (!newest) return newest.error();
  if (!*newest || (*newest)->document != metadata_.document)
    return connect::unavailable(path + " does not exist");
  return connect::blocked(
      path + " does not exist, although the table uses it",
      "restore that file, roll the table back, or delete the table to have it filled again");
}

result<void> table::read_range(const std::string& name, int64_t position, std::span<char> into) const {
  const auto read = store_->read_range(name, position, into);
  return !read && read.error().code == ec::not_found ? missing_file(store_->path_of(name)) : read;
}

result<std::string> table::read_file(const std::string& path) const {
  PESSOA_TRY(const auto name, name_of(path));
  PESSOA_TRY(auto file, store_->read(name));
  if (!file) return missing_file(path);
  return std::move(file->content);
}

result<std::vector<manifest>> table::read_list(const json& snapshot) const {
  const std::string path = snapshot.at("manifest-list");
  PESSOA_TRY(const auto content, read_file(path));
  auto listed = decode_manifest_list(content);
  return listed ? std::move(listed) : unreadable_file(path, listed.error());
}

result<void> table::read_entries(manifest& into) const {
  PESSOA_TRY(const auto content, read_file(into.path));
  const auto decoded = decode_manifest(content, into);
  return decoded ? decoded : unreadable_file(into.path, decoded.error());
}

std::map<std::string, file_ptr> table::live_files() const {
  std::map<std::string, file_ptr> out;
  for (const auto& each : manifests_)
    for (const auto& entry : each->entries)
      if (entry.is_live()) out[entry.file->path] = entry.file;
  return out;
}

// -- commits ---

std::string table::new_name(const char* folder, const char* extension) {
  return uncommitted_.emplace_back(own_name(folder, metadata_.epoch(), world_.new_uuid(), extension));
}

// The name is new, so a file that exists is from an attempt whose answer was lost.
result<std::string> table::upload(const char* extension, int64_t epoch, std::string_view content) {
  const auto name = uncommitted_.emplace_back(own_name("metadata/", epoch, world_.new_uuid(), extension));
  PESSOA_CHECK(store_->create(name, content));
  return store_->path_of(name);
}

result<void> table::check_conditional_writes() {
  const auto name = new_name("metadata/", ".probe");
  PESSOA_CHECK(store_->create(name, "1"));
  PESSOA_TRY(const bool overwrites, store_->create(name, "2"));
  PESSOA_CHECK(store_->remove(name));
  if (!overwrites) return {};
  return connect::blocked("the server of " + store_->location()
                              + " ignores If-None-Match, so two workers could overwrite each other's commits",
                          "use a server with conditional writes, or set catalog");
}

// It adds a snapshot, because no requirement of a REST catalog guards properties.
result<void> table::claim() {
  if (is_claimed_) return {};
  if (metadata_.property(commits_property) == "files") PESSOA_CHECK(check_conditional_writes());
  PESSOA_CHECK(commit_as({}, metadata_.epoch() + 1));
  is_claimed_ = true;
  return {};
}

result<void> table::commit(const table_change& change) { return commit_as(change, metadata_.epoch()); }

// A merge by another writer leaves the offsets equal.
result<void> table::check_files(const table_change& change) const {
  const auto live = live_files();
  for (const auto* paths : {&change.files.removed, &change.needed})
    for (const auto& path : *paths)
      if (!live.contains(path)) return plan_again("another writer has replaced files of the table");
  for (const auto& [path, file] : live)
    if (file->is_deletes && !change.files.removed.empty() && !change.known_deletes.contains(path))
      return plan_again("another writer has deleted rows of the table");
  return {};
}

result<void> table::commit_as(const table_change& change, int64_t epoch) {
  const auto commit_id = world_.new_uuid();
  std::vector<attempt> attempts;
  std::optional<table_metadata> committed;
  while (!committed) {
    PESSOA_CHECK(check_files(change));
    PESSOA_TRY(auto prepared, prepare(change, epoch, commit_id));
    auto answer = catalog_->commit(metadata_, attempts.emplace_back(std::move(prepared)).updates);
    if (answer && *answer) {
      committed = std::move(*answer);
      break;
    }
    PESSOA_TRY(auto newer, load_again());
    if (newer.has_commit(commit_id)) {
      committed = std::move(newer);
      break;
    }
    PESSOA_CHECK(check_unchanged(newer));
    const bool is_refused =
        !answer && newer.path == metadata_.path && answer.error().code != ec::disconnected;
    if (is_refused || std::ssize(attempts) == commit_attempts_max)
      return answer ? connect::unavailable("other writers keep committing to the table") : answer.error();
    PESSOA_CHECK(adopt(std::move(newer)));
  }
  if (committed->epoch() != epoch) return plan_again("another worker has taken over the table");
  uncommitted_.clear();
  // The other attempts can no longer succeed, because their base is gone.
  for (auto& each : attempts) {
    if (committed->find_snapshot(each.snapshot_id) != nullptr) {
      manifests_ = std::move(each.manifests);
      manifests_snapshot_ = each.snapshot_id;
      continue;
    }
    for (const auto& path : each.written)
      PESSOA_CHECK(remove_unused(name_of(path).value()));
  }
  PESSOA_CHECK(adopt(std::move(*committed)));
  return announce();
}

result<table::attempt> table::prepare(const table_change& change, int64_t epoch,
                                      const std::string& commit_id) {
  const auto& base = metadata_.document;
  attempt out{.snapshot_id = static_cast<int64_t>(world_.random() >> 1U)};
  auto schema = metadata_.schema();
  if (change.columns) {
    int32_t id = 0;
    for (const auto& each : base.at("schemas"))
      id = std::max(id, each.at("schema-id").get<int32_t>() + 1);
    schema.update(schema_to_json(*change.columns));
    schema["schema-id"] = id;
    out.updates.push_back(
        {{"action", "add-schema"}, {"schema", schema}, {"last-column-id", change.last_column_id}});
    out.updates.push_back({{"action", "set-current-schema"}, {"schema-id", -1}});
  }
  auto specs = specs_;
  if (change.spec) {
    const bool is_new = std::ranges::count(specs, *change.spec) == 0;
    if (is_new) {
      specs.push_back(*change.spec);
      out.updates.push_back(
          {{"action", "add-spec"},
           {"spec", {{"spec-id", change.spec->id}, {"fields", change.spec->fields_json()}}}});
    }
    out.updates.push_back({{"action", "set-default-spec"}, {"spec-id", is_new ? -1 : change.spec->id}});
  }

  const auto sequence = base.at("last-sequence-number").get<int64_t>() + 1;
  auto plan = plan_snapshot(manifests_, change.files, out.snapshot_id, sequence);
  for (auto& each : plan.written) {
    const auto content =
        encode_manifest(each, schema, *std::ranges::find(specs, each.spec_id, &partitioning::id));
    PESSOA_TRY(each.path, upload(".manifest.avro", epoch, content));
    each.bytes = std::ssize(content);
    out.written.push_back(each.path);
    out.manifests.push_back(std::make_shared<manifest>(std::move(each)));
  }
  std::ranges::move(plan.kept, std::back_inserter(out.manifests));
  PESSOA_TRY(const auto list, upload(".list.avro", epoch,
                                     encode_manifest_list(out.manifests, specs,
                                                          {{"snapshot-id", std::to_string(out.snapshot_id)},
                                                           {"sequence-number", std::to_string(sequence)}})));
  out.written.push_back(list);

  const auto offsets = encode_offsets(change.offsets.value_or(offsets_));
  plan.summary.update({{offsets_property, offsets}, {commit_id_property, commit_id}});
  json snapshot{{"snapshot-id", out.snapshot_id},
                {"sequence-number", sequence},
                {"timestamp-ms", std::max(world_.now_ms(), base.at("last-updated-ms").get<int64_t>())},
                {"schema-id", schema.at("schema-id")},
                {"manifest-list", list},
                {"summary", std::move(plan.summary)}};
  if (!manifests_snapshot_.is_null()) snapshot["parent-snapshot-id"] = manifests_snapshot_;
  auto main = base.value("refs", json::object()).value("main", json::object());
  main.update({{"action", "set-snapshot-ref"},
               {"ref-name", "main"},
               {"type", "branch"},
               {"snapshot-id", out.snapshot_id}});
  out.updates.push_back({{"action", "add-snapshot"}, {"snapshot", std::move(snapshot)}});
  out.updates.push_back(std::move(main));
  json properties{{offsets_property, offsets}, {epoch_property, std::to_string(epoch)}};
  for (const auto& [name, value] : change.properties)
    properties[name] = value;
  out.updates.push_back({{"action", "set-properties"}, {"updates", std::move(properties)}});
  return out;
}

// -- deleting files ---

void table::warn_once(const std::string& subject, std::string text) {
  if (warned_of_.insert(subject).second) warnings_.push_back(std::move(text));
}

bool table::may_delete_files() {
  const auto protection = metadata_.protection();
  if (!protection.empty())
    warn_once("protection",
              joined("the table in ", store_->location(), " has the property ", printable(protection),
                     ", so its snapshots and their files, also those with deleted rows, stay until another "
                     "program removes them"));
  return protection.empty();
}

result<void> table::tolerate(result<void> outcome) {
  if (outcome || !client::is_permanent(outcome.error())) return outcome;
  warn_once("refusal", joined("unused files stay in ", store_->location(), ": ", outcome.error().message,
                              "; if another program removes them, set upkeep = false"));
  return {};
}

result<void> table::remove_unused(const std::string& name) { return tolerate(store_->remove(name)); }

result<std::set<std::string>> table::used_names() {
  const auto note_entries = [this](const manifest& of) {
    auto& paths = paths_in_[of.path];
    for (const auto& entry : of.entries)
      if (entry.is_live()) paths.push_back(entry.file->path);
  };
  for (const auto& each : manifests_)
    if (!paths_in_.contains(each->path)) note_entries(*each);
  std::set<std::string> manifests, paths;
  for (const auto* kind : {"statistics", "partition-statistics"})
    for (const auto& each : metadata_.document.value(kind, json::array()))
      paths.insert(each.at("statistics-path").get<std::string>());
  for (const auto& snapshot : metadata_.document.value("snapshots", json::array())) {
    const std::string list = snapshot.at("manifest-list");
    if (!paths_in_.contains(list)) {
      PESSOA_TRY(auto listed, read_list(snapshot));
      for (auto& each : listed) {
        paths_in_[list].push_back(each.path);
        if (paths_in_.contains(each.path)) continue;
        PESSOA_CHECK(read_entries(each));
        note_entries(each);
      }
    }
    paths.insert(list);
    manifests.insert(paths_in_[list].begin(), paths_in_[list].end());
  }
  for (const auto& each : manifests)
    paths.insert(paths_in_.at(each).begin(), paths_in_.at(each).end());
  paths.merge(manifests);
  std::set<std::string> names;
  for (const auto& path : paths)
    if (const auto name = name_of(path)) names.insert(*name);
  return names;
}

// The snapshots that are left decide, not the answer to the commit.
result<void> table::expire(std::chrono::milliseconds age) {
  if (!may_delete_files()) return {};
  const auto now_ms = world_.now_ms();
  const auto expired = metadata_.expired_snapshots(now_ms - age.count(), now_ms);
  if (expired.empty()) return {};
  PESSOA_TRY(const auto used_before, used_names());
  auto updates = json::array();
  for (const auto id : expired) // catalogs with Iceberg 1.8 or older take only one in each update
    updates.push_back({{"action", "remove-snapshots"}, {"snapshot-ids", json::array({id})}});
  auto answer = catalog_->commit(metadata_, updates);
  if (!answer && answer.error().code != ec::disconnected) { // the store may be full
    PESSOA_TRY(const bool has_room, catalog_->make_room(metadata_));
    if (has_room) answer = catalog_->commit(metadata_, updates);
  }
  if (!answer && answer.error().code != ec::disconnected) return answer.error();
  PESSOA_TRY(auto newer, answer&&* answer ? result<table_metadata>{std::move(**answer)} : load_again());
  PESSOA_CHECK(check_unchanged(newer));
  PESSOA_CHECK(adopt(std::move(newer)));
  PESSOA_CHECK(announce());
  if (!may_delete_files()) return {};
  PESSOA_TRY(const auto used, used_names());
  for (const auto& name : used_before)
    if (!used.contains(name)) PESSOA_CHECK(store_->remove(name));
  std::erase_if(paths_in_, [&](const auto& entry) { return !used.contains(name_of(entry.first).value()); });
  return {};
}

// No commit of an earlier epoch can succeed any more.
result<void> table::remove_leftovers() {
  if (!may_delete_files()) return {};
  PESSOA_TRY(const auto used, used_names());
  const auto names = store_->list("");
  if (!names) return tolerate(names.error());
  for (const auto& name : *names) {
    const bool is_temporary = name.starts_with("data/.writing-") || name.starts_with("metadata/.writing-");
    if (is_temporary || (epoch_of(name).value_or(INT64_MAX) < metadata_.epoch() && !used.contains(name)))
      PESSOA_CHECK(remove_unused(name));
  }
  return {};
}

} // namespace pessoa::lake
