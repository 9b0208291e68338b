// Nexmark's queries: nexmark_worker HOST:PORT QUERY APP STATE-DIR SESSION-MS. Nexmark.java has the same for Kafka Streams.
// Topics are APP-bids, APP-auctions, APP-persons and APP-out. The query "keys" counts the records of each key of APP-bids.
#include "pessoa/streams.hpp"

#include <iostream>

using namespace pessoa::streams;
using namespace std::chrono_literals;
using text = std::string;

namespace {

struct bid {
  int64_t auction = 0, bidder = 0, price = 0, time = 0;
  text channel, extra;
};
PESSOA_FLAT_JSON(bid, auction, bidder, channel, extra, price, time)

struct auction {
  int64_t id = 0, seller = 0, reserve = 0, time = 0;
  text item;
};
PESSOA_FLAT_JSON(auction, id, item, reserve, seller, time)

struct person {
  int64_t id = 0, time = 0;
  text name, city;
};
PESSOA_FLAT_JSON(person, city, id, name, time)

struct hot_item {
  int64_t auction = 0, bids = 0, start = 0;
};
PESSOA_FLAT_JSON(hot_item, auction, bids, start)

void hot_items(const stream<text, bid>& bids, const text& out) {
  bids.window(hopping{10s, 2s, 1s})
      .count("bids")
      .final()
      .map([](const text& key, const windowed<int64_t>& count) {
        return hot_item{std::stoll(key), count.value, count.start};
      })
      .key_by("by-window", [](const hot_item& item) { return std::to_string(item.start); })
      .aggregate("hottest", hot_item{},
                 [](hot_item& best, const hot_item& next) {
                   if (std::pair{next.bids, next.auction} > std::pair{best.bids, best.auction}) best = next;
                 })
      .updates()
      .write(out);
}

topology build(const text& query, const text& id) {
  topology app{id};
  const auto out = id + "-out";
  auto bids = [&] { return app.read<text, bid>(id + "-bids", {.time = &bid::time}); };
  if (query == "q1")
    bids().map([](bid in) { return in.price = in.price * 908 / 1000, in; }).write(out);
  else if (query == "q2")
    bids().filter([](const bid& in) { return in.auction % 123 == 0; }).map(&bid::price).write(out);
  else if (query == "q5")
    hot_items(bids(), out);
  else if (query == "q8")
    app.read<text, person>(id + "-persons", {.time = &person::time})
        .join("sellers", app.read<text, auction>(id + "-auctions", {.time = &auction::time}), {10s, 5min},
              [](const person& seller, const auction& offer) {
                return seller.name + " " + std::to_string(offer.id);
              })
        .write(out);
  else if (query == "q11")
    bids().window(session{10s, 1s}).count("sessions").final().write(out);
  else
    app.read<text, text>(id + "-bids").count("keys").updates().write(out);
  return app;
}

} // namespace

int main(int count, char** args) {
  if (count != 6) return std::cerr << "usage: nexmark_worker HOST:PORT QUERY APP STATE-DIR SESSION-MS\n", 2;
  pessoa::client::settings client;
  client.set_all({{"bootstrap.servers", args[1]}, {"session.timeout.ms", args[5]}}).value();
  const auto cluster = pessoa::client::cluster::connect(client);
  const auto ended =
      cluster ? run(build(args[2], args[3]), *cluster, {.state_dir = args[4]}) : cluster.error();
  if (!ended) std::cerr << explain(ended.error()) << '\n';
  return ended ? 0 : 1;
}
