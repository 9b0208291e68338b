// The front of a scripted node 1.
#pragma once

#include "tests/support/scripted_front.hpp"

#include <catch2/catch.hpp>

namespace pessoa::test {

struct api_fixture {
  node::test_loop loop;
  std::shared_ptr<scripted_front::script> script = std::make_shared<scripted_front::script>(loop);
  scripted_front node{script};

  // Requires: the promise resolves before time passes.
  template <class T>
  T get(kj::Promise<T> promise) {
    std::optional<T> out;
    auto waiting = promise.then([&out](T value) { out.emplace(std::move(value)); }).eagerlyEvaluate(nullptr);
    script->pass(duration{0});
    REQUIRE(out.has_value());
    return std::move(*out);
  }
};

} // namespace pessoa::test
