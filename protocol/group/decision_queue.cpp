#include "protocol/group/decision_queue.hpp"

#include "schema/base/assert.hpp"

#include <iterator>

namespace pessoa::protocol {

void decision_queue::decide(std::vector<group_record> records) {
  PESSOA_ASSERT(!records.empty());
  decision next;
  for (auto& record : records) {
    next.records.push_back(encode(record));
    auto& made = next.records.back();
    next.bytes += made.key.size() + (made.value ? made.value->size() : 0);
  }
  open_.push_back(std::move(next));
  ++decided_;
}

void decision_queue::answer(request_id id, group_answer what) {
  waiting_.emplace(decided_, std::make_pair(id, std::move(what)));
}

void decision_queue::answer_proven(request_id id, group_answer what) {
  // Open decisions will be handed to the log after this moment; the batch on its way was handed over before.
  if (open_.empty()) decide({group_barrier{}});
  answer(id, std::move(what));
}

std::vector<encoded_group_record> decision_queue::next_batch(size_t bytes_max) {
  std::vector<encoded_group_record> out;
  if (under_way_ > 0) return out;
  size_t bytes = 0;
  while (!open_.empty() && (out.empty() || bytes + open_.front().bytes <= bytes_max)) {
    auto& next = open_.front();
    bytes += next.bytes;
    std::move(next.records.begin(), next.records.end(), std::back_inserter(out));
    open_.pop_front();
    ++under_way_;
  }
  return out;
}

void decision_queue::committed() {
  PESSOA_ASSERT(under_way_ > 0);
  committed_ += under_way_;
  under_way_ = 0;
}

std::vector<std::pair<request_id, group_answer>> decision_queue::take_answers() {
  std::vector<std::pair<request_id, group_answer>> out;
  auto end = waiting_.upper_bound(committed_);
  for (auto it = waiting_.begin(); it != end; ++it)
    out.push_back(std::move(it->second));
  waiting_.erase(waiting_.begin(), end);
  return out;
}

} // namespace pessoa::protocol
