#include "services/backup/silence_watch.hpp"

#include "schema/base/joined.hpp"
#include "services/backup/archive_check.hpp"
#include "services/backup/backup_directory.hpp"

#include <algorithm>
#include <thread>

namespace pessoa::backup {

client::result<silence_watch> silence_watch::begin(const client::archive_access& archives,
                                                   const archive_id& archive) {
  auto signs = archives.signs(archive);
  if (!signs) return with_bucket_hint(signs.error());
  return silence_watch{archives, archive, std::move(*signs)};
}

client::result<void> silence_watch::wait(transfer_report& report) const {
  using std::chrono::steady_clock;
  if (signs_.empty()) {
    report.note(
        "the archive has no signs of life, which earlier releases did not write: only an upload during "
        "this command shows that its cluster still runs");
    return check();
  }
  const auto silence = std::ranges::max(signs_, {}, &sign_of_life::silence).silence();
  const auto end = began_ + silence;
  if (const auto left = std::chrono::ceil<std::chrono::seconds>(end - steady_clock::now()); left.count() > 0)
    report.note(joined("watching the archive for ", left.count(), " s, to see that its cluster has stopped"));
  while (steady_clock::now() < end) {
    PESSOA_CHECK(check());
    std::this_thread::sleep_until(std::min(end, steady_clock::now() + silence / 8));
  }
  return check();
}

client::result<void> silence_watch::check() const {
  const auto now = archives_->signs(archive_);
  if (!now) return with_bucket_hint(now.error());
  for (const auto& sign : *now)
    if (std::ranges::count(signs_, sign) == 0)
      return with_hint(
          {ec::directory_in_use,
           joined("the cluster of archive ", archive_, " still runs: ",
                  sign.cluster.is_nil() ? "a node" : joined("node ", sign.node, " of cluster ", sign.cluster),
                  " has just renewed its sign of life; the archive was not taken over")},
          "to try a restore beside it, add --rehearse; to replace it, stop all its nodes, and run the "
          "command again");
  return {};
}

} // namespace pessoa::backup
