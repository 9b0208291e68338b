// A user's source that takes snapshots. It writes one row to the topic "rows".
#include <pessoa/connect.hpp>
#include <utility>

namespace {

using namespace pessoa::connect;

class one_row : public source {
public:
  explicit one_row(settings& /*given*/) {}
  [[nodiscard]] std::string guarantee() const override { return "exactly once"; }
  [[nodiscard]] bool takes_snapshots() const override { return true; }

  result<void> open(const source_task& /*task*/, const positions& committed) override {
    is_sent_ = committed.contains("sent");
    return {};
  }

  result<source_batch> read(size_t /*bytes*/, std::chrono::milliseconds /*wait*/) override {
    source_batch batch;
    if (!std::exchange(is_sent_, true)) {
      batch.add({"rows", {.key = "1", .value = "own"}});
      batch.positions["sent"] = "yes";
    }
    batch.caught_up = true;
    return batch;
  }

private:
  bool is_sent_ = false;
};

} // namespace

int main(int argc, char** argv) {
  registry types;
  types.add<one_row>("one-row");
  return run_command(argc, argv, types);
}
