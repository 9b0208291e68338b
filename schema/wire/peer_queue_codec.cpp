#include "schema/wire/peer_queue_codec.hpp"

#include "schema/limits.hpp"
#include "schema/wire/convert.hpp"
#include "schema/wire/peer_flat.hpp"
#include "schema/wire/peer_key_codec.hpp"

namespace pessoa::wire {

namespace {

constexpr uint32_t queue_settings_max = 1'000;

template <class Container>
unsigned list_size(const Container& list) {
  return static_cast<unsigned>(list.size());
}

capnp::Data::Reader progress_to_wire(const std::string& progress) {
  return {as_bytes(progress).data(), progress.size()};
}

std::string progress_from_wire(capnp::Data::Reader in) {
  return std::string{as_text({in.begin(), in.size()})};
}

void write_queue_settings(const share_settings& settings, capnp::List<Setting>::Builder out) {
  unsigned i = 0;
  for (const auto& [name, value] : settings) {
    out[i].setKey(to_wire(name));
    out[i++].setValue(to_wire(value));
  }
}

result<share_settings> read_queue_settings(capnp::List<Setting>::Reader in) {
  if (in.size() > queue_settings_max) return out_of_range("the settings of a queue");
  share_settings out;
  for (const auto setting : in)
    out[from_wire(setting.getKey())] = from_wire(setting.getValue());
  return out;
}

void write_chooser(const letter_chooser& chooser, LetterChooser::Builder out) {
  const auto& [principal, host, has_password] = chooser;
  out.setPrincipal(to_wire(principal));
  out.setHost(to_wire(host));
  out.setHasPassword(has_password);
}

letter_chooser read_chooser(LetterChooser::Reader in) {
  return {from_wire(in.getPrincipal()), from_wire(in.getHost()), in.getHasPassword()};
}

void write_claims(const std::vector<peer::claimed_progress>& claims,
                  capnp::List<ClaimedProgress>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    const auto& [partition, claim, progress] = claims[i];
    write_peer_key(partition, out[i].initPartition());
    out[i].setClaim(claim);
    if (!progress.empty()) out[i].setProgress(progress_to_wire(progress));
  }
}

result<std::vector<peer::claimed_progress>> read_claims(capnp::List<ClaimedProgress>::Reader in) {
  if (in.size() > partitions_per_request_max) return out_of_range("the partitions of a queue");
  std::vector<peer::claimed_progress> out;
  for (const auto each : in)
    out.push_back(
        {read_peer_key(each.getPartition()), each.getClaim(), progress_from_wire(each.getProgress())});
  return out;
}

struct queue_writer {
  QueueMessage::Builder out;
  bytes letters = {};

  void operator()(const peer::queue_call& call) {
    out.setGroup(to_wire(call.group));
    std::visit(*this, call.what);
  }
  void operator()(const peer::queue_answer& answer) { std::visit(*this, answer); }
  void operator()(const error& why) { write_error(why, out.initRefused()); }

  void operator()(const peer::claim_partition& message) {
    const auto& [partition, epoch, topic_partitions] = message;
    auto claim = out.initClaim();
    write_peer_key(partition, claim.initPartition());
    claim.setEpoch(epoch.value());
    claim.setTopicPartitions(topic_partitions);
  }
  void operator()(const peer::store_progress& message) {
    const auto& [sequence, partitions] = message;
    auto store = out.initStore();
    store.setSequence(sequence);
    write_claims(partitions, store.initPartitions(list_size(partitions)));
  }
  void operator()(const peer::report_workers& message) {
    const auto& [node, workers, partitions] = message;
    auto report = out.initReport();
    report.setNode(node.value());
    report.setWorkers(workers);
    write_claims(partitions, report.initPartitions(list_size(partitions)));
  }
  void operator()(const peer::configure_queue& message) {
    const auto& [changes, replace, validate_only, caller] = message;
    auto configure = out.initConfigure();
    write_queue_settings(changes, configure.initChanges(list_size(changes)));
    configure.setReplace(replace);
    configure.setValidateOnly(validate_only);
    if (caller.is_known()) write_chooser(caller, configure.initCaller());
  }
  void operator()(const peer::append_letters& message) {
    write_peer_key(message.partition, out.initAppendLetters());
    letters = message.batch;
  }
  void operator()(const peer::find_bounds& message) {
    write_peer_key(message.partition,
                   message.confirmed ? out.initFindConfirmedBounds() : out.initFindBounds());
  }

  void operator()(const peer::partition_claimed& message) {
    const auto& [claim, settings, progress, added_later, chooser] = message;
    auto claimed = out.initClaimed();
    claimed.setClaim(claim);
    write_queue_settings(settings, claimed.initSettings(list_size(settings)));
    claimed.setProgress(progress_to_wire(progress));
    claimed.setAddedLater(added_later);
    if (chooser.is_known()) write_chooser(chooser, claimed.initChooser());
  }
  void operator()(const peer::claims_checked& message) {
    const auto& [ended, settings, chooser] = message;
    auto checked = out.initChecked();
    checked.setEnded(kj::arrayPtr(ended.data(), ended.size()));
    write_queue_settings(settings, checked.initSettings(list_size(settings)));
    if (chooser.is_known()) write_chooser(chooser, checked.initChooser());
  }
  void operator()(const peer::queue_configured& message) {
    const auto& [settings, topics, is_consumer_group] = message;
    auto configured = out.initConfigured();
    write_queue_settings(settings, configured.initSettings(list_size(settings)));
    auto names = configured.initTopics(list_size(topics));
    for (unsigned i = 0; i < names.size(); ++i)
      names.set(i, to_wire(topics[i]));
    configured.setIsConsumerGroup(is_consumer_group);
  }
  void operator()(const peer::partition_bounds& message) {
    const auto& [log_start, high_watermark, local_start] = message;
    auto bounds = out.initBounds();
    bounds.setLogStart(log_start.value());
    bounds.setHighWatermark(high_watermark.value());
    bounds.setLocalStart(local_start.value());
  }
  void operator()(const peer::count_partition_jobs& message) {
    const auto& [cursor, floor, end, committed, pending_from] = message.what;
    auto count = out.initCountJobs();
    write_peer_key(message.partition, count.initPartition());
    count.setCursorDue(cursor.due.value());
    count.setCursorOffset(cursor.at.value());
    count.setFloor(floor.value());
    count.setEnd(end.value());
    count.setCommitted(committed);
    count.setPendingFrom(pending_from.value());
  }
  void operator()(const peer::check_partition_keys& message) {
    write_peer_key(message.partition, out.initCheckKeys());
  }
  void operator()(const peer::find_floors& message) {
    const auto& [coordinator, partitions] = message;
    auto find = out.initFindFloors();
    find.setCoordinator(coordinator.value());
    auto keys = find.initPartitions(list_size(partitions));
    for (unsigned i = 0; i < keys.size(); ++i)
      write_peer_key(partitions[i], keys[i]);
  }
  void operator()(const peer::floors_found& message) {
    std::vector<std::pair<partition_key, reader_floor>> all;
    for (const auto& [partition, lowest] : message.floors)
      for (const auto& floor : {lowest.group, lowest.queue})
        if (floor) all.emplace_back(partition, *floor);
    auto floors = out.initFloors(list_size(all));
    for (unsigned i = 0; i < floors.size(); ++i) {
      const auto& [at, reader, is_queue] = all[i].second;
      write_peer_key(all[i].first, floors[i].initPartition());
      floors[i].setAt(at.value());
      floors[i].setReader(to_wire(reader));
      floors[i].setIsQueue(is_queue);
    }
  }
  void operator()(const peer::list_letters& message) {
    auto list = out.initListLetters();
    write_peer_key(message.partition, list.initPartition());
    list.setFrom(message.from.value());
  }
  void operator()(const peer::letters_listed& message) {
    auto listed = out.initLetters();
    listed.setNext(message.next.value());
    auto list = listed.initLetters(list_size(message.letters));
    for (unsigned i = 0; i < list.size(); ++i) {
      const auto& [at, topic, partition, record, series] = message.letters[i];
      list[i].setAt(at.value());
      list[i].setTopic(to_wire(topic));
      list[i].setPartition(partition.value());
      list[i].setRecord(record.value());
      list[i].setSeries(series);
    }
  }
  void operator()(const peer::find_record_epoch& message) {
    const auto& [partition, record, known_epoch] = message;
    auto find = out.initFindRecordEpoch();
    write_peer_key(partition, find.initPartition());
    find.setRecord(record.value());
    find.setKnownEpoch(known_epoch.value());
  }
  void operator()(const peer::record_epoch& message) { out.setRecordEpoch(message.epoch.value()); }
  void operator()(const misplaced_record& message) { out.setMisplaced(message.at.value()); }
  void operator()(const job_counts_by_time& message) {
    const auto& [overdue, scheduled, unread, next_due, first_overdue, first_pending] = message;
    auto counts = out.initJobCounts();
    counts.setOverdue(overdue);
    counts.setScheduled(scheduled);
    counts.setUnread(unread);
    counts.setNextDue(next_due.value());
    counts.setFirstOverdue(first_overdue.value());
    counts.setFirstPendingDue(first_pending.due.value());
    counts.setFirstPendingOffset(first_pending.at.value());
  }
};

result<peer::queue_request> read_queue_request(QueueMessage::Reader in, bytes batch) {
  using request = peer::queue_request;
  switch (in.which()) {
  case QueueMessage::CLAIM:
    return request{peer::claim_partition{read_peer_key(in.getClaim().getPartition()),
                                         leader_epoch{in.getClaim().getEpoch()},
                                         in.getClaim().getTopicPartitions()}};
  case QueueMessage::STORE: {
    PESSOA_TRY(auto partitions, read_claims(in.getStore().getPartitions()));
    return request{peer::store_progress{in.getStore().getSequence(), std::move(partitions)}};
  }
  case QueueMessage::REPORT: {
    const auto report = in.getReport();
    PESSOA_TRY(auto partitions, read_claims(report.getPartitions()));
    return request{
        peer::report_workers{node_id{report.getNode()}, report.getWorkers(), std::move(partitions)}};
  }
  case QueueMessage::CONFIGURE: {
    const auto configure = in.getConfigure();
    PESSOA_TRY(auto changes, read_queue_settings(configure.getChanges()));
    return request{peer::configure_queue{std::move(changes), configure.getReplace(),
                                         configure.getValidateOnly(), read_chooser(configure.getCaller())}};
  }
  case QueueMessage::APPEND_LETTERS:
    return request{peer::append_letters{read_peer_key(in.getAppendLetters()), std::move(batch)}};
  case QueueMessage::COUNT_JOBS: {
    const auto count = in.getCountJobs();
    return request{
        peer::count_partition_jobs{read_peer_key(count.getPartition()),
                                   {{timestamp{count.getCursorDue()}, offset{count.getCursorOffset()}},
                                    offset{count.getFloor()},
                                    offset{count.getEnd()},
                                    count.getCommitted(),
                                    offset{count.getPendingFrom()}}}};
  }
  case QueueMessage::FIND_FLOORS: {
    const auto find = in.getFindFloors();
    if (find.getPartitions().size() > partitions_per_request_max)
      return out_of_range("the partitions to compact");
    peer::find_floors out{partition_id{find.getCoordinator()}};
    for (const auto key : find.getPartitions())
      out.partitions.push_back(read_peer_key(key));
    return request{std::move(out)};
  }
  case QueueMessage::LIST_LETTERS:
    return request{peer::list_letters{read_peer_key(in.getListLetters().getPartition()),
                                      offset{in.getListLetters().getFrom()}}};
  case QueueMessage::FIND_RECORD_EPOCH: {
    const auto find = in.getFindRecordEpoch();
    return request{peer::find_record_epoch{read_peer_key(find.getPartition()), offset{find.getRecord()},
                                           leader_epoch{find.getKnownEpoch()}}};
  }
  case QueueMessage::FIND_CONFIRMED_BOUNDS:
    return request{peer::find_bounds{read_peer_key(in.getFindConfirmedBounds()), true}};
  case QueueMessage::CHECK_KEYS:
    return request{peer::check_partition_keys{read_peer_key(in.getCheckKeys())}};
  default:
    return request{peer::find_bounds{read_peer_key(in.getFindBounds())}};
  }
}

result<peer::queue_answer> read_queue_answer(QueueMessage::Reader in) {
  using answer = peer::queue_answer;
  switch (in.which()) {
  case QueueMessage::CLAIMED: {
    const auto claimed = in.getClaimed();
    PESSOA_TRY(auto settings, read_queue_settings(claimed.getSettings()));
    return answer{peer::partition_claimed{claimed.getClaim(), std::move(settings),
                                          progress_from_wire(claimed.getProgress()), claimed.getAddedLater(),
                                          read_chooser(claimed.getChooser())}};
  }
  case QueueMessage::CHECKED: {
    const auto ended = in.getChecked().getEnded();
    if (ended.size() > partitions_per_request_max) return out_of_range("the ended claims");
    peer::claims_checked out;
    PESSOA_TRY(out.settings, read_queue_settings(in.getChecked().getSettings()));
    out.chooser = read_chooser(in.getChecked().getChooser());
    for (const auto claim : ended)
      out.ended.push_back(claim);
    return answer{std::move(out)};
  }
  case QueueMessage::CONFIGURED: {
    const auto configured = in.getConfigured();
    peer::queue_configured out;
    PESSOA_TRY(out.settings, read_queue_settings(configured.getSettings()));
    for (const auto name : configured.getTopics())
      out.topics.push_back(from_wire(name));
    out.is_consumer_group = configured.getIsConsumerGroup();
    return answer{std::move(out)};
  }
  case QueueMessage::BOUNDS:
    return answer{peer::partition_bounds{offset{in.getBounds().getLogStart()},
                                         offset{in.getBounds().getHighWatermark()},
                                         offset{in.getBounds().getLocalStart()}}};
  case QueueMessage::JOB_COUNTS: {
    const auto counts = in.getJobCounts();
    return answer{
        job_counts_by_time{counts.getOverdue(),
                           counts.getScheduled(),
                           counts.getUnread(),
                           timestamp{counts.getNextDue()},
                           timestamp{counts.getFirstOverdue()},
                           {timestamp{counts.getFirstPendingDue()}, offset{counts.getFirstPendingOffset()}}}};
  }
  case QueueMessage::FLOORS: {
    if (in.getFloors().size() > 2 * partitions_per_request_max) return out_of_range("the floors of readers");
    peer::floors_found out;
    for (const auto floor : in.getFloors())
      out.floors[read_peer_key(floor.getPartition())].add(
          {offset{floor.getAt()}, from_wire(floor.getReader()), floor.getIsQueue()});
    return answer{std::move(out)};
  }
  case QueueMessage::LETTERS: {
    const auto listed = in.getLetters();
    if (listed.getLetters().size() > peer::letters_listed::letters_max)
      return out_of_range("the letters of a queue");
    peer::letters_listed out{{}, offset{listed.getNext()}};
    for (const auto letter : listed.getLetters())
      out.letters.push_back({offset{letter.getAt()}, from_wire(letter.getTopic()),
                             partition_id{letter.getPartition()}, offset{letter.getRecord()},
                             letter.getSeries()});
    return answer{std::move(out)};
  }
  case QueueMessage::RECORD_EPOCH:
    return answer{peer::record_epoch{leader_epoch{in.getRecordEpoch()}}};
  case QueueMessage::MISPLACED:
    return answer{misplaced_record{offset{in.getMisplaced()}}};
  default:
    return error{ec::unsupported_version,
                 "a message about queues of kind " + std::to_string(static_cast<int>(in.which()))};
  }
}

} // namespace

bytes write_queue_message(const peer::queue_message& message, QueueMessage::Builder out) {
  const auto& [process, id, what] = message;
  out.setProcess(process);
  out.setId(id);
  queue_writer writer{out};
  std::visit(writer, what);
  return writer.letters;
}

result<peer::queue_message> read_queue_message(QueueMessage::Reader in, bytes batch) {
  if (!batch.empty() && !in.isAppendLetters()) return out_of_range("the batches of a message about queues");
  peer::queue_message out{in.getProcess(), in.getId(), {}};
  if (in.isRefused()) {
    out.what = read_error(in.getRefused());
    if (std::get<error>(out.what).code == ec::none) return out_of_range("the error of a queue's call");
  } else if (in.which() <= QueueMessage::FIND_BOUNDS || in.isCountJobs() || in.isCheckKeys()
             || in.isFindFloors() || in.isListLetters() || in.isFindRecordEpoch()
             || in.isFindConfirmedBounds()) {
    PESSOA_TRY(auto request, read_queue_request(in, std::move(batch)));
    out.what = peer::queue_call{from_wire(in.getGroup()), std::move(request)};
  } else {
    PESSOA_TRY(out.what, read_queue_answer(in));
  }
  return out;
}

} // namespace pessoa::wire
