#include "tools/cli/records/load_description.hpp"

#include "pessoa/admin.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/shell_word.hpp"
#include "schema/error_reasons.hpp"
#include "services/program/values.hpp"
#include "services/schemas/load_publisher.hpp"
#include "services/types/alternatives.hpp"

#include <algorithm>

namespace pessoa::cli {

namespace {

using schemas::load_publisher;

types::data_type stored_type(const formats::declared_column& column) {
  if (column.type == formats::column_type::number) return {types::data_kind::decimal};
  if (column.type == formats::column_type::date) return {types::data_kind::date};
  return {.kind = types::data_kind::timestamp,
          .has_zone = column.pattern->has(types::date_pattern::field::offset)};
}

types::record_description describe_file(const std::vector<std::string>& names,
                                        const std::vector<formats::declared_column>& declared) {
  types::record_description out;
  for (const auto& name : names)
    out.columns.push_back({name});
  for (const auto& each : declared)
    if (const auto at = formats::find_column(each.name, {names.begin(), names.end()}))
      out.columns[*at].type = stored_type(each);
  // Records lack a column without a name, and a description cannot have a name with NUL.
  std::erase_if(out.columns, [](const auto& column) { return column.name.empty(); });
  out.is_open = std::erase_if(out.columns,
                              [](const auto& column) { return column.name.find('\0') != std::string::npos; })
                > 0;
  return out;
}

// For a message; empty if there are none. `counts_new`: also those that `earlier` rules out.
std::string list_differing_columns(const types::record_description& earlier,
                                   const types::record_description& file, bool counts_new) {
  constexpr size_t listed_max = 8;
  std::vector<std::string> names;
  for (const auto& column : file.columns) {
    const auto* known = earlier.find(column.name);
    if (known != nullptr ? known->type == column.type : !counts_new || earlier.is_open) continue;
    names.push_back(names.size() < listed_max ? formats::quote_cell(column.name) : "...");
    if (names.size() > listed_max) break;
  }
  return program::join(names, ", ");
}

// None if the topic has another publisher's, or none that can be used.
client::result<std::optional<types::record_description>> read_load_description(const client::cluster& cluster,
                                                                               const std::string& topic) {
  PESSOA_TRY(const auto found, client::admin{cluster}.columns(topic));
  if (!found || found->publisher != load_publisher) return std::optional<types::record_description>{};
  auto decoded = types::decode_description(found->json);
  return decoded ? std::optional{std::move(*decoded)} : std::nullopt;
}

} // namespace

void load_description::add_file(const std::vector<std::string>& names) {
  if (is_given_up_ || topic_.restoring) return;
  const auto file = describe_file(names, declared_);
  if (declared_.empty()) return warn_of_undeclared(file);
  const auto done = publish(file);
  if (done) return;
  is_given_up_ = true;
  const auto& why = done.error();
  term_.warn(joined("the columns of this load are not published, so readers of topic ", topic_.name,
                    " do not get their types: ",
                    why.reason == error_reason::described_by_another
                        ? joined(why.message, "; if that description does not fit the loaded rows, run ",
                                 cited(command_for("topic columns", topic_.name, "--remove")))
                        : client::to_string(why)));
}

client::result<void> load_description::publish(const types::record_description& file) {
  PESSOA_TRY(const auto earlier,
             published_ ? client::result<decltype(published_)>{published_} : find_earlier(file));
  if (is_given_up_) return {};
  auto wanted = earlier ? types::merge_alternatives({*earlier, file}) : file;
  if (const auto names = earlier ? list_differing_columns(*earlier, file, false) : ""; !names.empty())
    term_.warn(joined("earlier loads into topic ", topic_.name, " have declared other types for ", names,
                      ", so readers guess the types there; give all loads of a topic the same flags"));
  if (wanted == published_) return {};
  PESSOA_CHECK(client::admin{cluster_}.publish_columns(
      topic_.name, {std::string{load_publisher}, types::encode_description(wanted)}));
  published_ = std::move(wanted);
  return {};
}

client::result<std::optional<types::record_description>>
load_description::find_earlier(const types::record_description& file) {
  using earlier = std::optional<types::record_description>;
  PESSOA_TRY(const auto now, client::admin{cluster_}.describe_topic(topic_.name));
  if (std::ranges::all_of(now.partitions, [](const auto& p) { return !p.error && p.log_start == p.log_end; }))
    return earlier{};
  if (now.topic.columns_digest == 0) {
    is_given_up_ = true;
    if (term_.error_is_terminal())
      term_.say(joined("topic ", topic_.name,
                       " has records of unknown types, so this load does not describe its columns"));
    return earlier{};
  }
  const auto found = read_load_description(cluster_, topic_.name);
  if (!found && found.error().code != ec::topic_denied) return found.error();
  if (found && *found) return published_ = *found;
  // A writer need not have the right to read, and the earlier records may then have any further columns.
  auto open = file;
  open.is_open = true;
  return earlier{std::move(open)};
}

void load_description::warn_of_undeclared(const types::record_description& file) {
  if (topic_.columns_digest == 0) return;
  const auto earlier = read_load_description(cluster_, topic_.name);
  const auto names = earlier && *earlier ? list_differing_columns(**earlier, file, true) : "";
  if (names.empty()) return;
  is_given_up_ = true;
  term_.warn(
      joined("this load declares no types, and differs in ", names,
             " from the description that an earlier load has published; give that load's flags, or run ",
             cited(command_for("topic columns", topic_.name, "--remove"))));
}

} // namespace pessoa::cli
