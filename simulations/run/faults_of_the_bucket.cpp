// Faults of the bucket: outages, errors, late changes, wrong bytes.
#include "simulations/run/faults.hpp"

#include "schema/base/joined.hpp"
#include "simulations/run/targets.hpp"

namespace pessoa::sim {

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
  for (const auto share : {share_of_requests{"bucket_errors", &bucket_faults::error_percent, "fail"},
                           share_of_requests{"bucket_late", &bucket_faults::late_percent, "are late"},
                           share_of_requests{"bucket_damage", &bucket_faults::damage_percent, "are damaged"}})
    if (auto* random = on(what, share.kind))
      repeat(*random, share.kind, 3, [this, &bucket, random, share] {
        const auto percent = bucket.faults().*share.percent = 40U >> random->below(5);
        report(true, joined(percent, " percent of the bucket's answers ", share.effect));
        return false; // not yet
      });
  if (auto* random = on(what, "bucket_slow"))
    repeat(*random, "bucket_slow", 2, [this, &bucket, random] {
      const auto latency = bucket.faults().latency_mean = between(*random, 5, 200) * millisecond;
      return report(true, joined("the bucket has a latency of ", latency / millisecond, " ms"));
    });
}

} // namespace pessoa::sim
