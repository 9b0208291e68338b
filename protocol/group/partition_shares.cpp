#include "protocol/group/partition_shares.hpp"

#include "schema/base/crc32c.hpp"

#include <algorithm>
#include <optional>
#include <queue>

namespace pessoa::protocol {

namespace {

class sharing {
public:
  sharing(const std::vector<share_claim>& members, const topic_sizes& sizes, const replica_racks& racks)
      : members_(members), loads_(members.size()), pools_of_(members.size()) {
    if (std::any_of(members.begin(), members.end(), [](auto& member) { return !member.rack.empty(); }))
      racks_ = racks;
    std::map<std::string, std::set<size_t>> wanted;
    for (size_t who = 0; who < members.size(); ++who)
      for (auto& topic : members[who].topics)
        wanted[topic].insert(who);
    for (auto& [topic, who] : wanted)
      if (auto size = sizes(topic); size > 0) add(topic, size, who);
    find_owners();
  }

  // `at_once`: what moves has its next owner, too.
  std::map<std::string, topic_parts> run(bool at_once) {
    for (auto& part : parts_)
      if (part.owner) give(part, *part.owner);
    for (auto& part : parts_)
      if (!part.owner) give(part, part.pool->begin()->second);
    while (move_some()) {
    }
    if (racks_) bring_near(at_once);
    std::map<std::string, topic_parts> out;
    for (auto& member : members_)
      out[member.member];
    for (auto& part : parts_)
      if (at_once || !part.owner || *part.owner == part.next)
        out[members_[part.next].member].insert(part.name);
    return out;
  }

private:
  // Members that want the same topics, the one with the fewest partitions first.
  using candidates = std::set<std::pair<size_t, size_t>>;
  struct part {
    topic_part name;
    candidates* pool;
    std::optional<size_t> owner;
    size_t next = 0;
  };

  void add(const std::string& topic, int32_t size, const std::set<size_t>& wanted_by) {
    auto [at, is_new] = pools_.try_emplace(wanted_by);
    if (is_new)
      for (auto who : wanted_by) {
        at->second.emplace(0, who);
        pools_of_[who].push_back(&at->second);
      }
    for (int32_t i = 0; i < size; ++i)
      parts_.push_back({{topic, i}, &at->second, {}});
  }

  void find_owners() {
    std::map<topic_part, size_t> owners;
    for (size_t who = 0; who < members_.size(); ++who)
      for (auto& name : members_[who].owned) {
        auto [at, is_new] = owners.emplace(name, who);
        if (!is_new && members_[at->second].generation < members_[who].generation) at->second = who;
      }
    for (auto& part : parts_)
      if (auto found = owners.find(part.name);
          found != owners.end() && part.pool->contains({0, found->second}))
        part.owner = found->second;
  }

  void change_load(size_t who, bool more) {
    for (auto* pool : pools_of_[who])
      pool->erase({loads_[who], who});
    more ? ++loads_[who] : --loads_[who];
    for (auto* pool : pools_of_[who])
      pool->emplace(loads_[who], who);
  }
  void give(part& what, size_t to) {
    what.next = to;
    change_load(to, true);
  }

  // Each move makes two members more equal, so there is an end. The member with the most gives first: otherwise one would
  // fall below its share, and be filled up again with partitions that could have stayed.
  bool move_some() {
    auto offers = offers_by_member();
    std::priority_queue<std::pair<size_t, size_t>> givers; // load, member
    for (size_t who = 0; who < members_.size(); ++who)
      givers.emplace(loads_[who], who);
    bool moved = false;
    while (!givers.empty()) {
      auto giver = givers.top().second;
      givers.pop();
      if (offers[giver].empty()) continue;
      auto& offer = *offers[giver].back();
      offers[giver].pop_back();
      if (auto [least, taker] = *offer.pool->begin(); loads_[giver] > least + 1) {
        change_load(giver, false);
        give(offer, taker);
        moved = true;
      }
      givers.emplace(loads_[giver], giver);
    }
    return moved;
  }

  // The partitions of each member; it gives from the back. Those that it does not read yet go first, then those without a
  // replica in its rack.
  std::vector<std::vector<part*>> offers_by_member() {
    std::vector<std::vector<part*>> offers(members_.size());
    for (auto at = parts_.rbegin(); at != parts_.rend(); ++at)
      offers[at->next].push_back(&*at);
    for (auto& of_one : offers) {
      auto owned_end =
          std::stable_partition(of_one.begin(), of_one.end(), [](auto* p) { return p->owner == p->next; });
      if (racks_)
        std::stable_partition(of_one.begin(), owned_end,
                              [&](auto* p) { return racks_(p->name).contains(members_[p->next].rack); });
    }
    return offers;
  }

  // The partitions that are given out change places with each other, so every member keeps its number of them.
  void bring_near(bool at_once) {
    std::map<candidates*, std::vector<part*>> given_out;
    for (auto& part : parts_)
      if (!part.owner || (at_once && *part.owner != part.next)) given_out[part.pool].push_back(&part);
    for (auto& [pool, parts] : given_out)
      exchange(parts);
  }

  void exchange(const std::vector<part*>& parts) {
    struct wish {
      size_t choice; // places in its racks
      part* which;
      std::set<std::string> racks;
    };
    std::map<std::string, std::vector<size_t>>
        places; // members by rack, once for each partition that they get
    for (auto* part : parts)
      places[members_[part->next].rack].push_back(part->next);
    std::vector<wish> wishes;
    for (auto* part : parts) {
      auto& added = wishes.emplace_back(wish{0, part, racks_(part->name)});
      added.racks.erase(""); // of members that do not say where they are
      for (auto& rack : added.racks)
        if (auto found = places.find(rack); found != places.end()) added.choice += found->second.size();
    }
    // Partitions with the least choice of members come first, and take a place where most are left.
    std::stable_sort(wishes.begin(), wishes.end(), [](auto& a, auto& b) { return a.choice < b.choice; });
    std::vector<part*> rest;
    for (auto& wish : wishes) {
      std::vector<size_t>* best = nullptr;
      for (auto& rack : wish.racks)
        if (auto found = places.find(rack);
            found != places.end() && (best == nullptr || found->second.size() > best->size()))
          best = &found->second;
      if (best == nullptr || best->empty()) {
        rest.push_back(wish.which);
        continue;
      }
      wish.which->next = best->back();
      best->pop_back();
    }
    for (auto& [rack, left] : places)
      for (auto who : left) {
        rest.back()->next = who;
        rest.pop_back();
      }
  }

  const std::vector<share_claim>& members_;
  replica_racks racks_; // empty: no member tells its rack
  std::vector<size_t> loads_;
  std::map<std::set<size_t>, candidates> pools_;
  std::vector<std::vector<candidates*>> pools_of_;
  std::vector<part> parts_;
};

} // namespace

std::map<std::string, topic_parts> share_partitions(const std::vector<share_claim>& members,
                                                    const topic_sizes& sizes, const replica_racks& racks) {
  return sharing{members, sizes, racks}.run(false);
}

std::string bundle_strategy(const topic_bundles& bundles) {
  std::set<std::string> lists;
  for (const auto& bundle : bundles) {
    std::string list;
    for (const auto& topic : bundle)
      list += topic + ',';
    lists.insert(std::move(list));
  }
  std::string all;
  for (const auto& list : lists)
    all += list + ';';
  return std::string{bundle_strategy_prefix} + std::to_string(crc32c(as_bytes(all)));
}

std::map<std::string, topic_parts> share_bundles(std::vector<share_claim> members,
                                                 const topic_bundles& bundles, const topic_sizes& sizes,
                                                 const replica_racks& racks) {
  std::map<std::string, const std::vector<std::string>*> by_first;
  for (const auto& bundle : bundles)
    by_first.emplace(bundle.front(), &bundle);
  for (auto& member : members)
    std::erase_if(member.topics, [&](const auto& topic) { return !by_first.contains(topic); });
  auto shares = share_partitions(members, sizes, racks);
  for (auto& [member, share] : shares)
    for (const auto& [first, partition] : topic_parts{share})
      for (const auto& topic : *by_first.at(first))
        if (partition < sizes(topic)) share.emplace(topic, partition);
  return shares;
}

std::map<std::string, topic_parts> share_all_partitions(const std::vector<share_claim>& members,
                                                        const topic_sizes& sizes,
                                                        const replica_racks& racks) {
  return sharing{members, sizes, racks}.run(true);
}

std::map<std::string, topic_parts> share_by_range(const std::vector<share_claim>& members,
                                                  const topic_sizes& sizes) {
  std::map<std::string, topic_parts> out;
  std::map<std::string, std::vector<topic_parts*>> wanted;
  for (auto& member : members)
    for (auto& topic : std::set<std::string>{member.topics.begin(), member.topics.end()})
      wanted[topic].push_back(&out[member.member]);
  for (auto& member : members)
    out[member.member];
  for (auto& [topic, takers] : wanted) {
    auto size = std::max(sizes(topic), 0), count = static_cast<int32_t>(takers.size());
    for (int32_t i = 0, next = 0; i < count; ++i)
      for (auto end = next + size / count + (i < size % count ? 1 : 0); next < end; ++next)
        takers[static_cast<size_t>(i)]->insert({topic, next});
  }
  return out;
}

} // namespace pessoa::protocol
