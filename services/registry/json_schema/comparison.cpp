#include "services/registry/json_schema/comparison.hpp"

#include "services/registry/json_schema/conditions.hpp"
#include "services/registry/json_schema/json_value.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace pessoa::registry::json_schema {

namespace {

constexpr size_t reasons_max = 100;

// Every claim holds until it is refuted, and a condition relies on one claim at a time. So recursive schemas need no
// recursion, each claim is analyzed once, and no verdict rests on an assumption that later turns out to be wrong.
class comparison {
public:
  std::vector<std::string> run(const claim& whole) && {
    auto& root = verdict_on(whole);
    while (steps_ <= comparison_steps_max && !(unsupported_.empty() && unanalyzed_.empty())) {
      if (!unsupported_.empty()) {
        const auto next = unsupported_.back();
        unsupported_.pop_back();
        find_support(next);
      } else {
        examine(*unanalyzed_.front());
        unanalyzed_.pop_front();
      }
    }
    if (steps_ > comparison_steps_max)
      return {"#: the comparison takes more than " + std::to_string(comparison_steps_max)
              + " steps: simplify the schema, or set the subject's compatibility to NONE"};
    return root.is_refuted ? explain(root) : std::vector<std::string>{};
  }

private:
  struct verdict;
  struct attempt {
    verdict* owner;
    const condition* needed;
    size_t index = 0; // of the condition's claim
  };
  struct verdict {
    claim asked;
    analysis found = {};
    bool is_refuted = false, is_explained = false;
    std::vector<attempt> supported = {};
    std::vector<const condition*> failed = {};
  };

  verdict& verdict_on(const claim& asked) {
    const auto [entry, is_new] =
        verdicts_.try_emplace({asked.writer, asked.reader, asked.types}, verdict{asked});
    if (is_new) unanalyzed_.push_back(&entry->second);
    return entry->second;
  }

  void examine(verdict& next) {
    next.found = analyze(next.asked, steps_);
    if (!next.found.faults.empty()) refute(next);
    for (const auto& needed : next.found.conditions)
      unsupported_.push_back({&next, &needed});
  }

  void refute(verdict& wrong) {
    wrong.is_refuted = true;
    unsupported_.insert(unsupported_.end(), wrong.supported.begin(), wrong.supported.end());
    wrong.supported.clear();
  }

  void find_support(attempt next) {
    for (; next.index < next.needed->claim_count(); ++next.index) {
      ++steps_;
      if (auto& support = verdict_on(next.needed->claim_at(next.index)); !support.is_refuted)
        return support.supported.push_back(next);
    }
    next.owner->failed.push_back(next.needed);
    refute(*next.owner);
  }

  // The claim whose reasons say most: the first in which the types agree.
  static claim closest_claim(const condition& failed) {
    for (size_t index = 0; index < failed.claim_count(); ++index)
      if (const auto next = failed.claim_at(index); (next.types & ~next.reader->types) == 0) return next;
    return failed.claim_at(0);
  }

  static std::string reason_of(const condition& failed) {
    std::string reason{failed.reason};
    if (const auto gap = reason.find("{}"); gap != std::string::npos)
      reason.replace(gap, 2, quoted_excerpt(failed.name));
    return reason;
  }

  std::vector<std::string> explain(verdict& root) {
    std::vector<std::string> reasons;
    for (std::deque<verdict*> open{&root}; !open.empty() && reasons.size() < reasons_max; open.pop_front()) {
      auto& next = *open.front();
      if (std::exchange(next.is_explained, true)) continue;
      const auto add = [&](const std::string& reason) {
        if (reasons.size() == reasons_max) return;
        auto line = next.asked.reader->path() + ": " + reason;
        if (std::ranges::find(reasons, line) == reasons.end()) reasons.push_back(std::move(line));
      };
      std::ranges::for_each(next.found.faults, add);
      std::ranges::sort(next.failed);
      for (const auto* failed : next.failed) {
        if (!failed->reason.empty()) {
          add(reason_of(*failed));
          continue;
        }
        if (failed->by_reader_parts)
          add("no branch takes all that the writer allows at " + path_of_writer(next.asked));
        open.push_back(&verdict_on(closest_claim(*failed)));
      }
    }
    // The closest claims may only lead to each other.
    if (reasons.empty()) reasons.emplace_back("#: the reader refuses values that the writer allows");
    return reasons;
  }

  static std::string path_of_writer(const claim& asked) {
    const auto path = asked.writer->path();
    return path.empty() ? "this place" : path;
  }

  std::map<std::tuple<const node*, const node*, type_set>, verdict> verdicts_;
  std::deque<verdict*> unanalyzed_;
  std::vector<attempt> unsupported_;
  size_t steps_ = 0;
};

bool have_different_values(const node& a, const node& b) {
  if ((a.types & b.types) == 0) return true;
  if (!a.own || !b.own || !a.own->values || !b.own->values) return false;
  return std::ranges::none_of(*a.own->values,
                              [&](const auto& each) { return b.own->values->contains(each.first); });
}

// By their types, their constants, or those of a property that one of them requires.
bool exclude_each_other(const node& a, const node& b) {
  if (have_different_values(a, b)) return true;
  if ((a.types & b.types) != object_type || !a.own || !b.own) return false;
  const auto excludes = [](const constraints& one, const constraints& other) {
    return std::ranges::any_of(one.required, [&](const std::string& name) {
      const auto own = one.properties.find(name), theirs = other.properties.find(name);
      if (theirs != other.properties.end())
        return own != one.properties.end()
               && have_different_values(*own->second->meaning, *theirs->second->meaning);
      return other.pattern_properties.empty() && other.additional_properties != nullptr
             && other.additional_properties->meaning->types == 0;
    });
  };
  return excludes(*a.own, *b.own) || excludes(*b.own, *a.own);
}

} // namespace

std::vector<std::string> incompatibilities(const schema_graph& reader, const schema_graph& writer) {
  if (reader.dynamic_text != writer.dynamic_text)
    return {"#: schemas that override a $dynamicAnchor or $recursiveAnchor are compatible only if they are "
            "equal"};
  return comparison{}.run(claim::of(writer.root, reader.root));
}

std::vector<std::string> overlapping_branches(const schema_graph& next, const schema_graph& former) {
  constexpr size_t branches_max = 200; // that are compared; each may take comparison_steps_max
  std::map<std::string, const node*> before;
  for (const auto& each : former.nodes)
    if (each.is == node::kind::one_of) before[each.path()] = &each;
  std::vector<std::string> found;
  size_t compared = 0;
  for (const auto& choice : next.nodes) {
    if (choice.is != node::kind::one_of) continue;
    const auto old = before.find(choice.path());
    for (size_t i = 0; i < choice.parts.size() && compared++ < branches_max; ++i) {
      const auto* branch = choice.parts[i];
      const auto other = std::ranges::find_if(choice.parts, [&](const node* each) {
        return each != branch && !exclude_each_other(*branch->meaning, *each->meaning);
      });
      if (other == choice.parts.end()
          || (old != before.end() && i < old->second->parts.size()
              && comparison{}.run(claim::of(branch, old->second->parts[i])).empty()))
        continue;
      found.push_back(branch->path() + ": this branch may overlap " + (*other)->path()
                      + ", and oneOf refuses a value that fits both: use anyOf, or tell them apart by a "
                        "required constant");
      break;
    }
  }
  return found;
}

} // namespace pessoa::registry::json_schema
