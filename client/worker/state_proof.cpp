#include "client/worker/state_proof.hpp"

#include "client/core/offset_notes.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"

#include <optional>
#include <ranges>
#include <sstream>

namespace pessoa::client {

namespace {

constexpr std::string_view state_writes_label = " wrote=";
// The metadata of an offset has at most 4 KiB.
constexpr size_t noted_id_characters = 8, noted_writes_max = 64;

std::optional<write_receipt> find_noted_write(std::string_view metadata, const std::string& topic_id) {
  const auto prefix = topic_id.substr(0, noted_id_characters) + ':';
  for (const auto& each : split_at(find_offset_note(metadata, state_writes_label), ',')) {
    if (!each.starts_with(prefix)) continue;
    std::istringstream in{std::string{each.substr(prefix.size())}};
    write_receipt out;
    ((in >> out.offset).ignore() >> out.epoch).ignore() >> out.timestamp_ms;
    if (in && out.offset >= 0) return out;
  }
  return std::nullopt;
}

} // namespace

void note_state_writes(std::string& metadata, const std::vector<state_write>& writes) {
  std::string text;
  for (const auto& [id, receipt] : writes | std::views::take(noted_writes_max))
    text += joined(text.empty() ? "" : ",", id.substr(0, noted_id_characters), ':', receipt.offset, ':',
                   receipt.epoch, ':', receipt.timestamp_ms);
  append_offset_note(metadata, state_writes_label, text.empty() ? "-" : text);
}

bool has_state_writes(std::string_view metadata) {
  return !find_offset_note(metadata, state_writes_label).empty();
}

routine<bool> lacks_noted_write(cluster_access& cluster, topic_partition at, std::string topic_id,
                                std::string metadata) {
  const auto receipt = find_noted_write(metadata, topic_id);
  if (!receipt) co_return false;
  PESSOA_AWAIT_TRY(const auto fate, check_write(cluster, at, *receipt));
  const bool is_lost = fate == write_fate::lost;
  co_return is_lost;
}

routine<void> check_former_write(cluster_access& cluster, topic_partition at, write_receipt former,
                                 write_receipt next) {
  if (former.offset < 0 || (next.epoch == former.epoch && next.offset > former.offset))
    co_return result<void>{};
  PESSOA_AWAIT_TRY(const auto fate, check_write(cluster, at, former));
  if (fate == write_fate::lost) co_return error{ec::disconnected, to_string(at) + " has lost records"};
  co_return result<void>{};
}

} // namespace pessoa::client
