#include "services/streams/worker/description_watch.hpp"

#include "client/worker/column_publishing.hpp"
#include "services/streams/core/column_tags.hpp"

namespace pessoa::streams {

namespace {

constexpr duration description_check_interval = std::chrono::seconds{1};

} // namespace

description_watch::description_watch(cluster_access& cluster, const plan& of)
    : cluster_(cluster), plan_(of), sources_(tags_with_prefix(of.graph.tags, source_tag)) {}

// The readers of a deleted topic report that.
routine<void> description_watch::compare_versions() {
  std::vector<pending<client::known_topic>> requests;
  requests.reserve(sources_.size());
  for (const auto& source : sources_)
    requests.push_back(find_topic(cluster_, source.first));
  for (auto& request : requests) {
    PESSOA_AWAIT(const auto found, std::move(request));
    if (!found && found.error().code != ec::unknown_topic) co_return found.error();
    if (found && has_other_description(found->info, sources_.at(found->info.name))) has_changed_ = true;
  }
  co_return result<void>{};
}

routine<bool> description_watch::confirm() {
  for (const auto wanted = rounds_begun_ + 1; rounds_ended_ < wanted && !has_changed_;) {
    if (!round_) {
      round_.emplace(compare_versions());
      ++rounds_begun_;
    }
    if (round_->poll()) {
      last_outcome_ = round_->take();
      round_.reset();
      rounds_ended_ = rounds_begun_;
      cluster_.step_within(duration::zero()); // for the other callers
    } else {
      PESSOA_AWAIT_CHECK(cluster_.yield());
    }
  }
  if (!has_changed_ && !last_outcome_) co_return last_outcome_.error();
  co_return !has_changed_;
}

routine<void> description_watch::await_change() {
  while (!has_changed_) {
    PESSOA_AWAIT_CHECK(cluster_.sleep(description_check_interval));
    PESSOA_AWAIT([[maybe_unused]] const auto are_unchanged, confirm());
  }
  co_return result<void>{};
}

// A worker that has started slowly must not replace the description that a later plan has published.
routine<void> description_watch::offer_outputs(const settings& options) {
  PESSOA_AWAIT_TRY(const bool are_unchanged, confirm());
  if (!are_unchanged) co_return result<void>{};
  const auto outputs = tags_with_prefix(plan_.graph.tags, output_tag);
  for (const auto& output : outputs) {
    client::published_columns columns{"query " + plan_.application(), output.second};
    PESSOA_AWAIT_TRY(const auto warning, client::offer_columns(cluster_, output.first, columns));
    if (warning.empty()) continue;
    options.log("warning: " + warning);
    // An earlier description of this query would be untrue. Another publisher's stays.
    columns.json.clear();
    PESSOA_AWAIT_CHECK(client::offer_columns(cluster_, output.first, columns));
  }
  co_return result<void>{};
}

routine<void> description_watch::publish_outputs(const settings& options) {
  for (bool has_logged = false;; has_logged = true) {
    PESSOA_AWAIT(const auto offered, offer_outputs(options));
    if (offered) break;
    const bool gives_up = client::is_permanent(offered.error());
    if (gives_up || !has_logged)
      options.log(
          joined(gives_up ? "warning: the output is not described: " : "waiting to describe the output: ",
                 to_string(offered.error())));
    if (gives_up) break;
    PESSOA_AWAIT_CHECK(cluster_.sleep(description_check_interval));
  }
  co_return result<void>{};
}

} // namespace pessoa::streams
