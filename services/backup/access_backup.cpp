#include "services/backup/access_backup.hpp"

#include "client/access_control.hpp"
#include "client/backup_access.hpp"
#include "schema/base/joined.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>
#include <set>

namespace pessoa::backup {

namespace {

constexpr size_t entries_per_change_max = 500; // a node accepts 1,000

// A cluster without a secret has neither users nor rules.
client::result<bool> is_open_cluster(const client::access_control& control) {
  const auto nodes = control.status();
  if (!nodes && nodes.error().code == ec::denied) return false;
  PESSOA_CHECK(nodes);
  return std::ranges::all_of(
      *nodes, [](const node_security_status& node) { return node.mode == security_mode::none; });
}

class access_reader {
public:
  access_reader(const client::cluster& cluster, const backup_directory& directory, transfer_report& report)
      : export_(cluster), control_(cluster), directory_(directory), report_(report) {}

  client::result<access_changed> read() {
    PESSOA_CHECK(read_users_and_rules());
    if (auto quotas = control_.quotas())
      all_.quotas = std::move(*quotas);
    else
      PESSOA_CHECK(keep_earlier("quotas", &access_changed::quotas, quotas.error()));
    return all_;
  }

private:
  client::result<void> read_users_and_rules() {
    auto exported = export_.export_access();
    if (exported) {
      all_ = std::move(*exported);
      return {};
    }
    PESSOA_TRY(const bool is_open, is_open_cluster(control_));
    if (is_open && exported.error().code == ec::denied) return {};
    PESSOA_CHECK(keep_earlier("users", &access_changed::users, exported.error()));
    auto listed = control_.list();
    if (!listed) return keep_earlier("access rules", &access_changed::added, listed.error());
    all_.added = std::move(listed->rules);
    return {};
  }

  template <class Entries>
  client::result<void> keep_earlier(const char* what, Entries access_changed::*part,
                                    const client::error& why) {
    if (why.code != ec::denied) return why;
    PESSOA_TRY(const auto earlier, directory_.read_access_file());
    if (earlier) all_.*part = (*earlier).*part;
    report_.note(joined(what, " are left out", (all_.*part).empty() ? "" : ", and their earlier backup stays",
                        ": ", why.message));
    return {};
  }

  const client::backup_access export_;
  const client::access_control control_;
  const backup_directory& directory_;
  transfer_report& report_;
  access_changed all_;
};

template <class Entry>
client::result<void> add_in_parts(const client::access_control& control, const access_changed& all,
                                  std::vector<Entry> access_changed::*part) {
  for (std::span<const Entry> rest{all.*part}; !rest.empty();) {
    const auto next = rest.first(std::min(rest.size(), entries_per_change_max));
    access_changed change;
    (change.*part).assign(next.begin(), next.end());
    PESSOA_CHECK(control.store(change));
    rest = rest.subspan(next.size());
  }
  return {};
}

client::result<void> drop_existing_users_and_rules(const client::access_control& control,
                                                   access_changed& saved, transfer_report& report) {
  if (saved.users.empty() && saved.added.empty()) return {};
  const auto existing = control.list();
  if (!existing && existing.error().code == ec::denied)
    return with_hint(
        {existing.error().code, existing.error().message + "; nothing was restored", existing.error().reason},
        "restore as an administrator of a secured cluster, or leave --access out");
  PESSOA_CHECK(existing);
  std::set<std::string> names;
  for (const auto& user : existing->users)
    names.insert(user.name);
  for (const auto& user : saved.users)
    if (names.contains(user.name))
      report.note("user " + pessoa::quoted(user.name) + " exists, and keeps its password");
  std::erase_if(saved.users, [&](const user_change& user) { return names.contains(user.name); });
  const std::set<access_rule> rules{existing->rules.begin(), existing->rules.end()};
  std::erase_if(saved.added, [&](const access_rule& rule) { return rules.contains(rule); });
  return {};
}

client::result<void> drop_existing_quotas(const client::access_control& control, access_changed& saved,
                                          transfer_report& report) {
  if (saved.quotas.empty()) return {};
  PESSOA_TRY(const auto existing, control.quotas());
  std::set<quota_key> keys;
  for (const auto& quota : existing)
    keys.insert(quota.key);
  for (const auto& quota : saved.quotas)
    if (keys.contains(quota.key))
      report.note("the quota " + to_string(quota.key) + " exists, and keeps its rate");
  std::erase_if(saved.quotas, [&](const quota_change& quota) { return keys.contains(quota.key); });
  return {};
}

std::string count_entries(const access_changed& all) {
  return joined(counted(all.users.size(), "user"), ", ", counted(all.added.size(), "access rule"), " and ",
                counted(all.quotas.size(), "quota"));
}

} // namespace

client::result<void> back_up_access(const client::cluster& cluster, const backup_directory& to,
                                    transfer_report& report) {
  access_reader reader{cluster, to, report};
  PESSOA_TRY(const auto all, reader.read());
  if (all.entries() == 0 && !to.has_access_file()) return {};
  PESSOA_CHECK(to.write_access_file(all));
  report.note("the backup has " + count_entries(all));
  return {};
}

client::result<access_changed> find_missing_access(const client::cluster& cluster,
                                                   const backup_directory& from, transfer_report& report) {
  PESSOA_TRY(auto saved, from.read_access_file());
  if (!saved)
    return with_hint({ec::not_found, "the backup has no users, access rules or quotas; nothing was restored"},
                     "leave --access out");
  const client::access_control control{cluster};
  PESSOA_CHECK(drop_existing_users_and_rules(control, *saved, report));
  PESSOA_CHECK(drop_existing_quotas(control, *saved, report));
  return std::move(*saved);
}

// In this order, an interrupted restore leaves no user with more rights or higher rates than the backup gives it.
client::result<void> restore_access(const client::cluster& cluster, access_changed missing,
                                    transfer_report& report) {
  const client::access_control control{cluster};
  std::ranges::stable_sort(missing.added, std::greater{}, &access_rule::deny);
  PESSOA_CHECK(add_in_parts(control, missing, &access_changed::quotas));
  PESSOA_CHECK(add_in_parts(control, missing, &access_changed::added));
  PESSOA_CHECK(add_in_parts(control, missing, &access_changed::users));
  report.note("added " + count_entries(missing));
  return {};
}

} // namespace pessoa::backup
