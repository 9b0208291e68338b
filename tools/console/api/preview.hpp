// Ties a change to its preview. An answer to `dryRun` has a `plan`, and a request with that plan does what the preview has shown,
// or is refused. The plan is all the state, so any console accepts it.
#pragma once

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/text.hpp"
#include "services/program/values.hpp"
#include "tools/console/api/routes.hpp"

#include <ranges>

namespace pessoa::console {

// `facts` must be the same at the confirmation. `offsets` are what words such as "end" have meant, and the confirmation uses them.
inline std::string make_plan(const program::json& facts, const std::vector<int64_t>& offsets = {}) {
  std::string tail;
  for (const auto offset : offsets)
    tail += joined('.', offset);
  return to_hex(digest_of(digest_kind::sha256, program::print(facts) + tail).substr(0, 12)) + tail;
}

class confirmation {
public:
  // Of the fields dryRun and plan.
  static result<confirmation> parse(const json_body& body) {
    confirmation out;
    PESSOA_TRY(out.is_dry_run, body.flag("dryRun"));
    PESSOA_TRY(out.plan_, body.text("plan", ""));
    if (out.plan_.empty() && body.text("plan")) return error{ec::invalid_argument, "plan is empty"};
    for (const auto& text : split_at(out.plan_, '.') | std::views::drop(1)) {
      PESSOA_TRY(out.offsets.emplace_back(), program::parse_integer(text, 0, INT64_MAX, "a part of a plan"));
    }
    return out;
  }
  // For a route that takes no other field, and needs no body.
  static result<confirmation> parse(const request& from) {
    if (from.body.empty()) return confirmation{};
    PESSOA_TRY(const auto body, json_body::parse(from, {"dryRun", "plan"}));
    return parse(body);
  }

  [[nodiscard]] bool has_plan() const { return !plan_.empty(); }
  [[nodiscard]] bool is_outdated(const program::json& facts) const {
    return has_plan() && plan_ != make_plan(facts, offsets);
  }

  bool is_dry_run = false;
  std::vector<int64_t> offsets; // of the plan

private:
  std::string plan_;
};

inline response outdated_preview(std::string_view what) {
  return error_response(409, ec::condition_failed, joined(what, " since the preview, so nothing was changed"),
                        "look at a new preview, and confirm that");
}

} // namespace pessoa::console
