// Faults of the bucket: outages, errors, late changes, wrong bytes, objects that are cut short or lost, and wrong servers.
#include "simulations/run/faults.hpp"

#include "actors/environment.hpp"
#include "actors/routing.hpp"
#include "schema/base/joined.hpp"
#include "simulations/run/targets.hpp"

namespace pessoa::sim {

void redirect_to_server(world& in, const node_place& node, bucket_server server, world_time span) {
  in.bucket().redirect(node.on().address(), server, in.now() + span);
  in.say_fault(joined("for ", format_span(span), ", ", node.name(),
                      server == bucket_server::careless ? " has a bucket that ignores conditions"
                                                        : " has an empty store as its bucket"));
}

void faults::arrange_bucket(const scenario& what) {
  auto& bucket = world_.bucket();
  bucket.struck = [this](const char* kind) { came(kind); };
  if (auto* random = on(what, "bucket_down"))
    repeat(*random, "bucket_down", 4, [this, random] {
      const auto span = between(*random, 200, 8000) * millisecond;
      // A node without its bucket is not in trouble, so it may meet any other fault.
      auto& one = aimed_at_ != nullptr
                      ? *aimed_at_
                      : *std::next(world_.nodes().begin(),
                                   static_cast<ptrdiff_t>(random->below(world_.nodes().size())));
      apply({fault_action::bucket_down, chance(*random, 40) ? target{} : target_of(one), span});
      return true;
    });
  struct share_of_requests {
    const char* kind;
    uint32_t bucket_faults::*percent;
    const char* effect;
  };
  for (const auto share :
       {share_of_requests{"bucket_errors", &bucket_faults::error_percent, "answers fail"},
        share_of_requests{"bucket_late", &bucket_faults::late_percent, "answers are late"},
        share_of_requests{"bucket_damage", &bucket_faults::damage_percent, "answers are damaged"},
        share_of_requests{"bucket_cuts", &bucket_faults::cut_percent, "new objects are cut short"},
        share_of_requests{"bucket_drops", &bucket_faults::drop_percent, "new objects are lost"}})
    if (auto* random = on(what, share.kind))
      repeat(*random, share.kind, 3, [this, &bucket, random, share] {
        const auto percent = bucket.faults().*share.percent = 40U >> random->below(5);
        report(true, joined(percent, " percent of the bucket's ", share.effect));
        return false; // not yet
      });
  if (auto* random = on(what, "bucket_slow"))
    repeat(*random, "bucket_slow", 2, [this, &bucket, random] {
      const auto latency = bucket.faults().latency_mean = between(*random, 5, 200) * millisecond;
      return report(true, joined("the bucket has a latency of ", latency / millisecond, " ms"));
    });
  for (const auto server : {bucket_server::careless, bucket_server::empty}) {
    const auto* kind = server == bucket_server::careless ? "bucket_careless" : "bucket_unseen";
    if (auto* random = on(what, kind))
      repeat(*random, kind, 2, [this, random, server] {
        auto& node = any_node(*random);
        // A cluster without an archive would found it in the wrong store.
        if (!node.ready() || node.environment()->routes->load()->archive.is_nil()) return false;
        apply({fault_action::kill, target_of(node)});
        redirect_to_server(world_, node, server, between(*random, 2000, 10'000) * millisecond);
        return true;
      });
  }
}

} // namespace pessoa::sim
