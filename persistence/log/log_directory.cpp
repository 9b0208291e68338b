#include "persistence/log/log_directory.hpp"

namespace pessoa::persistence {

void log_directory::report_loss(const std::string& what, recovery_report& report) const {
  if (!report.loss) report.loss = log_name() + ": " + what;
}

std::shared_ptr<segment> log_directory::segment_at(offset base) const {
  return std::make_shared<segment>(env_, path_, key_, base);
}

result<segment_entry> log_directory::create_segment(offset base) const {
  auto file = segment_at(base);
  auto made = file->create();
  if (made.ok()) made = sync();
  if (made.ok()) return segment_entry{std::move(file), {.end = base}};
  if (made.error().code == ec::disk_full) PESSOA_CHECK(file->remove()); // frees the name for the next try
  return made.error();
}

result<void> log_directory::sync_or_remove_index(segment& of) const {
  of.index().sync();
  return of.index().usable() ? result<void>{} : env_.remove_file(of.index_path());
}

result<log_state> log_directory::read_state() const {
  PESSOA_TRY(auto data, read_whole_file(env_, path_of("state"), small_file_bytes_max));
  return log_state::decode(data);
}

result<epoch_lineage> log_directory::read_epochs(std::string_view name) const {
  PESSOA_TRY(auto data, read_whole_file(env_, path_of(name), small_file_bytes_max));
  return epoch_lineage::decode(data);
}

result<std::optional<log_checkpoint>> log_directory::read_checkpoint(uint32_t generation) const {
  auto data = read_whole_file(env_, path_of("checkpoint"), small_file_bytes_max);
  if (!data.ok() && data.error().code != ec::not_found && data.error().code != ec::corrupt_data)
    return data.error();
  auto checkpoint = data.ok() ? log_checkpoint::decode(*data) : result<log_checkpoint>{data.error()};
  if (!checkpoint.ok() || checkpoint->generation != generation) return std::optional<log_checkpoint>{};
  return std::optional{*checkpoint};
}

result<void> log_directory::save_state(const log_state& state) const {
  return replace_file(env_, path_of("state"), state.encode());
}

result<void> log_directory::save_epochs(const epoch_lineage& epochs) const {
  return replace_file(env_, path_of("epochs"), epochs.encode());
}

result<void> log_directory::save_checkpoint(const log_checkpoint& checkpoint) const {
  return replace_file(env_, path_of("checkpoint"), checkpoint.encode());
}

} // namespace pessoa::persistence
