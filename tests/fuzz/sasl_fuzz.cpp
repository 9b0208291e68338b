// No messages log a user in whose password they cannot know, and a login that has ended stays ended. The first byte chooses the
// mechanism; a line feed separates messages.
#include "protocol/access/sasl_server.hpp"

using namespace pessoa;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  protocol::access_state state;
  state.users["app"].verifiers[0] = {"salt", scram_iterations_min, std::string(32, 's'),
                                     std::string(32, 'k')};
  protocol::sasl_server server{protocol::sasl_mechanisms(true).at(data[0] % 3U), "theirs", "decoy"};
  scram_client client{digest_kind::sha256, "app", "password", "ours"};
  bool has_ended = false;
  for (std::string_view rest{reinterpret_cast<const char*>(data) + 1, size - 1}; !rest.empty();) {
    const auto message = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(message.size() + 1, rest.size()));
    const auto step = server.take(message, state, timestamp{0});
    PESSOA_ASSERT(!step || !has_ended);
    PESSOA_ASSERT(!step || !step->user || step->check);
    if (!has_ended) static_cast<void>(client.final_message(message));
    PESSOA_ASSERT(!client.check_server(message));
    has_ended = !step || step->user;
  }
  return 0;
}
