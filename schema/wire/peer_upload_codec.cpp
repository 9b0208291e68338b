#include "schema/wire/peer_upload_codec.hpp"

#include "schema/wire/peer_flat.hpp"
#include "schema/wire/peer_key_codec.hpp"

namespace pessoa::wire {

void write_ask_uploads(const peer::ask_uploads& message, AskUploads::Builder out) {
  out.setProcess(message.process);
  out.setRound(message.round);
}

void write_uploads_told(const peer::uploads_told& message, UploadsTold::Builder out) {
  write_ask_uploads(message.asked, out.initAsked());
  auto list = out.initLed(static_cast<unsigned>(message.led.size()));
  unsigned i = 0;
  for (const auto& [key, progress] : message.led) {
    auto entry = list[i++];
    write_peer_key(key, entry.initPartition());
    entry.setEnd(progress.end.value());
    entry.setUploaded(progress.uploaded.value());
  }
}

peer::ask_uploads read_ask_uploads(AskUploads::Reader in) { return {in.getProcess(), in.getRound()}; }

result<peer::uploads_told> read_uploads_told(UploadsTold::Reader in) {
  peer::uploads_told out{read_ask_uploads(in.getAsked()), {}};
  for (const auto entry : in.getLed()) {
    const auto key = read_peer_key(entry.getPartition());
    if (key.index.value() < 0 || entry.getEnd() < 0 || entry.getUploaded() < 0)
      return out_of_range("the progress of an upload");
    out.led[key] = {offset{entry.getEnd()}, offset{entry.getUploaded()}};
  }
  return out;
}

} // namespace pessoa::wire
