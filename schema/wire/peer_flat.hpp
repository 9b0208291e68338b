// A Cap'n Proto message between nodes as whole words, with the guards of its reader. For the codecs of peer.capnp alone.
#pragma once

#include "schema/base/bytes.hpp"
#include "schema/base/result.hpp"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

#include <cstring>

namespace pessoa::wire {

// `fill(root)` fills a Root.
template <class Root, class Fill>
bytes to_flat(Fill fill) {
  capnp::word first[128]{}; // most messages fit
  capnp::MallocMessageBuilder message{kj::arrayPtr(first, 128)};
  fill(message.template initRoot<Root>());
  auto flat = std::make_shared<kj::Array<capnp::word>>(capnp::messageToFlatArray(message));
  auto raw = flat->asBytes();
  return {flat, byte_view{raw.begin(), raw.size()}};
}

// `read(root)` gives a result<T>; its exceptions about the message become errors.
template <class T, class Root, class Read>
result<T> from_flat(byte_view data, Read read) {
  constexpr auto word_bytes = sizeof(capnp::word);
  if (data.empty() || data.size() % word_bytes != 0)
    return {ec::malformed_message,
            "a message between nodes of " + std::to_string(data.size()) + " bytes is not whole"};
  auto count = data.size() / word_bytes;
  kj::Array<capnp::word> aligned;
  auto words = kj::arrayPtr(reinterpret_cast<const capnp::word*>(data.data()), count);
  if (reinterpret_cast<uintptr_t>(data.data()) % word_bytes != 0) {
    aligned = kj::heapArray<capnp::word>(count);
    std::memcpy(aligned.begin(), data.data(), data.size());
    words = aligned;
  }
  try {
    capnp::ReaderOptions options;
    options.traversalLimitInWords = 4 * count + 64;
    options.nestingLimit = 16;
    capnp::FlatArrayMessageReader reader{words, options};
    return read(reader.template getRoot<Root>());
  } catch (const kj::Exception& e) {
    return {ec::malformed_message, std::string{"a message between nodes: "} + e.getDescription().cStr()};
  }
}

inline kj::StringPtr to_wire(const std::string& text) { return {text.c_str(), text.size()}; }
inline std::string from_wire(capnp::Text::Reader text) { return {text.cStr(), text.size()}; }

inline error out_of_range(const char* what) {
  return {ec::malformed_message, std::string{"a message between nodes: "} + what + " out of range"};
}

} // namespace pessoa::wire
