#include "simulations/check/copies.hpp"

#include "actors/controller/metadata_log.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/log/frame.hpp"
#include "persistence/log/log_files.hpp"
#include "schema/base/joined.hpp"
#include "schema/batch/marker.hpp"
#include "simulations/check/journalled.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <utility>

namespace pessoa::sim {

namespace {

// By first offset: the epoch that wrote the batch, and the batch's checksum.
using batches = std::map<offset, std::pair<leader_epoch, uint32_t>>;
using values = std::map<std::string, offset>; // by key: the newest

batches batches_on(const node_place& node, const partition_key& key) {
  batches out;
  each_frame(node, key, [&](auto& frame, byte_view) {
    out[frame.header.base] = {frame.header.epoch, frame.header.batch_crc};
  });
  return out;
}

// Deleted keys are not among them: the deletion itself goes after a while.
values values_on(const node_place& node, const partition_key& key, offset end) {
  std::map<offset, std::pair<std::string, bool>> records;
  std::map<producer_id, std::vector<offset>> undecided;
  each_frame(node, key, [&](auto&, byte_view batch) {
    if (const auto marker = read_marker(batch)) {
      for (const auto at : std::exchange(undecided[marker->producer], {}))
        if (!marker->commit) records.erase(at);
      return;
    }
    auto opened = batch_reader::open(batch);
    if (!opened.ok()) return;
    const auto header = parse_batch_header(batch).value();
    for (auto next = opened->next(); next.ok() && *next; next = opened->next())
      if (auto& record = (*next)->record; record.key && (*next)->at < end) {
        records[(*next)->at] = {std::string{as_text(*record.key)}, record.value.has_value()};
        if (header.transactional()) undecided[header.producer].push_back((*next)->at);
      }
  });
  values out;
  for (auto& [at, record] : records)
    if (record.second)
      out[record.first] = at;
    else
      out.erase(record.first);
  return out;
}

std::string text(offset at) { return std::to_string(at.value()); }

std::string both(const partition_key& key, const node_place& one, const node_place& other) {
  return to_string(key) + ": nodes " + one.on().address() + " and " + other.on().address();
}

} // namespace

void each_frame(const node_place& node, const std::string& directory, const partition_key& key,
                const frame_taker& take) {
  using namespace persistence;
  for (auto& file : node.disk().names_in(directory)) {
    if (!parse_file_name(file, segment_suffix)) continue;
    frame_view frame;
    for (auto rest = node.disk().content(directory + "/" + file).value_or(byte_view{});
         parse_frame(rest, key, frame) == frame_defect::none; rest = rest.subspan(frame.header.frame_length))
      take(frame, rest.subspan(frame_header_size, frame.header.batch_length));
  }
}

void each_frame(const node_place& node, const partition_key& key, const frame_taker& take) {
  const auto directory =
      node.settings().data + (key == actors::metadata_key() ? "/metadata" : "/topics/" + to_string(key));
  auto end = no_offset;
  each_frame(node, directory, key, [&](const persistence::frame_view& frame, byte_view batch) {
    end = frame.next_offset();
    take(frame, batch);
  });
  if (end == no_offset) return; // the first frame of a segment is written at once
  for (const auto& [base, found] :
       journalled_frames(node.disk(), node.settings().data, directory, key, end)) {
    if (base != end) continue;
    end = found.view.next_offset();
    take(found.view, found.frame.subspan(persistence::frame_header_size, found.view.header.batch_length));
  }
}

std::optional<partition_key> partition_of_folder(const std::string& name) {
  if (name.ends_with(".tmp")) return std::nullopt;
  return persistence::parse_partition_name(name.substr(0, name.find('.')));
}

void each_set_aside_batch(const node_place& node,
                          const std::function<void(const partition_key&, const batch_header&)>& take) {
  const auto root = node.settings().data + "/set-aside";
  for (const auto& name : node.disk().names_in(root)) {
    const auto key = partition_of_folder(name);
    if (!key) continue;
    const auto folder = joined(root, "/", name);
    each_frame(node, folder, *key, [&](auto& frame, byte_view) { take(*key, frame.batch); });
    auto tail = node.disk().content(folder + "/records").value_or(byte_view{});
    for (auto header = parse_batch_header(tail); header && header->size() <= tail.size();
         header = parse_batch_header(tail)) {
      take(*key, *header);
      tail = tail.subspan(header->size());
    }
  }
}

offset end_on_disk(const node_place& node, const partition_key& key) {
  const auto starts = starts_on_disk(node, key);
  auto end = std::max(starts.log_start, starts.local_start);
  each_frame(node, key, [&](const auto& frame, byte_view) { end = std::max(end, frame.next_offset()); });
  return end;
}

offset high_watermark_on_disk(const node_place& node, const partition_key& key) {
  const auto data =
      node.disk().content(node.settings().data + "/topics/" + to_string(key) + "/high-watermark");
  auto in =
      persistence::file_reader::open(data.value_or(byte_view{}), persistence::file_kind::high_watermark);
  return in ? offset{in->get<int64_t>()} : offset{0};
}

replica_starts starts_on_disk(const node_place& node, const partition_key& key) {
  const auto data = node.disk().content(node.settings().data + "/topics/" + to_string(key) + "/state");
  const auto state = persistence::log_state::decode(data.value_or(byte_view{}));
  if (!state) return {};
  return {state->log_start, state->local_start()};
}

std::optional<std::string> difference(const partition_key& key, const node_place& one,
                                      const node_place& other, offset end) {
  auto first = batches_on(one, key), second = batches_on(other, key);
  if (first.empty() || second.empty()) return std::nullopt;
  // Segments go at their own times; and a copy that begins inside a batch has the rest of it as its first one.
  auto& later = first.begin()->first < second.begin()->first ? second : first;
  auto whole = std::next(later.begin());
  auto from = whole == later.end() ? end : whole->first;
  for (auto* have : {&first, &second})
    for (auto at = have->lower_bound(from); at != have->end() && at->first < end; ++at)
      if (auto same = first.find(at->first), too = second.find(at->first);
          same == first.end() || too == second.end() || same->second != too->second)
        return both(key, one, other) + " hold different batches at offset " + text(at->first) + ": "
               + (same == first.end() ? "none" : "one of epoch " + std::to_string(same->second.first.value()))
               + ", "
               + (too == second.end() ? "none" : "one of epoch " + std::to_string(too->second.first.value()));
  return std::nullopt;
}

std::optional<std::string> difference_of_values(const partition_key& key, const node_place& one,
                                                const node_place& other, offset end) {
  auto first = values_on(one, key, end), second = values_on(other, key, end);
  for (auto* have : {&first, &second})
    for (auto& [name, at] : *have) {
      auto same = first.find(name), too = second.find(name);
      if (same == first.end() || too == second.end() || same->second != too->second)
        return both(key, one, other) + " disagree where the newest value of a key lies: "
               + (same == first.end() ? "nowhere" : text(same->second)) + " and "
               + (too == second.end() ? "nowhere" : text(too->second));
    }
  return std::nullopt;
}

} // namespace pessoa::sim
