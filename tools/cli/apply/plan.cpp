#include "tools/cli/apply/planner.hpp"

#include <algorithm>

namespace pessoa::cli::apply {

namespace {

// Returns whether the file is still the creator.
bool confirm_creator(creator& by, const identity* present) {
  // An earlier run may have ended before it could record the id.
  if (present == nullptr || !(by.is_pending || by.has_created(*present))) return false;
  by = {by.file, present->id};
  return true;
}

// A topic goes after the queues and subjects that use it, and the own login last.
int rank_of(const change& next) {
  const auto* access = std::get_if<access_update>(&next.how);
  if (access != nullptr && access->may_end_login) return 2;
  return std::holds_alternative<topic_removal>(next.how) ? 1 : 0;
}

} // namespace

std::vector<std::string> planner::other_files_listing(const resource& what) const {
  const auto& listings = found.owned.listings;
  std::vector<std::string> files;
  for (auto at = listings.lower_bound({what, ""}); at != listings.end() && at->first == what; ++at)
    if (!is_this_file(at->second)) files.push_back(at->second);
  return files;
}

std::set<std::string> planner::settle(const std::string& kind, const std::set<std::string>& listed,
                                      const identity_map& existing) {
  auto& creators = out.owned.creators;
  std::erase_if(out.owned.listings, [&](const auto& listing) {
    return listing.first.kind == kind
           && (listing.second == wanted.owner
               || (listing.second == wanted.path && listed.contains(listing.first.name)));
  });
  for (const auto& name : listed)
    out.owned.listings.insert({{kind, name}, wanted.owner});
  std::set<std::string> pruned;
  for (const auto& [what, before] : std::map{creators}) {
    const bool is_listed = listed.contains(what.name);
    if (what.kind != kind || (before.file != wanted.owner && !(is_listed && before.file == wanted.path)))
      continue;
    const auto present = existing.find(what.name);
    const auto* id = present == existing.end() ? nullptr : &present->second;
    auto& by = creators[what] = {wanted.owner, before.id, before.is_pending};
    if (is_listed) {
      if (!confirm_creator(by, id)) creators.erase(what);
    } else if (id == nullptr || !by.has_created(*id)) {
      if (id != nullptr)
        note(what.text() + " is not known to be the one that this file has created, so it is never pruned");
      creators.erase(what);
    } else if (const auto others = other_files_listing(what); !others.empty()) {
      note(what.text() + " stays, and now belongs to the file " + others.front() + ", which lists it");
      by.file = others.front();
    } else if (prunes) {
      pruned.insert(what.name);
    } else {
      leave(what, "is no longer in the file, and stays until a run with --prune");
    }
  }
  return pruned;
}

plan make_plan(const wanted_state& wanted, const cluster_state& found, bool prunes) {
  planner p{wanted, found, prunes};
  p.out.owner = wanted.owner;
  p.out.owned = found.owned;
  // Users come last: a client that can log in then finds its topics, and does not create them with other settings.
  plan_topics(p);
  plan_schemas(p);
  plan_queues(p);
  plan_access(p);
  std::ranges::move(p.removals, std::back_inserter(p.out.changes));
  plan_letter_choices(p);
  std::ranges::stable_sort(p.out.changes, {}, rank_of);
  return std::move(p.out);
}

} // namespace pessoa::cli::apply
