// Answers with one entry for each of very many groups or topics. The entries are made and encoded a slice at a time, so
// coordinators get a bounded number of requests at once, and other connections are served in between.
//
// The encoded slices count against the memory for answers. If that stays full for some seconds, the connection ends
// (overloaded).
#pragma once

#include "kafka/handlers/handler.hpp"

namespace pessoa::kafka {

struct sliced_response {
  result<encoded> without_entries; // the whole response, with an empty array as its last field
  bool flexible = false;
  size_t count = 0;
  std::function<kj::Promise<result<encoded>>(size_t begin, size_t end)> encode_slice;
};
kj::Promise<answer> reply_in_slices(exchange x, sliced_response response);

// `make_entry(index)` returns an Entry or a promise of one. Requires: in the request's version, the last field of Response
// is the array of Entry, and its other fields keep their defaults.
template <class Response, class Entry, class MakeEntry>
kj::Promise<answer> reply_in_slices(const exchange& x, size_t count, MakeEntry make_entry) {
  auto encode_slice = [version = x.version, make_entry = std::move(make_entry)](size_t begin, size_t end) {
    auto entries = kj::heapArrayBuilder<kj::Promise<Entry>>(end - begin);
    for (size_t index = begin; index < end; ++index)
      entries.add(make_entry(index));
    return kj::joinPromises(entries.finish()).then([version](const kj::Array<Entry>& made) {
      writer out;
      for (const auto& entry : made)
        entry.encode(out, version);
      return std::move(out).finish();
    });
  };
  return reply_in_slices(x, {encode_response(Response{}, x.version, x.correlation_id),
                             x.version >= Response::flexible_from, count, std::move(encode_slice)});
}

} // namespace pessoa::kafka
