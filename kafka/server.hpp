// The service behind the Kafka listener: reads a request's head, finds its handler, answers in the request's version.
//
// Requests without a handler are treated as in Kafka: ApiVersions of an unknown version is answered in
// version 0 with the supported versions (KIP-511); any other unknown key or version, and a malformed request,
// ends the connection with a reason, which the listener logs. An exception in a handler is a bug: it is
// logged and ends that connection. Between requests only a connection's fetch session is kept.
//
// Loops: one service serves all of them; a request stays on its caller's loop.
#pragma once

#include "kafka/codec/advertised.hpp"
#include "kafka/service.hpp"
#include "schema/base/counters.hpp"
#include "schema/limits.hpp"
#include "schema/seams/log_sink.hpp"

namespace pessoa::kafka {

// Cumulative figures; any thread. Batches are never taken apart or put together again between a client and the log; the
// last four show it, measured where the bytes are handed on.
struct counters : counter_list {
  counter refused{*this, "pessoa_kafka_requests_refused_total",
                  "Requests for which the connection was closed."};
  // In place: handed to the log where the request lies in memory, or sent from where the log was read to. Moved: copied, as
  // is what is too small to be worth a piece of an answer.
  counter produced_bytes_in_place{*this, bytes, bytes_about, {{"api", "produce"}, {"how", "in place"}}};
  counter produced_bytes_moved{*this, bytes, bytes_about, {{"api", "produce"}, {"how", "moved"}}};
  counter fetched_bytes_in_place{*this, bytes, bytes_about, {{"api", "fetch"}, {"how", "in place"}}};
  counter fetched_bytes_moved{*this, bytes, bytes_about, {{"api", "fetch"}, {"how", "moved"}}};

private:
  static constexpr const char* bytes = "pessoa_kafka_record_bytes_total";
  static constexpr const char* bytes_about =
      "Record bytes of Kafka clients, by whether they were used in place or copied.";
};

// Shared by the fetch sessions of a node; any thread.
struct fetch_session_pool {
  size_t partitions_max = partitions_per_node_max; // of all sessions; an idle one takes about 2 KiB
  std::atomic<size_t> partitions{0};
  std::atomic<uint64_t> sessions_made{0};
};

struct service_options {
  advertised_apis apis;
  std::string version;                                 // of this software
  duration replica_lag_max = std::chrono::seconds{10}; // behind for longer, a replica leaves the in-sync set
  log_sink* log = nullptr;
  // The address of this node for clients; nullopt: the one that the client connected to.
  std::optional<host_port> advertised;
  std::string listener;        // the name of the one that it serves; empty: the default one
  counters* counted = nullptr; // may be null; outlives the service
  std::shared_ptr<fetch_session_pool> sessions = std::make_shared<fetch_session_pool>();

  void count_refused() const {
    if (counted != nullptr) counted->refused.fetch_add(1, std::memory_order_relaxed);
  }
};

// Requires: options.log.
std::unique_ptr<service> make_service(service_options options);

} // namespace pessoa::kafka
