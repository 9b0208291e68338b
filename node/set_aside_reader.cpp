#include "node/set_aside_reader.hpp"

#include "persistence/data_directory.hpp"
#include "persistence/log/set_aside.hpp"

namespace pessoa::node {

namespace {

using persistence::set_aside_store;

result<void> load(persistence::storage_env& disk, const std::string& data, set_aside_store& store) {
  PESSOA_TRY(auto kind, persistence::data_directory::inspect(disk, data));
  if (kind != persistence::directory_kind::known)
    return error{ec::invalid_argument, data + " holds no node: give --data the data directory of one"};
  return store.load();
}

result<set_aside_summary> read_entry(const set_aside_store& store, const set_aside_store::entry& entry,
                                     const set_aside_visitor& visit) {
  set_aside_summary out{entry.name, store.topic_of(entry), entry.key.index};
  uint64_t unreadable = 0;
  auto read_batch = [&](byte_view batch) -> result<void> {
    PESSOA_TRY(auto reader, batch_reader::open(batch));
    for (;;) {
      PESSOA_TRY(auto next, reader.next());
      if (!next) return {};
      if (out.records++ == 0) out.first_offset = next->at;
      out.end_offset = next->at + 1;
      if (visit) visit(out, next->at, next->record);
    }
  };
  PESSOA_TRY(auto damaged, store.read(entry, [&](const batch_header& header, byte_view batch) {
    out.bytes += batch.size();
    if (header.record_count > 0 && !header.control() && !read_batch(batch)) unreadable += batch.size();
  }));
  out.damaged_bytes = damaged + unreadable;
  return out;
}

} // namespace

result<std::vector<set_aside_summary>> list_set_aside(const std::string& data) {
  auto disk = persistence::make_posix_storage_env();
  set_aside_store store{*disk, data};
  PESSOA_CHECK(load(*disk, data, store));
  std::vector<set_aside_summary> out;
  for (auto& entry : store.entries()) {
    auto summary = read_entry(store, entry, {});
    if (!summary && summary.error().code == ec::not_found) continue; // retention has removed it meanwhile
    PESSOA_CHECK(summary);
    out.push_back(std::move(*summary));
  }
  return out;
}

result<set_aside_summary> read_set_aside(const std::string& data, std::string file,
                                         const set_aside_visitor& visit) {
  auto disk = persistence::make_posix_storage_env();
  set_aside_store store{*disk, data};
  PESSOA_CHECK(load(*disk, data, store));
  while (file.ends_with('/'))
    file.pop_back();
  auto name = file.substr(file.rfind('/') + 1);
  for (auto& entry : store.entries())
    if (entry.name == name) return read_entry(store, entry, visit);
  return error{ec::not_found, "nothing is set aside as " + pessoa::quoted(name)
                                  + ": 'pessoa set-aside --data " + data + "' lists the names"};
}

} // namespace pessoa::node
