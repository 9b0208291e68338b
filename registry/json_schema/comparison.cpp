#include "registry/json_schema/comparison.hpp"

#include "registry/json_schema/conditions.hpp"
#include "registry/json_schema/json_value.hpp"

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

} // namespace

std::vector<std::string> incompatibilities(const schema_graph& reader, const schema_graph& writer) {
  if (reader.dynamic_text != writer.dynamic_text)
    return {"#: schemas that override a $dynamicAnchor or $recursiveAnchor are compatible only if they are "
            "equal"};
  return comparison{}.run(claim::of(writer.root, reader.root));
}

} // namespace pessoa::registry::json_schema
