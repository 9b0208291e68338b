#include "services/connect/runtime/output_claims.hpp"

#include "schema/error_reasons.hpp"
#include "schema/row_headers.hpp"
#include "schema/topic_ownership.hpp"

namespace pessoa::connect {

namespace {

constexpr duration claim_refresh_interval = std::chrono::seconds{3};

// A snapshot's tombstones name no connector, nor do the rows of early releases.
bool is_own_row(const client::received& record, const std::string& connector, bool was_written) {
  const auto writer = captured_row::header_of(record, captured_row::source_header);
  if (captured_row::header_of(record, "op").empty()) return false;
  return writer.empty() ? was_written || !record.value : writer == connector;
}

} // namespace

routine<bool> output_claims::settle(client::known_topic topic, bool is_table, bool was_written) {
  const auto& info = topic.info;
  const bool declines = context_.of().is_shared;
  auto is = standing::owned;
  if (is_table && !declines) {
    PESSOA_AWAIT_TRY(is, claim(topic, was_written));
  } else if (declines || info.owner != claimant_.owner) {
    PESSOA_AWAIT_TRY(is, share(info, declines ? claimant_ : client::claimant()));
  }
  outputs_[info.name] = {info.id, is_table, is};
  co_return is == standing::owned;
}

routine<output_claims::standing> output_claims::share(client::topic_info topic, client::claimant writer) {
  PESSOA_AWAIT_TRY(const bool has_level, client::share_topic(context_.cluster, topic, writer));
  co_return has_level ? standing::shared : standing::awaits_upgrade;
}

routine<output_claims::standing> output_claims::claim(client::known_topic topic, bool was_written) {
  const auto& of = context_.of();
  client::record_test is_own;
  if (of.type == "source postgres")
    is_own = [&of, was_written](const auto& record) { return is_own_row(record, of.name, was_written); };
  PESSOA_AWAIT(auto claimed, client::claim_topic(context_.cluster, topic, claimant_, is_own));
  if (claimed && !*claimed && of.is_view())
    co_return blocked("a view owns its output, which needs release 0.7 on all nodes", "upgrade all nodes");
  if (claimed) co_return *claimed ? standing::owned : standing::awaits_upgrade;
  auto why = claimed.error();
  if (why.reason == error_reason::foreign_records)
    why.hint = of.is_view() ? "insert into another topic; or, to replace those records, run: "
                                  + hand_over_command(topic.info.name, claimant_.owner)
                            : "set shared = true to write beside them, or " + why.hint;
  if (why.code == ec::topic_denied)
    why.hint = "give this user that right; or, to take the topic as it is, run: "
               + hand_over_command(topic.info.name, claimant_.owner);
  co_return why;
}

bool output_claims::owns(const std::string& topic) const {
  const auto found = outputs_.find(topic);
  return found != outputs_.end() && found->second.is == standing::owned;
}

bool output_claims::is_refresh_due() const {
  return !outputs_.empty() && context_.cluster.now() >= refreshed_at_ + claim_refresh_interval;
}

routine<void> output_claims::refresh() {
  refreshed_at_ = context_.cluster.now();
  PESSOA_AWAIT_TRY(const auto changed, find_changed());
  for (const auto& each : changed) {
    const auto before = outputs_.at(each.info.name);
    PESSOA_AWAIT(const auto found, find_topic(context_.cluster, each.info.name));
    if (!found) break;
    PESSOA_AWAIT(const auto settled, settle(*found, before.is_table, before.id == found->info.id));
    if (!settled && client::is_permanent(settled.error())) co_return settled.error();
    // The other topics would get the same answer.
    if (!settled || outputs_.at(each.info.name).is == standing::awaits_upgrade) break;
  }
  co_return result<void>{};
}

// By the metadata that the call before has asked for. Deleted topics are left out.
pending<std::vector<client::known_topic>> output_claims::find_changed() {
  using topics = std::vector<client::known_topic>;
  return context_.cluster.call<topics>(
      [outputs = outputs_, owner = claimant_.owner](client::engine& core) -> kj::Promise<result<topics>> {
        topics out;
        core.refresh();
        for (const auto& [name, wanted] : outputs)
          if (const auto* known = core.metadata().topic(name);
              known != nullptr
              && (wanted.is == standing::awaits_upgrade || known->info.id != wanted.id
                  || known->info.owner != (wanted.is == standing::owned ? owner : "")))
            out.push_back(*known);
        return result<topics>{std::move(out)};
      });
}

} // namespace pessoa::connect
