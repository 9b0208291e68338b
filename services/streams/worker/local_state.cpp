#include "services/streams/worker/local_state.hpp"

#include "schema/error_reasons.hpp"
#include "services/streams/core/remedies.hpp"

#include <algorithm>
#include <sstream>

namespace pessoa::streams {

namespace {

constexpr int slots_max = 1000;
// Only in the table, never in the changelog: eight unused bytes, the changelog's topic id, the receipt,
// and the mark of deletions.
constexpr std::string_view source_key = "#source";

error directory_error(const pessoa::error& cause) {
  return application_error(cause.code, "the state directory cannot be used: " + cause.message,
                           error_reason::local_state_failed);
}

} // namespace

// -- the directory ---

result<state_directory> state_directory::open(persistence::storage_env& env, const std::string& root,
                                              const std::string& application) {
  for (int slot = 1;; ++slot) {
    auto path = joined(root, '/', application, "/slot-", slot);
    if (const auto made = persistence::create_directories_durably(env, path); !made)
      return directory_error(made.error());
    auto lock = env.lock_exclusively(path + "/LOCK");
    if (lock) return state_directory{env, std::move(path), std::move(*lock)};
    if (lock.error().code != ec::directory_in_use || slot == slots_max) return directory_error(lock.error());
  }
}

result<void> state_directory::remove_unused(const std::set<std::string>& in_use) {
  const auto names = env_->list_directory(path_);
  if (!names) return directory_error(names.error());
  const auto before = std::exchange(unused_, {});
  for (const auto& name : *names) {
    if (name == "LOCK" || in_use.contains(name)) continue;
    if (!before.contains(name))
      unused_.insert(name);
    else if (const auto removed = persistence::table::discard(*env_, path_ + '/' + name); !removed)
      return directory_error(removed.error());
  }
  return {};
}

// -- one table ---

local_state::local_state(const state_directory& in, const std::string& store,
                         const client::known_topic& changelog, int32_t partition, size_t memory_bytes,
                         access usual)
    : env_(in.env()),
      path_(in.path() + '/' + state_directory::table_name(store, partition)), changelog_{changelog.info.name,
                                                                                         partition},
      changelog_id_(changelog.info.id), changelog_is_restored_(changelog.info.restore_source != 0) {
  const bool has_filters = usual == access::lookups;
  // LevelDB has two write buffers while it saves one.
  table_options_ = {.write_buffer_bytes = memory_bytes * (has_filters ? 3 : 6) / 8,
                    .cache_bytes = memory_bytes / 8,
                    .file_bytes = 4 << 20,
                    .bloom_filters = has_filters,
                    .key_filter_bytes = has_filters ? memory_bytes * 3 / 8 : 0, // counted in index_bytes()
                    .reads_start_compactions = false};
}

error local_state::disk_error(const pessoa::error& cause) const {
  return application_error(
      cause.code,
      joined("the local state of topic ", changelog_.topic, ", partition ", changelog_.partition, ", offset ",
             table_ ? std::max<int64_t>(position(), 0) : 0, " has failed: ", cause.message),
      error_reason::local_state_failed);
}

result<std::optional<std::string>> local_state::open() {
  auto opened = persistence::table::open(env_, path_, table_options_);
  if (!opened) return disk_error(opened.error());
  table_ = std::move(opened->store);
  const auto source = table_->get(source_key);
  if (!source) return disk_error(source.error());
  const bool has_source = *source && (*source)->size() >= sizeof(int64_t);
  std::istringstream fields{has_source ? (*source)->substr(sizeof(int64_t)) : changelog_id_};
  fields >> stored_id_;
  client::write_receipt receipt;
  fields >> receipt.offset >> receipt.epoch >> receipt.timestamp_ms;
  receipt_ = fields && receipt.offset >= 0 ? std::optional{receipt} : std::nullopt;
  int64_t mark = -1;
  began_at_ = fields >> mark && mark >= 0 ? std::optional{mark} : std::nullopt;
  return opened->rebuild;
}

result<std::optional<std::string>> local_state::prepare(int64_t end) {
  if (!table_) {
    PESSOA_TRY(auto rebuilt, open());
    if (rebuilt) return rebuilt;
  }
  std::optional<std::string> doubt;
  if (stored_id_ != changelog_id_)
    doubt = changelog_is_restored_ ? "it is from before the restore" : "it belongs to a deleted topic";
  else if (position() > end)
    doubt = "it is ahead of its changelog";
  if (doubt) PESSOA_CHECK(discard());
  return doubt;
}

result<void> local_state::discard() {
  table_.reset();
  if (const auto removed = persistence::table::discard(env_, path_); !removed)
    return disk_error(removed.error());
  PESSOA_CHECK(open());
  return {};
}

result<void> local_state::check_new_record(int64_t offset) const {
  if (offset >= position()) return {};
  return with_remedy(ec::unknown_topic_id,
                     joined("topic ", changelog_.topic, ", partition ", changelog_.partition,
                            " went back from offset ", position(), " to ", offset,
                            ": it was deleted, or has lost records"),
                     "start the worker again");
}

result<void> local_state::apply(persistence::table_batch& changes, int64_t position) {
  PESSOA_CHECK(check_new_record(position - 1));
  std::string source(sizeof(int64_t), '\0');
  const auto receipt = receipt_.value_or(client::write_receipt{});
  source += joined(changelog_id_, ' ', receipt.offset, ' ', receipt.epoch, ' ', receipt.timestamp_ms, ' ',
                   began_at_.value_or(-1));
  changes.put(source_key, source);
  if (const auto written = table_->write(changes, position, persistence::table_sync::later); !written)
    return disk_error(written.error());
  return {};
}

std::optional<std::string> local_state::get(std::string_view key) {
  auto value = table_->get(key);
  if (!value) throw task_failure{disk_error(value.error())};
  return std::move(*value);
}

void local_state::scan(std::string_view from, const visitor& visit) {
  if (const auto scanned = table_->scan({}, visit, from); !scanned)
    throw task_failure{disk_error(scanned.error())};
}

} // namespace pessoa::streams
