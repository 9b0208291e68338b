// Any file gives the same records and the same error, however a pipe divides it. A record from CSV or JSON Lines
// is a JSON object.
#include "schema/base/assert.hpp"
#include "tests/cli/input_fixture.hpp"

#include <nlohmann/json.hpp>

using namespace pessoa::formats;
using namespace pessoa::cli::testing;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string text{reinterpret_cast<const char*>(data), size};
  for (auto* format : {"csv", "jsonl"}) {
    text_source whole{text, SIZE_MAX}, divided{text, size / 7 + 1};
    auto outcome = read_input(format, whole);
    auto other = read_input(format, divided);
    PESSOA_ASSERT(outcome.values == other.values && outcome.error == other.error, outcome.error, other.error);
    for (auto& value : outcome.values) {
      PESSOA_ASSERT(value.starts_with('{') && nlohmann::json::accept(value), value);
      // These two must return for every object.
      (void)parse_json_record(value);
      (void)parse_json_value(value, "key.id");
    }
  }
  return 0;
}
