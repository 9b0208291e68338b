#include "protocol/group/decision_queue.hpp"

namespace pessoa::protocol {

void decision_queue::decide(std::vector<group_record> records) {
  std::vector<keyed_record> encoded;
  encoded.reserve(records.size());
  for (auto& record : records) {
    encoded.push_back(encode(record));
    if (const auto* removed = std::get_if<offset_removed>(&record))
      note_rewind({removed->group, removed->partition, std::nullopt});
  }
  add(std::move(encoded));
}

std::vector<offset_rewind> decision_queue::take_rewinds() {
  std::vector<offset_rewind> out;
  while (!rewinds_.empty() && rewinds_.begin()->first < committed_so_far())
    out.push_back(std::move(rewinds_.extract(rewinds_.begin()).mapped()));
  return out;
}

void decision_queue::answer(request_id id, group_answer what) {
  waiting_.emplace(decided(), std::make_pair(id, std::move(what)));
}

void decision_queue::answer_proven(request_id id, group_answer what) {
  if (!has_unsent()) decide({group_barrier{}});
  answer(id, std::move(what));
}

std::vector<std::pair<request_id, group_answer>> decision_queue::take_answers() {
  std::vector<std::pair<request_id, group_answer>> out;
  auto end = waiting_.upper_bound(committed_so_far());
  for (auto it = waiting_.begin(); it != end; ++it)
    out.push_back(std::move(it->second));
  waiting_.erase(waiting_.begin(), end);
  return out;
}

} // namespace pessoa::protocol
