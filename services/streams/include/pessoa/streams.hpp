// Stream processing, exactly once. docs/streams.md is the manual.
#pragma once

#include "pessoa/streams/run.hpp"
#include "pessoa/streams/test_driver.hpp"
#include "pessoa/streams/topology.hpp"
