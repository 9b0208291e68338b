// Tells the test kit of failed assertions. CMake compiles this file into each program that links both pessoa::testkit and
// Catch2, so that the library itself needs no test framework.
#if __has_include(<catch2/reporters/catch_reporter_event_listener.hpp>) // Catch2 3
#  include <catch2/reporters/catch_reporter_event_listener.hpp>
#  include <catch2/reporters/catch_reporter_registrars.hpp>
#  include <pessoa/testkit/world.hpp>

namespace {

struct pessoa_listener final : Catch::EventListenerBase {
  using EventListenerBase::EventListenerBase;

  void assertionEnded(const Catch::AssertionStats& stats) override {
    if (!stats.assertionResult.isOk()) pessoa::testkit::mark_failed();
  }
};

} // namespace

CATCH_REGISTER_LISTENER(pessoa_listener)
#elif __has_include(<catch2/catch.hpp>)
#  define CATCH_CONFIG_EXTERNAL_INTERFACES
#  include <catch2/catch.hpp>
#  include <pessoa/testkit/world.hpp>

namespace {

struct pessoa_listener final : Catch::TestEventListenerBase {
  using TestEventListenerBase::TestEventListenerBase;

  bool assertionEnded(const Catch::AssertionStats& stats) override {
    if (!stats.assertionResult.isOk()) pessoa::testkit::mark_failed();
    return true;
  }
};

} // namespace

CATCH_REGISTER_LISTENER(pessoa_listener)
#endif
