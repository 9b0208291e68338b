#include "tools/cli/records/consume_filter.hpp"

#include "client/worker/remedy.hpp"
#include "services/query/name_check.hpp"

#include <algorithm>

namespace pessoa::cli {

consume_filter::consume_filter(program::console& term, client::cluster cluster, std::string condition,
                               const schemas::decoding_setup& decoding)
    : term_(term), cluster_(std::move(cluster)), text_(std::move(condition)), setup_(decoding),
      decoding_(decoding, [&term](const std::string& text) { term.warn(text); }) {}

client::result<void> consume_filter::add_topic(const std::string& name) {
  PESSOA_TRY(auto condition, query::record_condition::compile(cluster_, name, text_, {.decoding = setup_}));
  conditions_.emplace(name, std::move(condition));
  return {};
}

client::result<bool> consume_filter::passes(const client::received& record) {
  auto& condition = conditions_.find(record.topic)->second;
  if (!record.value && condition.reads_value()) return false;
  if (!read_topics_.contains(record.topic)) read_topics_.emplace(record.topic);
  PESSOA_TRY(auto readable, decoding_.to_text(record));
  if (!readable.value) readable.value = "{}"; // SQL passes over a tombstone
  const auto holds = condition.holds(readable);
  if (!condition.take_notices().empty()) term_.say("a time without a zone is read as UTC");
  if (holds) return *holds;
  return client::with_remedy(ec::invalid_record, holds.error().message,
                             "change the condition; _value LIKE '%text%' works on any record");
}

client::result<void> consume_filter::check_names() const {
  if (read_topics_.empty()) return {};
  const auto& first = *read_topics_.begin();
  for (const auto& missing : conditions_.at(first).misspellings())
    if (std::ranges::all_of(read_topics_, [&](const std::string& topic) {
          return std::ranges::contains(conditions_.at(topic).misspellings(), missing.written,
                                       &sql::misspelling::written);
        }))
      return query::fail_misspelling(first, missing).why;
  return {};
}

void consume_filter::warn_of_names() {
  if (has_warned_ || read_topics_.empty()) return;
  has_warned_ = true;
  if (const auto checked = check_names(); !checked) term_.warn("so far, " + checked.error().message);
}

} // namespace pessoa::cli
