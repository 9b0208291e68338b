#include "simulations/check/snapshot_check.hpp"

#include "persistence/log/log_files.hpp"
#include "schema/wire/metadata_snapshot.hpp"

namespace pessoa::sim {

std::optional<std::string> snapshot_check::look() const {
  auto data = disk_.content(directory_ + "/state");
  if (!data) return std::nullopt;
  auto state = persistence::log_state::decode(*data);
  if (!state || state->log_start == offset{0}) return std::nullopt;
  std::string seen;
  for (auto& file : disk_.names_in(directory_)) {
    auto end = persistence::parse_file_name(file, ".snapshot");
    if (!end) continue;
    auto path = directory_ + "/" + file;
    auto content = *disk_.content(path);
    auto snapshot = wire::decode_snapshot(content);
    if (*end >= state->log_start && disk_.durable_prefix(path) == content.size() && snapshot)
      return std::nullopt;
    seen += "; " + file + " has " + std::to_string(content.size()) + " bytes, of which "
            + std::to_string(disk_.durable_prefix(path)) + " are durable"
            + (snapshot ? "" : ", and cannot be read: " + to_string(snapshot.error()));
  }
  return "the metadata log begins at " + std::to_string(state->log_start.value())
         + ", and no durable snapshot goes up to there" + seen;
}

} // namespace pessoa::sim
