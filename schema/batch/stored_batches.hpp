// Batches as a log holds them, one after the other: with their offsets, and perhaps compacted. Backups consist of them.
#pragma once

#include "schema/batch/record_batch.hpp"

#include <vector>

namespace pessoa {

// The most that one request of a restore has.
inline constexpr size_t restored_batches_max = 4096;

struct stored_batch {
  batch_header header;
  byte_view data;
};

// Checks one batch's length, checksum and offsets, but not its records. Errors: corrupt_message, unsupported_version.
result<batch_header> check_stored_batch(byte_view batch);

// Splits and checks `data`, in which each batch must begin where the last one ended. Errors: those above.
result<std::vector<stored_batch>> split_stored_batches(byte_view data, size_t batches_max = SIZE_MAX);

// Checks every record of the batch, and takes its producer out: the ids of another cluster mean nothing here.
// Errors: those above and those of batch_reader; invalid_record for control and transactional batches.
result<batch_facts> prepare_for_restore(std::span<uint8_t> batch);

} // namespace pessoa
