// A sink whose destination recognises a repeated batch by its offsets.
#pragma once

namespace pessoa::connect {

// A second base class of such a sink.
class repeating_sink {
public:
  virtual ~repeating_sink() = default;
  // Whether a batch must come again with the same end, also from another worker. Called on any thread.
  [[nodiscard]] virtual bool repeats_batches() const = 0;
};

} // namespace pessoa::connect
