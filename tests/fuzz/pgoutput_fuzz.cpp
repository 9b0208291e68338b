// Any bytes are refused or are exactly one message: what it shows lies within them, and neither less nor more of them is a message.
#include "services/connect/connectors/postgres/row_encoder.hpp"

namespace pgoutput = pessoa::connect::pgoutput;

namespace {

void check_row(const pgoutput::row& cells, std::string_view input) {
  pessoa::connect::row_encoder encoder;
  for (const auto& each : cells) {
    PESSOA_ASSERT(each.text.empty()
                  || (each.text.begin() >= input.begin() && each.text.end() <= input.end()));
    encoder.add_column("c", 25);
  }
  PESSOA_ASSERT(encoder.value(cells).find('\n') == std::string::npos);
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input{reinterpret_cast<const char*>(data), size};
  const auto message = pgoutput::parse(input);
  if (!message) return 0;
  PESSOA_ASSERT(!pgoutput::parse(input.substr(0, size - 1)));
  PESSOA_ASSERT(!pgoutput::parse(std::string{input} + 'n'));
  if (const auto* change = std::get_if<pgoutput::change>(&*message)) {
    PESSOA_ASSERT(change->before || change->after);
    check_row(change->before.value_or(pgoutput::row{}), input);
    check_row(change->after.value_or(pgoutput::row{}), input);
  }
  return 0;
}
