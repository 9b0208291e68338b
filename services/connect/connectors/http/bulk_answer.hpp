// The outcome of each document of a bulk request. Its status 200 does not say that anything was stored.
#pragma once

#include "services/connect/connectors/http/search_client.hpp"

namespace pessoa::connect {

struct item_outcome {
  enum class kind : uint8_t {
    stored,
    conflict, // the index has an equal or higher version
    dropped,  // by an ingest pipeline
    refused,  // for its content
  };
  kind is = kind::stored;
  std::string reason = {}; // of a refusal
  std::string index = {};  // that has stored it; empty if the server does not tell
  std::string id = {};     // likewise
};

// The request as a whole was refused for its size or for one of its documents.
bool blames_request(const http_response& answer);

// One for each item. An error is a fault of the destination.
result<std::vector<item_outcome>> judge_items(const search_client& client, const http_response& answer,
                                              size_t count, const std::string& index, bool has_pipeline);

} // namespace pessoa::connect
