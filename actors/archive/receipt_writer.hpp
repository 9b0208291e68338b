// Overwrites a partition's receipt after each upload and once in each epoch, so that a restore notices if the newest object
// is missing. Uploads and eviction do not wait for it.
#pragma once

#include "actors/archive/object_chain.hpp"
#include "protocol/archive/catalog_format.hpp"

namespace pessoa::actors {

class receipt_writer {
public:
  receipt_writer(const archive_context& context, const object_chain& chain)
      : context_(context), chain_(chain), pause_(context.bucket().settings().interval / 120) {}

  // A bucket that lacks evicted records has no head, so the receipt that shows their loss stays.
  void advance() {
    const auto& head = chain_.head();
    if (running_ || head == nullptr || chain_.tip().is_forked() || !pause_.is_over(context_.now())) return;
    const protocol::upload_receipt receipt{head->number, head->end};
    if (receipt != written_ && context_.access().may_upload) write(receipt);
  }

  [[nodiscard]] const std::optional<error>& failure() const { return failure_; }
  [[nodiscard]] std::optional<instant> next_deadline() const { return pause_.end(context_.now()); }

private:
  void write(const protocol::upload_receipt& receipt) {
    running_ = true;
    auto finish = [this, receipt](const result<void>& outcome) {
      running_ = false;
      written_ = outcome ? receipt : protocol::upload_receipt{};
      failure_ = outcome ? std::nullopt : std::optional{outcome.error()};
      outcome ? pause_.reset() : pause_.begin(context_.now());
    };
    context_.bucket().store().overwrite(protocol::receipt_key(context_.archive, context_.key),
                                        bytes::take(protocol::encode_receipt(receipt)),
                                        context_.then<void>(finish));
  }

  const archive_context& context_;
  const object_chain& chain_;
  protocol::upload_receipt written_;
  bool running_ = false;
  std::optional<error> failure_;
  retry_pause pause_;
};

} // namespace pessoa::actors
