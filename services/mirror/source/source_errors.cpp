#include "services/mirror/source/source_errors.hpp"

#include "schema/base/joined.hpp"
#include "services/mirror/source/source_cluster.hpp"

#include <array>

namespace pessoa::mirror {

namespace {

struct kafka_refusal {
  int16_t number;
  ec code;
  std::string_view text;
};

constexpr std::array<kafka_refusal, 23> kafka_refusals{{
    {1, ec::offset_out_of_range, "the offset is outside of its log"},
    {2, ec::corrupt_message, "its log is damaged"},
    {3, ec::unknown_topic, "it does not exist"},
    {5, ec::leader_not_available, "it has no leader"},
    {6, ec::not_leader, "its leader has moved"},
    {7, ec::timed_out, "the request has timed out"},
    {8, ec::leader_not_available, "its broker is not available"},
    {9, ec::not_leader, "its replica is not available"},
    {13, ec::disconnected, "a connection between brokers broke"},
    {14, ec::leader_not_available, "the coordinator is still loading"},
    {15, ec::leader_not_available, "there is no coordinator"},
    {16, ec::not_leader, "the coordinator has moved"},
    {17, ec::invalid_topic_name, "this is no topic's name"},
    {29, ec::topic_denied, "access is denied"},
    {30, ec::group_denied, "access is denied"},
    {31, ec::denied, "access is denied"},
    {56, ec::leader_not_available, "its disk has failed"},
    {72, ec::leader_not_available, "its leader lacks this listener"},
    {74, ec::fenced_leader_epoch, "it has a newer leader epoch"},
    {75, ec::unknown_leader_epoch, "the broker does not know its leader epoch yet"},
    {78, ec::leader_not_available, "its new leader does not know its end yet"},
    {100, ec::unknown_topic_id, "the broker has no topic with its id"},
    {103, ec::unknown_topic_id, "the broker has it with another id"},
}};

std::string_view source_hint(ec code) {
  switch (code) {
  case ec::disconnected:
  case ec::timed_out:
    return "check --from, and that the addresses which the source's brokers advertise can be reached";
  case ec::wrong_cluster:
    return "check --from: a mirror reads one cluster";
  case ec::wrong_protocol:
  case ec::malformed_message:
    return "check that --from names a Kafka listener, and that security.protocol in --from-config fits it";
  case ec::unsupported_version:
    return "the source must be Pessoa, Redpanda, or Apache Kafka 2.5 or later; MirrorMaker 2 can copy from "
           "others";
  case ec::topic_denied:
    return "at the source, allow the mirror's user Read, Describe and DescribeConfigs on the topic";
  case ec::group_denied:
    return "at the source, allow the mirror's user Describe on the group";
  case ec::denied:
    return "check the login in --from-config, and the user's rights at the source";
  case ec::overloaded:
    return "raise the quota of the mirror's user or client.id at the source";
  case ec::corrupt_message:
  case ec::unknown_result:
    return "look at the log of the source's broker";
  default:
    return "";
  }
}

} // namespace

bool is_transient(const client::error& why) {
  return why.code != ec::shutting_down && (why.retriable() || why.in_doubt());
}

client::error source_error(ec code, std::string message) {
  return source_error(code, std::move(message), std::string{source_hint(code)});
}

client::error source_error(ec code, std::string message, std::string hint) {
  client::error out{code, std::move(message)};
  out.hint = std::move(hint);
  return out;
}

client::error source_refusal(int16_t number, const std::string& subject) {
  for (const auto& known : kafka_refusals)
    if (known.number == number)
      return source_error(known.code, joined(subject, " at the source: ", known.text));
  return source_error(ec::unknown_result, joined(subject, " at the source: Kafka's error ", number));
}

} // namespace pessoa::mirror
