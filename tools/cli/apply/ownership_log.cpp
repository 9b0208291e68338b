#include "tools/cli/apply/ownership_log.hpp"

#include "client/scan.hpp"
#include "schema/apply_topic.hpp"
#include "schema/base/joined.hpp"
#include "services/program/json.hpp"

#include "pessoa/admin.hpp"

namespace pessoa::cli::apply {

namespace {

constexpr std::chrono::seconds write_wait_max{30};
constexpr const char* pending_word = "pending";

client::record creator_record(const resource& of, const creator* by) {
  client::record out{.key = program::print(program::json::array({"created", of.kind, of.name})),
                     .partition = 0};
  if (by == nullptr) return out;
  auto value = program::json::array({by->file, by->id});
  if (by->is_pending) value.push_back(pending_word);
  out.value = program::print(value);
  return out;
}

client::record listing_record(const std::pair<resource, std::string>& listing, bool is_listed) {
  const auto& [what, file] = listing;
  client::record out{.key = program::print(program::json::array({"listed", what.kind, what.name, file})),
                     .partition = 0};
  if (is_listed) out.value = "[]";
  return out;
}

// Empty unless the text is a JSON array of strings.
std::vector<std::string> parse_string_array(std::optional<std::string_view> text) {
  const auto parsed = json_io::try_parse<program::json>(text.value_or(""));
  std::vector<std::string> out;
  if (!parsed.is_array()) return out;
  for (const auto& each : parsed) {
    if (!each.is_string()) return {};
    out.push_back(each.get<std::string>());
  }
  return out;
}

client::result<void> take_record(const client::received& record, ownership& into) {
  const auto key = parse_string_array(record.key), value = parse_string_array(record.value);
  const bool is_listing = key.size() == 4 && key[0] == "listed",
             is_creator = key.size() == 3 && key[0] == "created";
  if (is_listing && record.value) {
    into.listings.insert({{key[1], key[2]}, key[3]});
  } else if (is_listing) {
    into.listings.erase({{key[1], key[2]}, key[3]});
  } else if (is_creator && value.size() >= 2) {
    const bool is_pending =
        (value.size() > 2 && value[2] == pending_word) || (key[1] == kinds::topic && value[1].empty());
    into.creators[{key[1], key[2]}] = {value[0], value[1], is_pending};
  } else if (is_creator && !record.value) {
    into.creators.erase({key[1], key[2]});
  } else {
    client::error why{ec::unsupported_version, joined("the record at offset ", record.offset, " of topic ",
                                                      apply_topic, " cannot be read")};
    why.hint = "if a newer release has written it, use that; otherwise delete the topic, after which nothing "
               "that exists now is pruned";
    return why;
  }
  return {};
}

} // namespace

client::result<client::topic_info> find_confirmed_topic(const client::cluster& cluster,
                                                        const std::string& name) {
  return client::admin{cluster}.alter_topic({name, {}, {}});
}

client::result<ownership_log> ownership_log::read(const client::cluster& cluster) {
  ownership_log out{cluster};
  const auto topic = find_confirmed_topic(cluster, std::string{apply_topic});
  if (!topic && topic.error().code == ec::unknown_topic) return out;
  PESSOA_CHECK(topic);
  out.has_topic_ = true;
  PESSOA_TRY(auto reader, client::scan::open(cluster, {.deleted = client::on_deleted::skip,
                                                       .compaction = client::on_compaction::read_past}));
  PESSOA_CHECK(reader.add_to_end({{topic->name, 0}}, client::on_open_transaction::wait));
  PESSOA_CHECK(
      reader.for_each([&out](const client::received& record) { return take_record(record, out.stored_); }));
  return out;
}

client::result<void> ownership_log::store(const ownership& next) {
  std::vector<client::record> records;
  for (const auto& listing : next.listings)
    if (!stored_.listings.contains(listing)) records.push_back(listing_record(listing, true));
  for (const auto& [what, by] : next.creators)
    if (const auto before = stored_.creators.find(what);
        before == stored_.creators.end() || before->second != by)
      records.push_back(creator_record(what, &by));
  for (const auto& entry : stored_.creators)
    if (!next.creators.contains(entry.first)) records.push_back(creator_record(entry.first, nullptr));
  for (const auto& listing : stored_.listings)
    if (!next.listings.contains(listing)) records.push_back(listing_record(listing, false));
  if (records.empty()) return {};
  if (const auto appended = append(records); !appended) {
    auto why = appended.error();
    why.message = joined("topic ", apply_topic, " cannot record what the file owns: ", why.message);
    return why;
  }
  stored_ = next;
  return {};
}

client::result<void> ownership_log::append(const std::vector<client::record>& records) {
  if (!has_topic_) {
    const auto created = client::admin{cluster_}.create_topic(
        {std::string{apply_topic}, 1, std::nullopt, {{"cleanup.policy", "compact"}}});
    if (!created && created.error().code != ec::topic_exists) return created.error();
    has_topic_ = true;
  }
  if (!producer_) {
    // Not with the cluster's settings, which may give up durability or order.
    PESSOA_TRY(producer_, client::producer::create(cluster_, client::settings{}));
  }
  for (const auto& record : records)
    PESSOA_CHECK(producer_->send(apply_topic, record, {}));
  return producer_->flush(write_wait_max);
}

} // namespace pessoa::cli::apply
