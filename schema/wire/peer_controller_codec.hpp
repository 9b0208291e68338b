// The part of peer_codec.hpp for requests to the controller and their answers.
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/peer_messages.hpp"
#include "schema/wire/peer.capnp.h"

namespace pessoa::wire {

void write_ask_controller(const peer::ask_controller& m, AskController::Builder b);
void write_controller_answered(const peer::controller_answered& m, ControllerAnswered::Builder b);
// Errors of both: malformed_message, unsupported_version.
result<peer::message> read_ask_controller(AskController::Reader in);
result<peer::message> read_controller_answered(ControllerAnswered::Reader in);

} // namespace pessoa::wire
