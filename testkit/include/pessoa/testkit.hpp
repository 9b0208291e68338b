// Tests of your own programs against a real cluster in virtual time: docs/testing-your-programs.md.
#pragma once

#include "pessoa/client.hpp"
#include "pessoa/testkit/faults.hpp"
#include "pessoa/testkit/seeds.hpp"
#include "pessoa/testkit/world.hpp"
#include "pessoa/threads.hpp"
