// Runs a topology in memory over the real input, and prints its results. Nothing is written or committed.
#pragma once

#include "pessoa/client.hpp"
#include "pessoa/streams/settings.hpp"
#include "services/program/interrupt.hpp"
#include "services/schemas/record_decoding.hpp"

namespace pessoa::streams {
class topology;
}

namespace pessoa::cli {

struct preview_options {
  std::vector<std::string> from;
  std::string to; // the topic whose records are printed
  streams::settings settings;
  bool prints_keys = false;
  bool ends = false; // at the present end of the input, after closing all windows
  // Called often, with the memory of the state and the waiting records. Its error ends the preview.
  std::function<client::result<void>(const streams::metrics&, size_t stored_bytes)> check = {};
  std::string tombstone_text = {};       // printed in place of the value
  schemas::decoding_setup decoding = {}; // of the results
};

// It warns of records that were deleted before it read them. With `ends`, it then fails after printing the results.
client::result<void> preview(const streams::topology& app, const client::cluster& cluster,
                             const preview_options& options, program::console& term,
                             const program::interrupts& signals);

} // namespace pessoa::cli
