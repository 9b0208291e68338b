#include "schema/base/endian.hpp"
#include "schema/error_reasons.hpp"
#include "schema/reason_names.hpp"
#include "schema/seams/random.hpp"
#include "schema/wire/convert.hpp"
#include "schema/wire/peer_codec.hpp"

#include <catch2/catch.hpp>

#include <capnp/message.h>

using namespace pessoa;

namespace {

const topic_id topic{std::array<uint8_t, 16>{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}};
const partition_key key{topic, partition_id{7}};
const member_life member{node_id{3}, incarnation{44}};

bytes some_batches(size_t count) { return bytes::take(std::vector<uint8_t>(count, 0xab)); }

load_report some_load(const partition_key& of) {
  const load_figures load{{1, 2, 3, 4}, {5.5, 6, 7, 8}, 9};
  return {{{node_id{2}, load, 10}}, {{of.topic, load}}, {{of, load, true}}};
}

// Every request, in the order of the variant, with no field at its default.
std::vector<controller_request> one_of_each_request() {
  node_registered registration{
      node_id{4}, directory_id{topic.raw()}, "h:1", "h:2", "h:3", "h:4", "rack", "1.2.3", 77, true, 5, 12};
  registration.round_trip_ms = 80;
  registration.leader_rack = "east";
  return {
      create_topic_request{"orders",
                           12,
                           3,
                           {{"retention.ms", "-1"}},
                           true,
                           {{{node_id{2}, node_id{1}}}},
                           98,
                           {{key.topic, cut_id{{2}}, {offset{9}}, {offset{5}}}},
                           true,
                           key.topic,
                           {archive_id{{4}}, {{1, offset{2}, offset{3}}}}},
      alter_topic_request{"orders",
                          24,
                          {{"retention.ms", ""}, {"segment.bytes", "1048576"}},
                          true,
                          true,
                          5,
                          {{{node_id{3}}}},
                          99},
      delete_topic_request{"orders", topic},
      register_node_request{registration},
      allocate_producer_ids_request{node_id{2}},
      reserve_node_id_request{},
      change_in_sync_request{key, member, leader_epoch{9}, 31, {member, {node_id{1}, incarnation{2}}}, true},
      replica_failed_request{key, member, "the disk failed"},
      leave_request{member},
      acknowledge_recovery_request{},
      mark_disk_request{member, true, true},
      mark_diverged_request{node_id{3}},
      record_loss_request{{key, offset{300}, offset{600}, node_id{2}, true}, node_id{3}, leader_epoch{4}},
      move_partition_request{
          "orders", partition_id{3}, move_partition_request::action::unpin, {node_id{4}}, true},
      configure_moves_request{false, 1U << 20U},
      elect_leader_request{"orders", partition_id{3}, true, node_id{2}, true,
                           partition_origin{5, offset{1}, offset{9}}, true},
      check_stop_request{{node_id{2}, node_id{5}}},
      drain_node_request{node_id{2}, false, true, 60'000},
      remove_nodes_request{{node_id{4}}, true, true},
      describe_controller_request{},
      access_changed{{{"app", user_change::action::remove}}, {{"User:app", resource_kind::topic, "orders"}}},
      change_hold_request{change_hold_request::action::renew, metadata_index{12}, {key.topic}},
      choose_bucket_request{archive_id{{1}}, "s3://events/prod", archive_id{{2}}, true, true},
      adopt_archive_request{archive_id{{1}}, 3, true},
      publish_columns_request{key.topic, {"query totals", "User:app", "{}"}, true},
      report_load_request{some_load(key)},
      describe_load_request{},
      change_ownership_request{key.topic, ownership_action::confirm, "source shop"},
      report_quiet_request{77},
      compaction_requested{key.topic, {3, {{offset{1}, offset{7}}}}},
  };
}

std::vector<peer::message> one_of_each_message() {
  std::vector<peer::message> out{
      peer::vote_request{leader_epoch{5}, leader_epoch{4}, offset{100}, true, true},
      peer::vote_answer{leader_epoch{5}, true, true},
      peer::append_request{leader_epoch{5}, offset{90}, leader_epoch{4}, some_batches(1000), offset{80}, 12},
      peer::append_answer{leader_epoch{5}, 12, true, offset{95}, leader_epoch{3}, true},
      peer::leader_history{leader_epoch{5},
                           {{metadata_index{3}, 77}, {metadata_index{9}, 78}},
                           metadata_index{20},
                           metadata_index{18}},
      peer::ask_controller{99, change_in_sync_request{key,
                                                      member,
                                                      leader_epoch{9},
                                                      0,
                                                      {},
                                                      false,
                                                      log_tip{leader_epoch{8}, offset{70}},
                                                      offset{10},
                                                      true,
                                                      offset{60}}},
      peer::take_over{leader_epoch{6}},
      peer::transaction_message{
          key, producer_id{11},
          peer::grant_request{
              producer_epoch{2}, true, 5, metadata_index{9}, 6, {"User:app", "10.0.0.1"}, "source shop"},
          leader_epoch{4}},
      peer::transaction_message{key, producer_id{11}, peer::markers_committed{7}},
      peer::transaction_message{key, producer_id{11}, peer::open_inquiry{producer_epoch{2}, offset{30}, 6}},
      peer::transaction_message{key, producer_id{11}, peer::abort_request{producer_epoch{2}, true}},
      peer::transaction_message{
          key, producer_id{11},
          peer::grant_answer{5, ec::producer_fenced, 8, {{producer_id{3}, producer_epoch{2}, 7, true}}},
          leader_epoch{4}, leader_epoch{1}},
      peer::transaction_message{key, producer_id{11},
                                peer::write_markers{{{producer_id{3}, producer_epoch{2}, 7, false}}}},
      peer::transaction_message{key, producer_id{11},
                                peer::unknown_transaction{{producer_epoch{2}, offset{30}, 6}}},
      peer::queue_message{1, 2, peer::queue_call{"mail", peer::claim_partition{key, leader_epoch{4}, 6}}},
      peer::queue_message{1, 3, peer::queue_call{"mail", peer::store_progress{9, {{key, 7, "progress"}}}}},
      peer::queue_message{1, 4, peer::queue_call{"mail", peer::report_workers{node_id{2}, 5, {{key, 7}}}}},
      peer::queue_message{
          1, 5,
          peer::queue_call{"mail", peer::configure_queue{{{"a", "1"}}, true, true, {"User:a", "::1", true}}}},
      peer::queue_message{1, 6, peer::queue_call{"mail", peer::append_letters{key, some_batches(100)}}},
      peer::queue_message{1, 7, peer::queue_call{"", peer::find_bounds{key, true}}},
      peer::queue_message{
          1, 9,
          peer::queue_call{"",
                           peer::count_partition_jobs{
                               key, {{timestamp{5}, offset{6}}, offset{2}, offset{9}, true, offset{4}}}}},
      peer::queue_message{1, 10, peer::queue_call{"", peer::check_partition_keys{key}}},
      peer::queue_message{1, 9,
                          peer::queue_answer{job_counts_by_time{
                              1, 2, 3, timestamp{8}, timestamp{4}, {timestamp{5}, offset{6}}}}},
      peer::queue_message{1, 11, peer::queue_call{"", peer::find_floors{partition_id{3}, {key}}}},
      peer::queue_message{1, 11,
                          peer::queue_answer{peer::floors_found{
                              {{key, {reader_floor{offset{4}, "g"}, reader_floor{offset{2}, "q", true}}}}}}},
      peer::queue_message{1, 10, peer::queue_answer{misplaced_record{offset{3}}}},
      peer::queue_message{1, 2,
                          peer::queue_answer{peer::partition_claimed{
                              7, {{"a", "1"}}, "progress", true, {"User:a", "::1", true}}}},
      peer::queue_message{1, 3, peer::queue_answer{peer::claims_checked{{7, 8}, {{"a", "1"}}, {"secret"}}}},
      peer::queue_message{1, 5, peer::queue_answer{peer::queue_configured{{{"a", "1"}}, {"jobs"}, true}}},
      peer::queue_message{1, 7, peer::queue_answer{peer::partition_bounds{offset{3}, offset{9}}}},
      peer::queue_message{1, 11, peer::queue_call{"mail", peer::list_letters{key, offset{4}}}},
      peer::queue_message{1, 11,
                          peer::queue_answer{peer::letters_listed{
                              {{offset{4}, "jobs", partition_id{2}, offset{7}, 9}}, offset{5}}}},
      peer::queue_message{1, 12,
                          peer::queue_call{"", peer::find_record_epoch{key, offset{4}, leader_epoch{3}}}},
      peer::queue_message{1, 12, peer::queue_answer{peer::record_epoch{leader_epoch{2}}}},
      peer::queue_message{1, 8, error{ec::not_leader, "elsewhere"}},
      peer::ask_uploads{77, 3},
      peer::uploads_told{{77, 3}, {{key, peer::upload_progress{offset{9}, offset{4}}}}},
      peer::snapshot_part{leader_epoch{5}, offset{90}, leader_epoch{4}, 5000, 1000, some_batches(1000), 13},
      peer::snapshot_answer{leader_epoch{5}, offset{90}, 2000, 13},
      peer::controller_answered{8, {ec::topic_exists, "'orders' exists"}, {}},
      peer::controller_answered{
          9,
          {},
          {metadata_index{70},
           topic,
           producer_id{2000},
           1000,
           node_id{4},
           partition_changed{topic,
                             partition_id{7},
                             node_id{3},
                             leader_epoch{9},
                             {node_id{3}, node_id{1}},
                             {node_id{3}},
                             32,
                             1},
           {"an obstacle"},
           {"a note"},
           {leader_epoch{3}, offset{71}, {{node_id{1}, directory_id{topic.raw()}, true, offset{70}}}},
           true,
           some_load(key),
           {{key, node_id{1}, node_id{2}, true, timestamp{77}, "node 1 is busy"}}}},
      peer::replica_fetch{key, leader_epoch{9}, incarnation{44}, offset{1000}, leader_epoch{8}, offset{900},
                          4096, offset{5}, true, 17, 1 << 22, offset{600}, true},
      peer::replica_data{key, leader_epoch{9}, incarnation{44}, offset{1000}, some_batches(5000),
                         timestamp{1'700'000'000'000}, offset{950}, offset{10}, offset{940}, offset{930},
                         offset{945}, true, 17, true, offset{948}, offset{600}, timestamp{1'600'000'000'000},
                         offset{920}, offset{910}},
      peer::replica_diverged{key,
                             leader_epoch{9},
                             incarnation{44},
                             leader_epoch{7},
                             offset{800},
                             offset{10},
                             some_batches(30),
                             some_batches(70),
                             offset{600},
                             timestamp{1'600'000'000'000},
                             {{leader_epoch{2}, offset{3}}, {leader_epoch{7}, offset{400}}}},
      peer::replica_refused{key, leader_epoch{9}, incarnation{44}, ec::unknown_leader_epoch,
                            metadata_index{70}},
      peer::replica_progress{key, leader_epoch{9}, incarnation{44}, offset{1001}, offset{10}, 6, offset{500},
                             true, offset{600}},
      peer::replica_confirm{key, leader_epoch{9}, incarnation{44}, 7},
  };
  uint64_t id = 0;
  for (auto& request : one_of_each_request())
    out.push_back(peer::ask_controller{++id, request});
  return out;
}

std::vector<wire::link_signal> one_of_each_signal() {
  wire::peer_addresses known{{node_id{1}, "127.0.0.1:1"}, {node_id{2}, "[::1]:2"}};
  cluster_id cluster{topic.raw()};
  directory_id directory{topic.raw()};
  return {
      wire::link_hello{2, 4, cluster, node_id{3}, directory, 99, node_id{5}, peer::lane::data, 6, "h:1",
                       known, true, true},
      wire::link_welcome{3, node_id{3}, directory, 99, 1 << 20, known, 7},
      wire::link_refused{{ec::wrong_cluster, "another one"}},
      wire::link_joined{cluster, node_id{4}, known},
      wire::link_heartbeat{12},
      wire::link_heartbeat_answer{12},
      wire::link_credit{1ull << 40},
      wire::link_empty{99, {"a:1", "b:2"}},
  };
}

} // namespace

TEST_CASE("peer codec: every kind of message survives its bytes", "[schema][peer]") {
  auto requests = one_of_each_request();
  REQUIRE(requests.size() == std::variant_size_v<controller_request>);
  for (size_t i = 0; i < requests.size(); ++i)
    REQUIRE(requests[i].index() == i);

  auto messages = one_of_each_message();
  REQUIRE(
      messages.size()
      == std::variant_size_v<
             peer::
                 raft_message> + std::variant_size_v<peer::replica_message> + std::variant_size_v<controller_request> + std::variant_size_v<peer::transaction_message::content> + std::variant_size_v<peer::queue_request> + std::variant_size_v<peer::queue_answer> + 7);
  for (auto& message : messages) {
    CAPTURE(message.index());
    auto parts = wire::encode_peer(message);
    CHECK(parts.message.size() % 8 == 0);
    auto back = wire::decode_peer(parts.message, parts.batches);
    REQUIRE(back.ok());
    CHECK(*back == message);
  }
}

TEST_CASE("peer codec: every kind of signal survives its bytes", "[schema][peer]") {
  auto signals = one_of_each_signal();
  REQUIRE(signals.size() == std::variant_size_v<wire::link_signal>);
  for (size_t i = 0; i < signals.size(); ++i) {
    REQUIRE(signals[i].index() == i);
    auto back = wire::decode_signal(wire::encode_signal(signals[i]));
    REQUIRE(back.ok());
    CHECK(*back == signals[i]);
  }
}

TEST_CASE("peer codec: an error keeps its reason, also from a newer node", "[schema][peer]") {
  capnp::MallocMessageBuilder message;
  auto sent = message.initRoot<wire::Error>();
  const auto read_back = [&](const error& why) {
    wire::write_error(why, sent);
    return wire::read_error(sent);
  };
  CHECK(read_back({ec::invalid_config, "no topic setting is called 'a'"}).reason == error_reason::none);
  const error queue{ec::invalid_argument, "other words", error_reason::group_is_queue};
  CHECK(read_back(queue) == queue);

  sent.setName("error_of_tomorrow");
  sent.setReason("reason_of_tomorrow");
  CHECK(pessoa::name_of(read_back(wire::read_error(sent)).reason) == "reason_of_tomorrow");
}

TEST_CASE("peer codec: batches are neither copied out nor in", "[schema][peer]") {
  auto batches = some_batches(1 << 20);
  auto parts = wire::encode_peer(peer::append_request{leader_epoch{1}, {}, {}, batches, {}, 0});
  CHECK(parts.batches.data() == batches.data());
  CHECK(parts.message.size() < 256);
  auto back = wire::decode_peer(parts.message, parts.batches);
  REQUIRE(back.ok());
  auto& append = std::get<peer::append_request>(std::get<peer::raft_message>(*back));
  CHECK(append.batches.data() == batches.data());
}

TEST_CASE("peer codec: batches behind a message that has none are refused", "[schema][peer]") {
  auto parts = wire::encode_peer(peer::take_over{leader_epoch{1}});
  CHECK(wire::decode_peer(parts.message, some_batches(8)).error().code == ec::malformed_message);
}

TEST_CASE("peer codec: a kind of a newer release is refused as such", "[schema][peer]") {
  // The tag stands in the first word of the root, which comes behind the segment table and the pointer to it.
  auto with_tag = [](bytes of, uint16_t tag) {
    std::vector<uint8_t> out{of.view().begin(), of.view().end()};
    store_le(out.data() + 16, tag);
    return out;
  };
  auto message = wire::encode_peer(peer::take_over{leader_epoch{1}}).message;
  REQUIRE(wire::decode_peer(with_tag(message, 4), {}).ok());
  CHECK(wire::decode_peer(with_tag(message, 20), {}).error().code == ec::unsupported_version);
  CHECK(wire::decode_peer(with_tag(message, 65535), some_batches(8)).error().code == ec::unsupported_version);
}

TEST_CASE("peer codec: damaged bytes are refused or read as a message, never worse", "[schema][peer]") {
  seeded_random random{13};
  auto messages = one_of_each_message();
  auto signals = one_of_each_signal();
  size_t refused = 0;
  for (int round = 0; round < 20'000; ++round) {
    bool is_signal = random.below(4) == 0;
    auto whole = is_signal ? wire::encode_signal(signals[random.below(signals.size())])
                           : wire::encode_peer(messages[random.below(messages.size())]).message;
    std::vector<uint8_t> data{whole.view().begin(), whole.view().end()};
    for (uint64_t i = 0, n = 1 + random.below(4); i < n; ++i)
      data[random.below(data.size())] = static_cast<uint8_t>(random.next());
    if (random.below(4) == 0) data.resize(random.below(data.size()) + 1);
    refused += is_signal ? !wire::decode_signal(data).ok() : !wire::decode_peer(data, {}).ok();
  }
  CHECK(refused > 1000);
  CHECK(wire::decode_peer({}, {}).error().code == ec::malformed_message);
  CHECK(wire::decode_signal({}).error().code == ec::malformed_message);
}

TEST_CASE("peer codec: lists that are too long are refused", "[schema][peer]") {
  change_in_sync_request change{key, member, leader_epoch{9}, 31, {}, false};
  change.isr.assign(65, member);
  auto parts = wire::encode_peer(peer::ask_controller{1, change});
  CHECK(wire::decode_peer(parts.message, {}).error().code == ec::malformed_message);
  alter_topic_request alter{"orders", -1, {}};
  for (int i = 0; i < 257; ++i)
    alter.config[std::to_string(i)] = "x";
  parts = wire::encode_peer(peer::ask_controller{1, alter});
  CHECK(wire::decode_peer(parts.message, {}).error().code == ec::malformed_message);
}
