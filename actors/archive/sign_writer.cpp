#include "actors/archive/sign_writer.hpp"

#include "protocol/archive/sign_of_life.hpp"

namespace pessoa::actors {

void sign_writer::advance(const group_savers& groups) {
  constexpr size_t running_max = 2; // one request that hangs does not silence the node
  const auto now = context_->now();
  if (now < due_ || running_ == running_max || !is_wanted()) return;
  auto& env = *context_->env;
  protocol::stored_sign sign{{context_->routes->cluster, env.self, env.random->next(),
                              protocol::sign_interval(env.upkeep_interval, env.bucket->settings().interval)}};
  for (const auto& [key, report] : env.bucket->reports()) {
    // Evicted records were uploaded, even if their objects are gone.
    const auto end = report.what == archive_report::state::stuck ? report.local_start : report.uploaded_end;
    if (end <= offset{0}) continue;
    sign.uploaded.emplace(key, end);
    sign.epochs.emplace(key, report.epoch);
  }
  sign.groups = groups.with_stored_offsets();
  due_ = now + sign.interval;
  ++running_;
  context_->store().overwrite(protocol::sign_key(catalogs_->archive(), env.self),
                              bytes::take(protocol::encode_sign(sign)),
                              callbacks_.of<void>([this](const result<void>& written) {
                                --running_;
                                outcomes_.end(*context_, written);
                                if (!written) due_ = std::min(due_, context_->now() + sign_interval_min);
                              }));
}

} // namespace pessoa::actors
