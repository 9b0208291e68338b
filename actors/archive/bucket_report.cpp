// The findings of the bucket actor in words.
#include "actors/archive/bucket_parts.hpp"

#include "schema/base/joined.hpp"

namespace pessoa::actors {

namespace {

using bucket_state_kind = bucket_status::state;

struct bucket_verdict {
  bucket_state_kind what = bucket_state_kind::starting;
  std::string problem = {}; // behind the bucket's name
};

// The stores' messages end with a remedy.
bucket_verdict verdict_of_failure(const error& failure) {
  return {bucket_state_kind::failing, "fails: " + failure.message};
}

bucket_verdict verdict_of_waiting(const bucket_context& context, instant since, bool needs_agreement) {
  constexpr duration patience = std::chrono::seconds{10};
  if (context.registered() == nullptr) return {};
  if (const auto others = context.other_buckets(); needs_agreement && !others.empty())
    return {bucket_state_kind::waiting, joined("is not used by this node yet, because ", others,
                                               ": start all nodes with the same --bucket")};
  if (context.now() < since + patience) return {};
  const auto controller = context.routes->controller;
  return {bucket_state_kind::waiting,
          joined("has no catalog from the time since this node started, so it uploads nothing: ",
                 controller == node_id{-1}
                     ? "start a majority of the voters"
                     : joined("check that node ", controller,
                              ", the controller, has the same --bucket and can write to it"))};
}

bucket_verdict verdict_without_archive(const bucket_parts& parts, const bucket_status& status,
                                       instant since) {
  if (status.failure) return verdict_of_failure(*status.failure);
  return verdict_of_waiting(parts.context, since, true);
}

bucket_verdict verdict_with_archive(const bucket_parts& parts, const bucket_status& status, instant since) {
  const auto& chosen = parts.context.routes->bucket;
  const auto& catalogs = parts.archive->catalogs;
  if (const auto failure = catalogs.problem()) return verdict_of_failure(*failure);
  if (catalogs.watch().lacks_catalogs()) {
    const bool same_name = chosen.bucket == parts.context.store().name();
    return {bucket_state_kind::no_catalog,
            joined("has no catalog of this cluster's archive ", chosen.archive,
                   ", so nothing is written to it, and this node evicts nothing: ",
                   same_name ? "check its server or mount, or put its objects back"
                             : "start this node with --bucket " + quoted_bucket(chosen.bucket),
                   "; if the objects are lost, run 'pessoa bucket claim --yes'")};
  }
  if (catalogs.rehearses())
    return {status.only_reads ? bucket_state_kind::rehearsing : bucket_state_kind::starting};
  if (const auto failure = parts.probe.problem())
    return {bucket_state_kind::failing,
            "has not passed its probe, so this node uploads and evicts nothing: " + failure->message};
  if (catalogs.is_restoring())
    return {bucket_state_kind::restoring, "is being restored from, and nothing is deleted in it meanwhile: "
                                          "if the command has ended, run 'pessoa restore' again"};
  if (!status.foreign_catalogs.empty())
    return {
        bucket_state_kind::shared,
        joined(
            "has catalogs of a copy of this cluster, or of a history that it has lost, in archive ",
            chosen.archive,
            ", so nothing is deleted there and no group offsets are saved: stop the copy for good, then run "
            "'pessoa bucket claim --yes' on the cluster that goes on")};
  if (status.only_reads) return {}; // the probe runs
  if (!status.may_upload) return verdict_of_waiting(parts.context, since, !catalogs.is_agreed());
  if (status.failure) return verdict_of_failure(*status.failure);
  // It is often the effect of a failure, so it comes last, and is not the status's `failure`.
  if (const auto delay = parts.archive->groups.delay()) return verdict_of_failure(*delay);
  return {bucket_state_kind::ready};
}

// A request times out only much later.
std::optional<bucket_verdict> verdict_of_silence(const bucket_context& context) {
  constexpr duration patience = std::chrono::seconds{3};
  const auto since = context.env->bucket->silent_since();
  if (!since || context.now() < *since + patience) return std::nullopt;
  return bucket_verdict{bucket_state_kind::failing, joined("has answered no request for ",
                                                           (context.now() - *since) / std::chrono::seconds{1},
                                                           " s: check its server or mount, and the network")};
}

void add_archive_findings(const bucket_parts& parts, bucket_status& status) {
  const auto& [catalogs, folders, groups, signs] = *parts.archive;
  const auto& watch = catalogs.watch();
  status.archive = catalogs.archive();
  status.rehearses = catalogs.rehearses();
  status.may_upload = !status.rehearses && watch.may_upload() && parts.probe.has_passed();
  status.has_permit = !status.rehearses && catalogs.may_delete();
  status.only_reads = status.rehearses ? !watch.catalogs().empty() : watch.may_upload() && !status.may_upload;
  status.catalog_index = catalogs.saved_index();
  status.listings_to_permit = watch.listings_to_permit();
  status.strays = folders.strays();
  for (const auto& failure : {signs.problem(), groups.problem(), folders.problem(), catalogs.problem()})
    if (failure) status.failure = failure;
  if (status.rehearses) return; // all catalogs are the other cluster's
  // A node without a controller may be behind for any time.
  const bool follows = parts.context.routes->controller != node_id{-1};
  for (const auto& position : follows ? watch.suspected(parts.context.now()) : watch.catalogs().foreign)
    status.foreign_catalogs.push_back(protocol::catalog_key(status.archive, position));
}

} // namespace

bucket_status status_of(const bucket_parts& parts, instant uploads_wait_since) {
  bucket_status status;
  status.listings_to_permit = protocol::catalog_watch::listings_for_permit;
  if (parts.archive)
    add_archive_findings(parts, status);
  else if (parts.context.routes->archive.is_nil())
    status.failure = parts.founder.problem();
  auto verdict = parts.archive ? verdict_with_archive(parts, status, uploads_wait_since)
                               : verdict_without_archive(parts, status, uploads_wait_since);
  if (verdict.problem.empty()) verdict = verdict_of_silence(parts.context).value_or(verdict);
  status.what = verdict.what;
  if (!verdict.problem.empty())
    status.problem = joined("bucket ", quoted_bucket(parts.context.store().name()), " ", verdict.problem);
  if (const auto expiry = parts.context.store().announced_expiry(); expiry && !status.rehearses)
    status.expiry = joined("bucket ", quoted_bucket(parts.context.store().name()),
                           " may lose objects, so this node evicts nothing: ", *expiry);
  return status;
}

} // namespace pessoa::actors
