// The calls of `Admin` behind `pessoa bucket`.
#pragma once

#include "node/rpc/caller.hpp"
#include "schema/wire/client.capnp.h"

namespace pessoa::node {

using bucket_status_context =
    capnp::CallContext<wire::Admin::BucketStatusParams, wire::Admin::BucketStatusResults>;
using bucket_reports_context =
    capnp::CallContext<wire::Admin::BucketReportsParams, wire::Admin::BucketReportsResults>;
using claim_bucket_context =
    capnp::CallContext<wire::Admin::ClaimBucketParams, wire::Admin::ClaimBucketResults>;
using purge_bucket_context =
    capnp::CallContext<wire::Admin::PurgeBucketParams, wire::Admin::PurgeBucketResults>;

kj::Promise<void> answer_bucket_status(rpc_caller& caller, bucket_status_context context);
kj::Promise<void> answer_bucket_reports(rpc_caller& caller, bucket_reports_context context);
kj::Promise<void> claim_bucket(rpc_caller& caller, claim_bucket_context context);
kj::Promise<void> purge_bucket(rpc_caller& caller, purge_bucket_context context);

// Another node's answer to bucketReports.
std::shared_ptr<api::bucket_report> read_bucket_report(wire::BucketStatus::Reader in);

} // namespace pessoa::node
