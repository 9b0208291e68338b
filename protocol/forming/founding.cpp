#include "protocol/forming/founding.hpp"

#include <algorithm>

namespace pessoa::protocol {

bool has_formed(size_t founders, size_t registered, const voters_changed& voters) {
  if (registered < founders) return false;
  if (founders < 3) return true;
  return voters.leaving.empty() && voters.voters.size() >= (founders >= 7 ? 5 : 3);
}

founding::founding(std::vector<std::string> list, uint64_t process, instant listen_until)
    : list_(std::move(list)), process_(process), listen_until_(listen_until), answers_(list_.size()) {}

void founding::begin_round() { answers_.assign(list_.size(), {}); }

void founding::heard_empty(size_t index, uint64_t process, const std::vector<std::string>& its_list) {
  if (its_list != list_) return heard_other(index, "it is empty, and has another --join list");
  const auto twin = std::ranges::find(answers_, process, &answer::process);
  if (twin != answers_.end())
    return heard_other(index,
                       "it is the same node as " + list_[static_cast<size_t>(twin - answers_.begin())]);
  answers_.at(index) = {process, ""};
}

void founding::heard_other(size_t index, std::string why) {
  answers_.at(index) = {0, why.empty() ? "no answer" : std::move(why)};
}

void founding::called_by_member(const std::string& its_address, instant now) {
  std::erase_if(members_, [now](const auto& member) { return now - member.second >= member_memory; });
  if (members_.size() < members_max || members_.contains(its_address)) members_[its_address] = now;
}

bool founding::is_first() const { return !answers_.empty() && is_self(0); }

std::vector<std::string> founding::members(instant now) const {
  std::vector<std::string> out;
  for (const auto& [address, called] : members_)
    if (now - called < member_memory) out.push_back(address);
  return out;
}

std::optional<std::string> founding::objections() const {
  std::string out;
  for (size_t i = 0; i < answers_.size(); ++i)
    if (answers_[i].process == 0) out += (out.empty() ? "" : "; ") + list_[i] + ": " + answers_[i].objection;
  if (out.empty()) return std::nullopt;
  return out;
}

std::optional<std::string> founding::obstacle(instant now) const {
  if (auto missing = objections()) return missing;
  if (auto calling = members(now); !calling.empty())
    return "the node at " + calling.front() + " expects a member of its cluster here";
  if (!list_.empty() && !is_first())
    return "the first address, " + list_.front() + ", has to found the cluster";
  if (list_.size() == 1) return "the list names no other node";
  if (now < listen_until_) return "members of an existing cluster may still call";
  return std::nullopt;
}

} // namespace pessoa::protocol
