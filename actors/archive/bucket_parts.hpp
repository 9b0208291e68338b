// The parts of the bucket actor that have standing duties.
#pragma once

#include "actors/archive/bucket_folders.hpp"
#include "actors/archive/bucket_founder.hpp"
#include "actors/archive/bucket_groups.hpp"
#include "actors/archive/sign_writer.hpp"

namespace pessoa::actors {

// They end when the cluster gets another archive, and the answers that they wait for are dropped.
struct bucket_archive {
  bucket_archive(const bucket_context& context, const archive_id& archive, bool founded)
      : catalogs(context, archive, founded), folders(context, catalogs), groups(context, catalogs),
        signs(context, catalogs) {}

  catalog_keeper catalogs;
  folder_keeper folders;
  group_savers groups;
  sign_writer signs;
};

struct bucket_parts {
  bucket_context context;
  store_probe probe{context};
  archive_founder founder{context, probe};
  std::unique_ptr<bucket_archive> archive =
      nullptr; // null until the node has registered in a cluster that has one
};

// `uploads_wait_since`: when the node last came to be without may_upload. bucket_report.cpp
bucket_status status_of(const bucket_parts& parts, instant uploads_wait_since);

} // namespace pessoa::actors
