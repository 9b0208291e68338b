#include "kafka/handlers/sliced_reply.hpp"

#include "schema/base/joined.hpp"

namespace pessoa::kafka {

namespace {

constexpr size_t slice_entries = 1000;

class slice_collector {
public:
  slice_collector(exchange x, sliced_response response) : x_(std::move(x)), response_(std::move(response)) {}

  kj::Promise<answer> next_slice() {
    if (done_ == response_.count) return finish();
    const size_t begin = std::exchange(done_, std::min(done_ + slice_entries, response_.count));
    return response_.encode_slice(begin, done_).then([this](result<encoded> slice) -> kj::Promise<answer> {
      if (!slice) return closing(slice.error());
      std::move(slice->pieces.begin(), slice->pieces.end(), std::back_inserter(entries_.pieces));
      entries_.size += slice->size;
      return reserve(reply_memory_tries);
    });
  }

private:
  kj::Promise<answer> reserve(int tries) {
    if (entries_.size - reserved_ > unreserved_reply_bytes_max) {
      auto charge = x_.to().reserve_reply(entries_.size - reserved_);
      if (!charge && tries <= 1)
        return closing(
            {ec::overloaded, joined("an answer with ", response_.count,
                                    " entries exceeds the free memory for responses: ask for fewer "
                                    "at a time")});
      if (!charge)
        return x_.to().after(reply_memory_pause).then([this, tries] { return reserve(tries - 1); });
      out_.charges.push_back(std::move(charge));
      reserved_ = entries_.size;
    }
    if (done_ == response_.count) return finish();
    return kj::evalLast([this] { return next_slice(); });
  }

  // Puts the entries and their count in the place of the empty array.
  answer finish() {
    if (!response_.without_entries) return closing(response_.without_entries.error());
    auto head = response_.without_entries->joined();
    writer count;
    if (response_.flexible) {
      head.resize(head.size() - 2); // the count and the response's tags, a byte each
      count.uvarint(static_cast<uint32_t>(response_.count + 1));
      entries_.pieces.push_back(bytes::take({0}));
      ++entries_.size;
    } else {
      head.resize(head.size() - sizeof(int32_t));
      count.value(static_cast<int32_t>(response_.count));
    }
    auto count_bytes = std::move(count).finish()->joined();
    head.insert(head.end(), count_bytes.begin(), count_bytes.end());
    entries_.size += head.size();
    store_be(head.data(), static_cast<int32_t>(entries_.size - sizeof(int32_t)));
    entries_.pieces.insert(entries_.pieces.begin(), bytes::take(std::move(head)));
    out_.message = std::move(entries_);
    return std::move(out_);
  }

  exchange x_;
  sliced_response response_;
  encoded entries_;
  answer out_;
  size_t done_ = 0;     // entries
  size_t reserved_ = 0; // bytes
};

} // namespace

kj::Promise<answer> reply_in_slices(exchange x, sliced_response response) {
  auto collector = kj::heap<slice_collector>(std::move(x), std::move(response));
  auto made = collector->next_slice();
  return made.attach(kj::mv(collector));
}

} // namespace pessoa::kafka
