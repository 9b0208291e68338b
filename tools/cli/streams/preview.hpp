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
  // Called often, with the memory of the state and the waiting records. Its error ends the preview.
  std::function<client::result<void>(const streams::metrics&, size_t stored_bytes)> check = {};
  schemas::decoding_setup decoding = {}; // of the results
};

// Runs until a signal comes. It fails if records are deleted before it has read them.
client::result<void> preview(const streams::topology& app, const client::cluster& cluster,
                             const preview_options& options, program::console& term,
                             const program::interrupts& signals);

} // namespace pessoa::cli
