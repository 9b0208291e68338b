// The part of peer_codec.hpp for the surveys of uploads.
#pragma once

#include "schema/base/result.hpp"
#include "schema/records/upload_messages.hpp"
#include "schema/wire/peer.capnp.h"

namespace pessoa::wire {

void write_ask_uploads(const peer::ask_uploads& message, AskUploads::Builder out);
void write_uploads_told(const peer::uploads_told& message, UploadsTold::Builder out);
peer::ask_uploads read_ask_uploads(AskUploads::Reader in);
// Error: malformed_message.
result<peer::uploads_told> read_uploads_told(UploadsTold::Reader in);

} // namespace pessoa::wire
