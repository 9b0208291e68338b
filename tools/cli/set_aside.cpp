// pessoa set-aside --data DIR [FILE]
// pessoa set-aside OBJECT
#include "node/set_aside_reader.hpp"
#include "schema/base/joined.hpp"
#include "services/formats/record_json.hpp"
#include "services/program/files.hpp"
#include "services/program/json.hpp"
#include "services/program/table.hpp"
#include "tools/cli/command/command.hpp"

namespace pessoa::cli {

namespace {

struct set_aside_options {
  std::optional<std::string> data, file;
  bool as_json = false;
};

int list(program::console& term, const set_aside_options& o) {
  auto entries = node::list_set_aside(*o.data);
  if (!entries) return term.fail(entries.error());
  program::json all = program::json::array();
  program::table text{{"file", "topic", ">partition", ">first", ">end", ">records", ">bytes", ">damaged",
                       ">aborted", ">undecided"}};
  for (auto& e : *entries) {
    all.push_back({{"file", e.file},
                   {"topic", e.topic},
                   {"partition", e.partition.value()},
                   {"firstOffset", e.first_offset.value()},
                   {"endOffset", e.end_offset.value()},
                   {"records", e.records},
                   {"bytes", e.bytes},
                   {"damagedBytes", e.damaged_bytes},
                   {"abortedRecords", e.aborted_records},
                   {"undecidedRecords", e.undecided_records}});
    text.row({e.file, e.topic, joined(e.partition), joined(e.first_offset), joined(e.end_offset),
              joined(e.records), joined(e.bytes), joined(e.damaged_bytes), joined(e.aborted_records),
              joined(e.undecided_records)});
  }
  if (o.as_json)
    term.data_line(program::print(all));
  else if (entries->empty())
    term.say("nothing is set aside in " + *o.data);
  else
    term.write(text.text());
  return program::exit_ok;
}

result<node::set_aside_summary> read_set_aside_file(const set_aside_options& o,
                                                    const node::set_aside_visitor& visit) {
  if (o.data) return node::read_set_aside(*o.data, *o.file, visit);
  PESSOA_TRY(const auto content, program::read_file(*o.file));
  return node::read_downloaded_object(*o.file, bytes::copy(as_bytes(content)), visit);
}

int print_records(program::console& term, const set_aside_options& o) {
  std::string line;
  auto read =
      read_set_aside_file(o, [&](const node::set_aside_summary& of, offset at, const record_view& record) {
        line.clear();
        formats::append_json_record(line, {of.topic, of.partition, at, &record});
        term.write(line);
      });
  term.flush();
  if (!read && !o.data)
    return term.refuse(
        program::exit_failed, read.error().message,
        "name an object that was downloaded from the bucket, or give --data for a file of a node");
  if (!read) return term.fail(read.error());
  if (read->damaged_bytes > 0)
    term.say(joined(read->damaged_bytes, " bytes are damaged, and their records are left out"));
  if (read->journal_is_damaged)
    term.say("the journal is damaged or missing, so the newest records may be left out");
  if (read->missing_offsets > 0)
    term.say(joined("offsets at the start that are deleted or only in the bucket: ", read->missing_offsets));
  if (read->lost_offsets > 0) term.say(joined("offsets that are lost: ", read->lost_offsets));
  if (read->aborted_records > 0)
    term.say(joined("records of aborted transactions are left out: ", read->aborted_records));
  if (read->undecided_records > 0)
    term.say(
        joined("records of transactions whose outcome is not in this file: ", read->undecided_records,
               "; they have the header pessoa.transaction=undecided, so check them before you produce them"));
  const bool has_loss = read->damaged_bytes > 0 || read->journal_is_damaged || read->lost_offsets > 0;
  return has_loss && (!o.data || read->is_folder) ? program::exit_failed : program::exit_ok;
}

int run_set_aside(program::console& term, const set_aside_options& o) {
  if (o.file) return print_records(term, o);
  if (o.data) return list(term, o);
  return term.usage("--data is required, or the file of an object from the bucket", "pessoa set-aside");
}

} // namespace

void add_set_aside(program::command root, program::invocation& inv) {
  auto app = root.add_subcommand("set-aside", "List or print records that a node has taken out of its logs");
  auto o = std::make_shared<set_aside_options>();
  app.add_text("--data", o->data,
               "The data directory of a node, running or not; leave it out for an object from the bucket");
  app.add_text(
      "file", o->file,
      "A file of the list, or a folder of topics/ of a stopped node. Print its intact records as JSON lines, "
      "as 'pessoa produce -f json' reads them");
  program::add_output(app, o->as_json);
  app.callback([&inv, o] { inv.run = [&term = inv.term, o] { return run_set_aside(term, *o); }; });
}

} // namespace pessoa::cli
