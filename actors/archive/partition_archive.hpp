// The parts of an archiver that belong to one archive. A restore gives the cluster another one.
#pragma once

#include "actors/archive/block_loader.hpp"
#include "actors/archive/damage_keeper.hpp"
#include "actors/archive/evictor.hpp"
#include "actors/archive/object_scrub.hpp"
#include "actors/archive/object_sweeper.hpp"
#include "actors/archive/path_retention.hpp"
#include "actors/archive/receipt_writer.hpp"
#include "actors/archive/uploader.hpp"

namespace pessoa::actors {

struct partition_archive {
  explicit partition_archive(archive_context surroundings) : context(std::move(surroundings)) {}

  archive_context context;
  object_reader objects{context};
  object_chain chain{context, objects};
  uploader uploads{context, objects, chain};
  receipt_writer receipts{context, chain};
  damage_keeper damage{context, objects};
  path_retention retention{context, objects, chain};
  evictor eviction{context, objects, chain};
  object_sweeper sweeper{context, chain};
  object_scrub scrub{context, objects, chain};
  block_loader loader{context, objects, chain};

  // After each message: begins all that is due.
  void advance();
  [[nodiscard]] std::optional<instant> next_deadline() const;
  // Whether any object may have records, also deleted ones.
  [[nodiscard]] bool may_keep_records() const;
  void fill(archive_report& report) const;

private:
  void trim();
};

} // namespace pessoa::actors
